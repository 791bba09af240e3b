package running_test

import (
	"maps"
	"path"
	"strings"
	"testing"
)

// crioNode has the container app of pod db, which was created on CPUs 2-3, in the returned scope.
func crioNode() (n *node, scope string) {
	n = newNode(layout{systemd: true, crio: true})
	for file := range n.files {
		if strings.HasSuffix(file, "/crio-"+id(db, "app")+".scope/cpuset.cpus") {
			scope = path.Dir(file)
		}
	}
	return n, scope
}

// editRecord changes both records of a container.
func (n *node) editRecord(id, old, new string) {
	for _, store := range []string{"/run", "/var/lib"} {
		file := store + overlay + id + "/userdata/config.json"
		n.files[file] = strings.Replace(n.files[file], old, new, 1)
	}
}

func TestCRIOCpusets(t *testing.T) {
	for _, tt := range []struct {
		name, shared string
		outer, inner string // cpuset.cpus and, after a space, the effective ones
		want         string
	}{
		{"only the inner cgroup has a cpuset", "", " 0-7", "2-3 2-3", "2-3 2-3"},
		{"only the scope has one", "", "2-3 2-3", " 2-3", "2-3 2-3"},
		{"no load balancing", "", "2-3 0-1,4-7", "2-3 2-3", "2-3 2-3"},
		{"inner cpuset narrowed", "", "2-3 2-3", "2 2", "2 2"},
		{"shared CPUs", "0", "0,2-3 0,2-3", "0,2-3 0,2-3", "2-3 2-3"},
		{"shared CPUs, and no load balancing", "0", "0,2-3 0", "0,2-3 0", "2-3 "},
		{"shared CPUs, and widened", "0", "0-7 0-7", "0-7 0-7", "1-7 1-7"},
		{"moved to the shared CPUs", "0", "0 0", "0 0", "0 0"},
		{"shared CPUs that are no list", "all", "0,2-3 0,2-3", "0,2-3 0,2-3", "0,2-3 0,2-3"},
	} {
		n, scope := crioNode()
		for dir, sets := range map[string]string{scope: tt.outer, scope + "/container": tt.inner} {
			n.files[dir+"/cpuset.cpus"], n.files[dir+"/cpuset.cpus.effective"], _ = strings.Cut(sets, " ")
		}
		if tt.shared != "" {
			n.editRecord(id(db, "app"), "{", `{"process":{"env":["A=b","OPENSHIFT_SHARED_CPUS=`+tt.shared+`"]},`)
		}
		c := n.observe().Pods[0].Containers[0]
		if got := c.CPUs.String() + " " + c.EffectiveCPUs.String(); got != tt.want {
			t.Errorf("%s: got CPUs and effective CPUs %q, want %q", tt.name, got, tt.want)
		}
	}
}

// A creation that timed out leaves a container with a process, which never starts.
func TestAbandonedAttempt(t *testing.T) {
	const created = `{"annotations":{"io.kubernetes.cri-o.Created":"2026-03-04T05:0`
	for _, tt := range []struct {
		name, container, status, minute string
		running                         int
	}{
		{"replaced by one that runs", "app", "created", "1", 1},
		{"replaced by one that has ended", "init", "created", "1", 1},
		{"about to start", "init", "created", "3", 2},
		{"started after all", "app", "running", "1", 2},
	} {
		n, _ := crioNode()
		n.editRecord(id(db, tt.container), `{"annotations":{`, created+`2:00Z",`)
		attempt := &node{layout: n.layout, files: map[string]string{}}
		attempt.add(db, "attempt", "2-3")
		attempt.editRecord(id(db, "attempt"), `\"attempt\"`, `\"`+tt.container+`\"`)
		attempt.editRecord(id(db, "attempt"), `{"annotations":{`, created+tt.minute+`:00Z",`)
		attempt.files["/var/lib"+overlay+id(db, "attempt")+"/userdata/state.json"] = `{"status":"` + tt.status + `"}`
		maps.DeleteFunc(attempt.files, func(file, _ string) bool { return !strings.Contains(file, id(db, "attempt")) })
		maps.Copy(n.files, attempt.files)
		p, running := n.observe().Pods[0], 0
		for _, c := range p.Containers {
			if c.Runs {
				running++
			}
		}
		if running != tt.running || p.Unknown != "" {
			t.Errorf("%s: got %+v, want a known pod in which %d containers run", tt.name, p, tt.running)
		}
	}
}
