package command

import (
	"maps"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// setCpuset moves the running containers of a pod behind the kubelet's back.
func setCpuset(n *fakenode.Node, pod, file, value string) {
	for name := range maps.Clone(n.Others) {
		if dir, ok := strings.CutSuffix(name, "/cpuset.cpus"); ok && strings.Contains(name, strings.ReplaceAll(pod, "-", "_")) {
			n.Others[dir+"/"+file] = value
		}
	}
}

// What containers really have shows in every command and form.
func TestObserved(t *testing.T) {
	const widened = "container worker of prod/dpdk-7x runs on CPUs 0-15, but is assigned 8,10,12"
	for _, tt := range effort.Few(2, []struct {
		name   string
		change func(*fakenode.Node)
		strict int
		says   map[string]string // by command
	}{
		{"healthy", func(*fakenode.Node) {}, exitGood, map[string]string{
			"verify -o prom":  `ckpt_assignment_mismatches{code="cpuset-mismatch"} 0`,
			"explain":         "init (ended)",
			"explain -o json": `"status": "ended"`,
		}},
		{"widened", func(n *fakenode.Node) { setCpuset(n, fakenode.DPDKPod, "cpuset.cpus", "0-15") }, exitBad, map[string]string{
			"verify": widened, "explain": widened, "fix --dry-run": widened,
			"explain --cpu 2": widened, "explain --pod dpdk-7x": widened, "explain --pod prod/upf-0": widened,
			"verify -o json": `"code": "cpuset-mismatch"`,
			"verify -o prom": `ckpt_assignment_mismatches{code="cpuset-mismatch"} 1`,
		}},
		{"gone", func(n *fakenode.Node) {
			maps.DeleteFunc(n.Others, func(name, text string) bool { return strings.Contains(name+text, fakenode.DPDKPod[:8]) })
		}, exitGood, map[string]string{"explain --cpu 8": "worker (pod is gone)"}},
	}) {
		n, dir := newFakeNode(t), t.TempDir()
		n.StartContainers()
		tt.change(n)
		n.Write(dir)
		if code, out, errs := run(0, nil, "verify", "--strict", "--root", dir); code != tt.strict {
			t.Errorf("%s: exit code %d: %s%s", tt.name, code, out, errs)
		}
		for command, want := range tt.says {
			if code, out, errs := run(0, nil, append(strings.Fields(command), "--root", dir)...); code != exitGood || !strings.Contains(out, want) {
				t.Errorf("%s: %s: exit code %d, want %q: %.1500s%s", tt.name, command, code, want, out, errs)
			}
		}
	}
}
