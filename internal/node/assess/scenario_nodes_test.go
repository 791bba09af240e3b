package assess

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A treeChange changes a fake node before it is written. A factChange adds what no file of the node shows.
type (
	treeChange = func(*fakenode.Node)
	factChange = func(*node.Snapshot)
)

// An adviceCase is a question about a fake node, and what its answer must say.
type adviceCase struct {
	tree  []treeChange
	facts []factChange
	// owner is the kind of the controller of all pods. If it is set, ckpt gets a list of the pods.
	owner    string
	releases []string
	Options
	// want are parts of the answer, in their order. omits are texts that it must not have.
	want, omits []string
}

func (c adviceCase) snapshot(t *testing.T) *node.Snapshot {
	t.Helper()
	n := fakenode.New(t, nil)
	pods := listOfPods(t, n, c.owner)
	for _, change := range c.tree {
		change(n)
	}
	opts := host.Options{Root: t.TempDir(), Settings: c.Settings, Releases: c.releases}
	if c.owner != "" {
		opts.Pods, opts.Pipes = "-", input.Pipes{"-": input.NewPipe(bytes.NewReader(pods))}
	}
	n.Write(opts.Root)
	snap, err := host.Read(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	for _, change := range c.facts {
		change(snap)
	}
	return snap
}

// listOfPods returns what kubectl prints for the pods of a healthy fake node.
func listOfPods(t *testing.T, n *fakenode.Node, owner string) []byte {
	t.Helper()
	type object = map[string]any
	var items []object
	allocated := kubelet.Judge(n.AllocatedState(), kubelet.Options{FileName: fakenode.AllocatedFile}).Content.(*kubelet.AllocatedState)
	for uid, pod := range allocated.Pods {
		lists := map[bool][]object{}
		for name, resources := range pod.ContainerResources {
			lists[name == "init"] = append(lists[name == "init"], object{"name": name, "resources": resources})
		}
		namespace, name, _ := strings.Cut(n.Pods[uid], "_")
		items = append(items, object{"kind": "Pod", "status": object{"phase": "Running"},
			"metadata": object{"namespace": namespace, "name": name, "uid": uid,
				"ownerReferences": []object{{"apiVersion": "apps/v1", "kind": owner, "name": name, "controller": true}}},
			"spec": object{"nodeName": n.Name, "initContainers": lists[true], "containers": lists[false]}})
	}
	blob, err := json.Marshal(object{"kind": "List", "items": items})
	if err != nil {
		t.Fatal(err)
	}
	return blob
}

func resultOf(t *testing.T, n *node.Snapshot, o Options) *Result {
	t.Helper()
	r, err := Node(t.Context(), n, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// rowsOf returns an answer as lines of the form "label: text". It includes the pods and steps of each problem.
func rowsOf(a *Answer) string {
	var text strings.Builder
	add := func(label string, rows ...string) {
		for _, row := range addOnce(nil, rows...) {
			text.WriteString(label + ": " + row + "\n")
		}
	}
	add(a.Outcome.String(), "kubelet"+a.Sentence)
	add("problem", a.Clauses...)
	add("cause", a.Causes...)
	add("impact", a.Costs...)
	add("fix", a.Fix...)
	add("next", a.Next, a.WithSpecs)
	add("note", a.Notes...)
	for _, p := range a.Problems {
		add("pods of "+p.Code, namedPods(a.scenario.Node, holdersOf(p.Affected())))
		add("steps of "+p.Code, inOneLine(p.Actions))
	}
	return text.String()
}

func wantInOrder(t *testing.T, got string, want, omits []string) {
	t.Helper()
	rest := got
	for _, part := range want {
		var found bool
		if _, rest, found = strings.Cut(rest, part); !found {
			t.Fatalf("%q is missing, or comes too early, in:\n%s", part, got)
		}
	}
	for _, part := range omits {
		if strings.Contains(got, part) {
			t.Errorf("%q must not be in:\n%s", part, got)
		}
	}
}

func wantAdvice(t *testing.T, cases map[string]adviceCase) {
	for name, c := range effort.FewOf(1, cases) {
		t.Run(name, func(t *testing.T) {
			wantInOrder(t, rowsOf(resultOf(t, c.snapshot(t), c.Options).Main), c.want, c.omits)
		})
	}
}

func containersRun(n *fakenode.Node) { n.StartContainers() }

func configured[T any](field string, value T) treeChange {
	return func(n *fakenode.Node) { n.Config[field] = value }
}

func emptied(file string) treeChange { return func(n *fakenode.Node) { n.Files[file] = nil } }
func deleted(file string) treeChange { return func(n *fakenode.Node) { delete(n.Files, file) } }

func kubeletWorks(n *node.Snapshot) {
	n.Service, n.Kubelet.Running = "kubelet.service", true
	if n.Running != nil {
		n.Running.KubeletRuns = true
	}
}

func serviceHasFailed(n *node.Snapshot) { n.Service, n.Kubelet.Outage = "kubelet.service", node.Failed }

// unrecordedPodRuns adds a running pod whose requests no file records. It must follow containersRun.
func unrecordedPodRuns(n *fakenode.Node) {
	const uid = "e0000000-0000-4000-8000-000000000002"
	slice := "kubepods-burstable.slice/kubepods-burstable-pod" + strings.ReplaceAll(uid, "-", "_") + ".slice"
	n.Others["sys/fs/cgroup/kubepods.slice/"+slice+"/cgroup.events"] = "populated 1\n"
	n.Others["var/lib/kubelet/pods/"+uid+"/"] = ""
}

func ofRelease136(n *fakenode.Node) { n.UseFilesOf("1.36", "1.29/static-3pods") }

func asking(settings ...string) Options { return Options{Settings: settings} }

// scenarioOfPods returns a scenario whose node has only these pods, which must be sorted by UID.
func scenarioOfPods(pods ...*inventory.Pod) *Scenario {
	s := &Scenario{Node: testNode(staticPolicy, 4)}
	s.Start.Release, s.Node.Running = testRelease, &holdings.Observed{Alive: true}
	s.cache.pods = &inventory.Inventory{Pods: pods, Complete: true}
	return s
}
