package running_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

const (
	db      = "922acc1f-d886-5cc8-b44f-9ca08bae216a"
	static  = "ad5f3b3cf6b8e0b1a7a3c0a3ed1e2b11" // a pod from a file has a hash for a UID
	web     = "bbbbbbbb-d886-5cc8-b44f-9ca08bae216a"
	tasks   = "/run/containerd/io.containerd.runtime.v2.task/k8s.io/"
	overlay = "/containers/storage/overlay-containers/"
)

var sets = cmp.Transformer("text", cpuset.CPUSet.String)

// layout is how a kubelet and a runtime arrange cgroups.
type layout struct {
	v1, systemd, crio bool
	beside            string // where containers are if only the kubelet uses the systemd driver
}

var layouts = []layout{{v1: true}, {}, {systemd: true}, {systemd: true, crio: true}, {v1: true, systemd: true, beside: "/"},
	{systemd: true, beside: "/system.slice"}, {systemd: true, beside: "/system.slice/containerd.service"}}

type node struct {
	layout
	files   map[string]string
	denied  string           // a path that cannot be read, with all below it
	records []running.Record // of containerd
	down    error            // its answer instead
	asked   []string
}

func below(file, dir string) bool { return dir != "" && strings.HasPrefix(file+"/", dir+"/") }

func (n *node) Read(file string) ([]byte, time.Time, error) {
	text, ok := n.files[file]
	switch {
	case below(file, n.denied):
		return nil, time.Time{}, fs.ErrPermission
	case !ok:
		return nil, time.Time{}, running.ErrMissing
	}
	return []byte(text), time.Time{}, nil
}

func (n *node) Names(dir string) (names []string, _ error) {
	for file := range n.files {
		if rest, ok := strings.CutPrefix(file, dir+"/"); ok {
			name, _, _ := strings.Cut(rest, "/")
			names = append(names, name)
		}
	}
	switch {
	case below(dir, n.denied):
		return nil, fs.ErrPermission
	case names == nil:
		return nil, running.ErrMissing
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (n *node) observe() running.Observation {
	return running.Read(running.Source{Files: n, StateDir: "/k", Containerd: []string{"/run/containerd"},
		QueryRuntime: func(pods []string) ([]running.Record, error) {
			n.asked = pods
			return n.records, n.down
		}})
}

func (n *node) top() string {
	if n.v1 {
		return "/sys/fs/cgroup/cpuset"
	}
	return "/sys/fs/cgroup"
}

// cgroup makes one, and all above it.
func (n *node) cgroup(dir, procs string) {
	n.files[dir+"/cgroup.procs"] = procs
	for ; dir != n.top(); dir = path.Dir(dir) {
		n.files[dir+"/cgroup.procs"] += ""
		if events := dir + "/cgroup.events"; !n.v1 && n.files[events] != "populated 1\n" {
			n.files[events] = fmt.Sprintf("populated %d\n", min(len(procs), 1))
		}
	}
}

func id(pod, name string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(pod+name))) }

// add adds a container that was created on CPUs 2-3. It runs on cpus; "": it has ended. A
// sandbox has no name.
func (n *node) add(pod, name, cpus string) {
	id, parts := id(pod, name), []string{"kubelet", "kubepods", "pod" + pod}
	if pod == web {
		parts = slices.Insert(parts, 2, "burstable")
	}
	dir := path.Join(n.top(), path.Join(parts...))
	own, cgroupsPath := dir+"/"+id, "/"+path.Join(parts...)+"/"+id
	if n.systemd {
		dir, parts[len(parts)-1] = n.top(), "pod"+strings.ReplaceAll(pod, "-", "_")
		for i := range parts {
			dir += "/" + strings.Join(parts[:i+1], "-") + ".slice"
		}
		own, cgroupsPath = dir+"/cri-containerd-"+id+".scope", path.Base(dir)+":cri-containerd:"+id
	}
	n.cgroup(dir, "")
	if n.v1 {
		n.files[strings.Replace(dir, "cpuset", "hugetlb", 1)+"/hugetlb.2MB.limit_in_bytes"] = "4194304\n"
	} else {
		n.files[dir+"/hugetlb.2MB.max"] = "4194304\n"
	}
	kind := "sandbox"
	if name != "" {
		kind = "container"
		n.files["/k/pods/"+pod+"/containers/"+name+"/0"], n.files["/var/log/pods/a_b_"+pod+"/"+name+"/0.log"] = "", ""
	}
	notes := fmt.Sprintf(`"io.kubernetes.cri.container-type":%q,"io.kubernetes.cri.container-name":%q`, kind, name)
	if n.crio {
		notes = fmt.Sprintf(`"io.kubernetes.cri-o.ContainerType":%q,"io.kubernetes.cri-o.Labels":%q`, kind,
			fmt.Sprintf(`{"io.kubernetes.container.name":%q,"io.kubernetes.pod.uid":%q}`, name, pod))
	}
	spec := fmt.Sprintf(`{"annotations":{%s},"linux":{"cgroupsPath":%q,"resources":{"cpu":{"shares":2048,"cpus":"2-3","mems":"0"},
		"memory":{"limit":1024},"hugepageLimits":[{"pageSize":"2MB","limit":4194304},{"pageSize":"1GB","limit":0}]}}}`, notes, cgroupsPath)
	state := "/var/lib" + overlay + id + "/userdata/state.json"
	if n.crio {
		n.files["/run"+overlay+id+"/userdata/config.json"], n.files["/var/lib"+overlay+id+"/userdata/config.json"] = spec, spec
		n.files[state] = `{"status":"stopped"}`
	} else {
		n.records = append(n.records, running.Record{Pod: pod, Spec: []byte(spec)})
	}
	switch {
	case cpus == "", n.crio && name == "":
		return
	case n.crio: // with crun
		n.cgroup(dir+"/crio-conmon-"+id+".scope", "8\n")
		n.files[state], n.files[dir+"/crio-"+id+".scope/cpuset.cpus"] = `{"status":"running"}`, "\n"
		own = dir + "/crio-" + id + ".scope/container"
	case n.beside != "":
		own = path.Join(n.top(), n.beside, cgroupsPath)
		fallthrough
	default:
		n.files[tasks+id+"/config.json"] = spec
	}
	n.cgroup(own, "9\n")
	n.files[own+"/cpuset.cpus"], n.files[own+"/cpuset.mems"] = cpus+"\n", "1\n"
}

func newNode(l layout) *node {
	n := &node{layout: l, files: map[string]string{"/k/pods/job/etc-hosts": ""}}
	n.files[n.top()+"/cgroup.procs"], n.files[n.top()+"/cgroup.controllers"] = "2\n", ""
	for pod, cpus := range map[string]string{db: "4-5", static: "6-7", web: "0-1"} {
		n.add(pod, "", "0-7")
		n.add(pod, "app", cpus)
	}
	n.add(db, "init", "")
	return n
}

func TestRead(t *testing.T) {
	memory := map[string]uint64{"memory": 1024, "hugepages-2Mi": 4 << 20}
	want := running.Pod{UID: db, EndedListed: true, HugePages: map[string]uint64{"hugepages-2Mi": 4 << 20}, Containers: []running.Container{
		{Name: "app", Runs: true, Starts: 1, CPUs: cpuset.New(4, 5), InitialCPUs: cpuset.New(2, 3), EffectiveMems: cpuset.New(1), Asked: 2, NUMANodes: []int{0}, Memory: memory},
		{Name: "init", Starts: 1, CPUs: cpuset.New(2, 3), Asked: 2, NUMANodes: []int{0}, Memory: memory},
	}}
	for _, l := range layouts {
		n := newNode(l)
		o := n.observe()
		if len(o.Pods) != 2 || len(o.Shared) != 1 || len(o.Shared[0].Containers) != 1 || o.NoRecords != "" || !slices.Equal(o.NoCgroup, []string{"job"}) {
			t.Fatalf("%+v: got %+v, want 2 Guaranteed pods, 1 other with 1 container, all records, and job finished", l, o)
		}
		if diff := cmp.Diff(want, o.Pods[0], sets); diff != "" {
			t.Errorf("%+v: first pod (-want +got):\n%s", l, diff)
		}
		if slices.Equal(n.asked, []string{db}) == l.crio {
			t.Errorf("%+v: containerd was asked for %v", l, n.asked)
		}
	}
}

// Whichever file or directory is missing or unreadable, each pod is as before, or something says
// that it may not be.
func TestLessEvidence(t *testing.T) {
	for _, l := range layouts {
		whole := newNode(l)
		want, paths := whole.observe(), map[string]bool{}
		for file := range whole.files {
			for ; file != "/"; file = path.Dir(file) {
				paths[file] = true
			}
		}
		if len(paths) == 0 {
			t.Fatalf("%+v has no files", l)
		}
		for _, lost := range effort.Some(slices.Sorted(maps.Keys(paths))) {
			missing, unreadable := newNode(l), newNode(l)
			maps.DeleteFunc(missing.files, func(file, _ string) bool { return below(file, lost) })
			unreadable.denied = lost
			for _, n := range []*node{missing, unreadable} {
				o := n.observe()
				if o.Incomplete == "" && !slices.EqualFunc(slices.Concat(want.Pods, want.Shared), slices.Concat(o.Pods, o.Shared), accounted) {
					t.Errorf("%+v without %s (unreadable: %t): %+v", l, lost, n == unreadable, o)
				}
			}
		}
	}
}

func accounted(want, got running.Pod) bool {
	return want.UID == got.UID && !got.Stopped && (got.Unknown != "" || slices.EqualFunc(want.Containers, got.Containers, func(a, b running.Container) bool {
		return a.Name == b.Name && a.Runs == b.Runs && (b.Memory == nil || a.CPUs.Equals(b.CPUs))
	}))
}

func TestBadRecord(t *testing.T) {
	for record, want := range map[string]string{
		"{":  "cannot be read",
		`{}`: "no container name",
		`{"annotations":{"io.kubernetes.cri.container-name":"app"},"linux":{"resources":{"cpu":{"cpus":"0-999999"}}}}`: "not a valid cpuset",
	} {
		n := newNode(layout{})
		n.files[tasks+id(db, "app")+"/config.json"] = record
		if got := n.observe().Pods[0].Unknown; !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", record, got, want)
		}
	}
}

func TestRedactDropsVariables(t *testing.T) {
	record := `{"process":{"env":["TOKEN=secret","OPENSHIFT_SHARED_CPUS=0"]},"annotations":{"io.kubernetes.cri-o.Labels":"{}"}}`
	if got := string(running.Redact([]byte(record))); !strings.Contains(got, `"env":["OPENSHIFT_SHARED_CPUS=0"]`) {
		t.Errorf("got %s, want only the variable with the shared CPUs", got)
	}
}

func TestHalfWrittenRecord(t *testing.T) {
	n := newNode(layout{})
	n.files[tasks+id(db, "new")+"/config.json"] = ""
	if o := n.observe(); o.Incomplete == "" || !o.Transient {
		t.Errorf("got %+v, want it Incomplete and Transient", o)
	}
}

func TestEnded(t *testing.T) {
	n := newNode(layout{})
	ended := func() running.Container { return n.observe().Pods[0].Containers[1] }
	newer := n.records[len(n.records)-1]
	newer.Spec, newer.Created = []byte(strings.Replace(string(newer.Spec), `"2-3"`, `"8-9"`, 1)), time.Unix(1, 0)
	if n.records = slices.Insert(n.records, 0, newer); ended().CPUs.String() != "8-9" {
		t.Errorf("not the newest record: %+v", ended())
	}
	if n.files["/k/pods/"+db+"/containers/init/1"] = ""; !ended().Crashes {
		t.Error("a container that alone was started twice is not in a crash loop")
	}
	if n.files["/k/pods/"+db+"/containers/app/1"] = ""; ended().Crashes {
		t.Error("a reboot is taken for a crash loop")
	}
	if n.records, n.down = nil, errors.New("refused"); n.observe().NoRecords != "refused" || ended().Memory != nil {
		t.Errorf("containerd is down: %+v", n.observe())
	}
}

func TestEndedOfSharedPod(t *testing.T) {
	n := newNode(layout{})
	n.add(web, "init", "")
	n.add(web, "loop", "")
	n.files["/k/pods/"+web+"/containers/loop/1"], n.files["/var/log/pods/a_b_"+web+"/loop/1.log"] = "", ""
	p := n.observe().Shared[0]
	want := []running.Container{{Name: "init", Starts: 1}, {Name: "loop", Starts: 2, Crashes: true}}
	if diff := cmp.Diff(want, p.Containers[1:], sets); diff != "" || !p.EndedListed {
		t.Errorf("EndedListed is %t, want true; ended containers (-want +got):\n%s", p.EndedListed, diff)
	}
	if !slices.Equal(n.asked, []string{db}) {
		t.Errorf("containerd was asked for %v, want only the Guaranteed pod", n.asked)
	}
	n.denied = "/k/pods/" + web
	if p := n.observe().Shared[0]; p.EndedListed || p.Unknown != "" || len(p.Containers) != 3 {
		t.Errorf("without its directory: got %+v, want the 3 containers that have logs, and neither EndedListed nor Unknown", p)
	}
}

func TestStarts(t *testing.T) {
	for _, tt := range []struct {
		name, attempts, logs string
		want                 int
	}{
		{"once", "a", "0.log", 1},
		{"restarted, with old logs removed", "a b c d", "2.log 3.log 3.log.20260304-050607.gz", 4},
		{"creation failed twice", "a b c", "0.log", 1},
		{"logs are elsewhere", "a b", "", 2},
		{"only logs", "", "9.log 10.log", 11},
	} {
		n := newNode(layout{})
		n.add(web, "init", "")
		attempts, logs := "/k/pods/"+web+"/containers/app/", "/var/log/pods/a_b_"+web+"/app/"
		delete(n.files, attempts+"0")
		delete(n.files, logs+"0.log")
		for dir, names := range map[string]string{attempts: tt.attempts, logs: tt.logs} {
			for name := range strings.FieldsSeq(names) {
				n.files[dir+name] = ""
			}
		}
		if got := n.observe().Shared[0].Containers[0].Starts; got != tt.want {
			t.Errorf("%s: got %d starts, want %d", tt.name, got, tt.want)
		}
	}
}

func TestPodRequests(t *testing.T) {
	for _, tt := range []struct {
		file, content string
		least, most   int64
		memory        uint64
	}{
		{"cpu/cpu.shares", "2", 0, 2, 0},
		{"cpu/cpu.shares", "102", 100, 100, 0},
		{"cpu/cpu.shares", "2304", 2250, 2250, 0},
		{"cpu/cpu.shares", "42", 0, 0, 0}, // 41m gives 41, and 42m gives 43
		{"cpu/cpu.shares", "262144", 256000, math.MaxInt32, 0},
		{"cpu.weight", "1", 0, 28, 0},
		{"cpu.weight", "4", 80, 104, 0},
		{"cpu.weight", "39", 976, 1000, 0},
		{"cpu.weight", "10000", 256000, math.MaxInt32, 0},
		{"cpu.weight", "0", 0, 0, 0},
		{"cpu.weight", "", 0, 0, 0},
		{"memory.max", "4096", 0, 0, 4096},
		{"memory.max", "max", 0, 0, 0},
		{"memory/memory.limit_in_bytes", "4096", 0, 0, 4096},
		{"memory/memory.limit_in_bytes", "9223372036854771712", 0, 0, 0},
	} {
		hierarchy, file := path.Split(tt.file)
		n := newNode(layout{v1: hierarchy != ""})
		n.files[path.Join("/sys/fs/cgroup", hierarchy, "kubelet/kubepods/pod"+db, file)] = tt.content + "\n"
		if p := n.observe().Pods[0]; p.MinMilliCPU != tt.least || p.MaxMilliCPU != tt.most || p.Memory != tt.memory {
			t.Errorf("%s is %q: got %dm to %dm and %d bytes, want %dm to %dm and %d bytes",
				tt.file, tt.content, p.MinMilliCPU, p.MaxMilliCPU, p.Memory, tt.least, tt.most, tt.memory)
		}
	}
}

func TestWorkingSetOfAllPods(t *testing.T) {
	for _, tt := range []struct{ hierarchy, usageFile, statistics string }{
		{"", "memory.current", "active_file 7\ninactive_file 1000\n"},
		{"memory", "memory.usage_in_bytes", "inactive_file 0\ntotal_inactive_file 1000\n"},
	} {
		n := newNode(layout{v1: tt.hierarchy != ""})
		dir := path.Join("/sys/fs/cgroup", tt.hierarchy, "kubelet/kubepods")
		n.files[dir+"/"+tt.usageFile], n.files[dir+"/memory.stat"] = "5000\n", tt.statistics
		if got := n.observe().Room.UsedMemory; got != 4000 {
			t.Errorf("%s: got %d bytes, want 4000", tt.usageFile, got)
		}
	}
}

func TestOOMScore(t *testing.T) {
	for process, want := range map[string]int{`{}`: 0, `{"oomScoreAdj":750}`: 750, `{"oomScoreAdj":0}`: running.ProtectedOOMScoreAdj} {
		n := newNode(layout{})
		record := tasks + id(db, "app") + "/config.json"
		n.files[record] = `{"annotations":{"io.kubernetes.cri.container-name":"app"},"process":` + process + `}`
		containers := n.observe().Pods[0].Containers
		i := slices.IndexFunc(containers, func(c running.Container) bool { return c.Name == "app" })
		if i < 0 || containers[i].OOMScoreAdj != want {
			t.Errorf("%s: got %+v, want the score %d", process, containers, want)
		}
	}
}

func TestPodWithoutProcess(t *testing.T) {
	n := newNode(layout{systemd: true, crio: true})
	n.add("0", "app", "")
	if p := n.observe().Pods[0]; !p.Stopped || p.Unknown != "" || len(p.Containers) != 1 || !p.Containers[0].Crashes || p.Containers[0].Asked != 2 {
		t.Errorf("got %+v, want a known, stopped pod with one crashing container that asked for 2 CPUs", p)
	}
}

// Redacting a record changes nothing that is read of it.
func FuzzRecord(f *testing.F) {
	file := tasks + id(db, "app") + "/config.json"
	f.Add(newNode(layout{}).files[file])
	f.Add(newNode(layouts[3]).files["/run"+overlay+id(db, "app")+"/userdata/config.json"])
	f.Fuzz(func(t *testing.T, record string) {
		n := newNode(layout{})
		n.files[file] = record
		want := n.observe().Pods[0].Containers
		n.files[file] = string(running.Redact([]byte(record)))
		if diff := cmp.Diff(want, n.observe().Pods[0].Containers, sets); diff != "" {
			t.Error(diff)
		}
	})
}
