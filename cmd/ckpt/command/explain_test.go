package command

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// TestExplainNode: what ckpt explain shows of a node is in testdata/explain.txt, for a
// person to read aloud.
func TestExplainNode(t *testing.T) {
	n := newFakeNode(t)
	healthy := t.TempDir()
	n.Write(healthy)
	fakenode.EditCPUNumber(n)
	broken := t.TempDir()
	n.Write(broken)
	idle := newFakeNode(t)
	idle.MakeIdle()
	unused := t.TempDir()
	idle.Write(unused)
	planted := func(change func(n *fakenode.Node)) string {
		n, dir := newFakeNode(t), t.TempDir()
		change(n)
		n.Write(dir)
		return dir
	}
	empty := planted(func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil })
	offline := planted(func(n *fakenode.Node) { n.Offline[12], n.Offline[15] = true, true })
	added := planted(func(n *fakenode.Node) { n.CPUs[1] = fakenode.CPURange(8, 24) })
	shared := planted(func(n *fakenode.Node) {
		list := func(cpu string) kubelet.ResourceList {
			c, _ := kubelet.ParseQuantity(cpu)
			m, _ := kubelet.ParseQuantity("1Gi")
			return kubelet.ResourceList{"cpu": c, "memory": m}
		}
		n.EditAllocated(func(pods map[string]kubelet.PodResources) {
			pods["u1"] = kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{"app": {Requests: list("1"), Limits: list("2")}}}
			pods["u2"] = kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{"app": {Requests: list("1500m"), Limits: list("1500m")}}}
		})
		maps.Copy(n.Pods, map[string]string{"u1": "lab_burstable", "u2": "lab_fraction", "u3": "lab_logged"})
	})
	var all strings.Builder
	for _, q := range []struct{ title, dir, args string }{
		{"A healthy node", healthy, ""},
		{"Who has a CPU", healthy, "--cpu 5"},
		{"A reserved one", healthy, "--cpu 0"},
		{"A shared one", healthy, "--cpu 9"},
		{"One that is not there", healthy, "--cpu 64"},
		{"Two at once", healthy, "--cpu 5-6"},
		{"A NUMA node", healthy, "--numa 1"},
		{"A pod", healthy, "--pod dpdk-7x"},
		{"A pod that is not there", healthy, "--pod web"},
		{"A part of a pod's name", healthy, "--pod dpdk"},
		{"A Burstable pod", shared, "--pod burstable"},
		{"A Guaranteed pod with a fraction of a CPU", shared, "--pod fraction"},
		{"A pod of which only the logs are there", shared, "--pod logged"},
		{"One CPU number edited", broken, ""},
		{"A pod of which a number was edited", broken, "--pod dpdk-7x"},
		{"A CPU while the file is empty", empty, "--cpu 5"},
		{"A NUMA node while the file is empty", empty, "--numa 1"},
		{"A CPU of a pod that is offline", offline, "--cpu 12"},
		{"A shared CPU that is offline", offline, "--cpu 15"},
		{"A new CPU", added, "--cpu 20"},
		{"No pod has anything to itself", unused, ""},
	} {
		code, out, errs := run(0, nil, append([]string{"explain", "--root", q.dir}, strings.Fields(q.args)...)...)
		fmt.Fprintf(&all, "# %s: exit code %d\n$ ckpt %s\n%s\n", q.title, code, strings.TrimSpace("explain "+q.args), strings.ReplaceAll(out+errs, q.dir, "DIR"))
	}
	golden(t, "testdata/explain.txt", all.String())
}

func TestPartOfAPodsUIDInASingleFile(t *testing.T) {
	_, out, _ := run(0, nil, "explain", "--pod", "604f", "../../../examples/valid/memory_manager_state")
	if want := "Did you mean 604fb023a58cca8ebae068052e1a322d?"; !strings.Contains(out, want) {
		t.Errorf("got %q, want %q", out, want)
	}
}

func TestClaimsFitTheTerminal(t *testing.T) {
	const file = "../../../testdata/kubelets/dra/1.37/skip-node-ops.json"
	_, wide, _ := run(0, nil, "explain", file)
	_, narrow, _ := run(60, nil, "explain", "--no-color", file)
	_, table, found := strings.Cut(wide, "\nPOD ")
	if !found {
		t.Fatalf("no table of claims in\n%s", wide)
	}
	_, list, _ := strings.Cut(narrow, "\n\n")
	for name := range strings.FieldsSeq(table) {
		if !strings.Contains(list, name) {
			t.Errorf("%q is missing or broken in\n%s", name, list)
		}
	}
	for line := range strings.SplitSeq(list, "\n") {
		if len(line) > 60 {
			t.Errorf("the line is wider than the terminal: %q", line)
		}
	}
}

// A machine of 256 CPUs fits 80 columns, and colour adds nothing but colour.
func TestMapOfLargeMachine(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.CPUs, n.SMT = [][]int{fakenode.CPURange(0, 128), fakenode.CPURange(128, 256)}, true
	delete(n.Files, fakenode.AllocatedFile)
	n.EditCPUState(func(st *kubelet.CPUState) {
		st.Entries[fakenode.DPDKPod]["worker"], st.DefaultCPUSet = "8,10,12,128-159,200-203,240-255", "0-1,9,11,13-127,160-199,204-239"
	})
	n.Write(dir)
	_, plain, _ := run(80, nil, "explain", "--no-color", "--root", dir)
	_, coloured, _ := run(80, nil, "explain", "--root", dir)
	if stripped := regexp.MustCompile("\x1b\\[[0-9;]+m").ReplaceAllString(coloured, ""); stripped != plain || coloured == plain {
		t.Errorf("with colour:\n%s", coloured)
	}
	for line := range strings.SplitSeq(plain, "\n") {
		if len(line) > 80 {
			t.Errorf("%d columns: %s", len(line), line)
		}
	}
	golden(t, "testdata/map.txt", plain)
}

func TestExplainNamesThePodsInAFileOf138(t *testing.T) {
	says(t, "explain --kind allocated ../../../testdata/kubelets/allocated/1.38/pod-claims.json", exitGood, "default/gpu-0")
}
