package assess

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A checkedNode is a made-up node, a question about it, and what the answer has to say.
type checkedNode struct {
	title string
	// tree changes the healthy node before it is written. seen adds what a directory cannot show, such as a running kubelet.
	tree func(*fakenode.Node)
	seen func(*node.Snapshot)
	ask  host.Options

	outcome     Outcome
	says, omits []string
	once        string
}

func (c checkedNode) assess(t *testing.T) *Result {
	t.Helper()
	n := fakenode.New(t, nil)
	if c.tree != nil {
		c.tree(n)
	}
	c.ask.Root = t.TempDir()
	n.Write(c.ask.Root)
	snap, err := host.Read(t.Context(), c.ask)
	if err != nil {
		t.Fatal(err)
	}
	if c.seen != nil {
		c.seen(snap)
	}
	r, err := Node(t.Context(), snap, Options{Settings: c.ask.Settings, Question: "sudo ckpt verify"})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func wantCheckedNodes(t *testing.T, rows []checkedNode) {
	t.Helper()
	for _, c := range effort.Few(2, rows) {
		t.Run(c.title, func(t *testing.T) {
			r := c.assess(t)
			said := allWordsOf(r)
			if r.Outcome != c.outcome {
				t.Errorf("the outcome is %s, want %s:\n%s", r.Outcome, c.outcome, said)
			}
			for _, text := range c.says {
				if !strings.Contains(said, text) {
					t.Errorf("the answer lacks %q:\n%s", text, said)
				}
			}
			if c.once != "" && strings.Count(said, c.once) != 1 {
				t.Errorf("want %q exactly once:\n%s", c.once, said)
			}
			for _, text := range c.omits {
				if strings.Contains(said, text) {
					t.Errorf("the answer has %q, want it left out:\n%s", text, said)
				}
			}
		})
	}
}

// allWordsOf returns the main answer, a line for each part. Steps begin with "fix: ", which tells them from alternatives in notes.
func allWordsOf(r *Result) string {
	a := r.Main
	lines := slices.Concat([]string{a.Sentence}, a.Causes, a.Costs, a.Notes, []string{a.Next, a.WithSpecs})
	for _, step := range a.Fix {
		lines = append(lines, "fix: "+step)
	}
	for _, warning := range r.Warnings {
		lines = append(lines, "warning: "+warning.Message+"; "+warning.Hint)
	}
	if a.Gap != nil {
		lines = append(lines, "unknown: "+a.Gap.Err.Error())
	}
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), "\n") + "\n"
}

func seeKubeletRunning(n *node.Snapshot) { n.Kubelet.Running = true }

// endAllContainers makes the node look as it does after a boot: its files list pods, but none runs. No pod has a device,
// since a late device plugin would put that pod in doubt.
func endAllContainers(n *fakenode.Node) {
	devices := decodedFile[kubelet.DeviceState](n, fakenode.DeviceFile)
	devices.PodDeviceEntries = nil
	n.Encode(fakenode.DeviceFile, devices)
	n.Others = map[string]string{"sys/fs/cgroup/cgroup.controllers": "cpuset cpu memory", "sys/fs/cgroup/cgroup.procs": "2\n"}
	for uid := range n.Pods {
		n.Others["var/lib/kubelet/pods/"+uid+"/containers/app/1a2b3c4d"] = ""
	}
}

// setAllocation gives a container a request and an equal limit in allocated_pods_state.
func setAllocation(n *fakenode.Node, pod, container string, resource kubelet.ResourceName, amount string) {
	quantity, err := kubelet.ParseQuantity(amount)
	if err != nil {
		n.T.Fatal(err)
	}
	n.EditAllocated(func(pods map[string]kubelet.PodResources) {
		resources := pods[pod].ContainerResources[container]
		resources.Requests[resource], resources.Limits[resource] = quantity, quantity
	})
}

func decodedFile[State any](n *fakenode.Node, file string) *State {
	return kubelet.Judge(n.Files[file], kubelet.Options{FileName: file}).Content.(*State)
}

// listingRunningInit returns the options for a list of pods in which the running container of prod/dpdk-7x is an init container.
func listingRunningInit() host.Options {
	list := `{"kind": "List", "items": [{"kind": "Pod", "metadata": {"namespace": "prod", "name": "dpdk-7x", "uid": "` + fakenode.DPDKPod + `"},
		"spec": {"nodeName": "node-07", "initContainers": [{"name": "worker"}],
			"containers": [{"name": "main", "resources": {"requests": {"nvidia.com/gpu": "1"}, "limits": {"nvidia.com/gpu": "1"}}}]},
		"status": {"phase": "Pending", "initContainerStatuses": [{"name": "worker", "state": {"running": {}}}],
			"containerStatuses": [{"name": "main", "state": {"waiting": {}}}]}}]}`
	return host.Options{Pods: "-", Pipes: input.Pipes{"-": input.NewPipe(strings.NewReader(list))}}
}
