package assess

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The search has a limited number of tries, and tells the operator what it has tried. So a check proposes no step that
// cannot solve its problem.
func TestHopelessStepsAreNotProposed(t *testing.T) {
	for _, c := range effort.Few(1, []checkedNode{
		{title: "the recorded reservation, for memory that has shrunk",
			tree:  func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 },
			omits: []string{"reservedMemory"}},
		{title: "a recorded policy that no kubelet has",
			tree:  func(n *fakenode.Node) { n.EditCPUState(func(st *kubelet.CPUState) { st.PolicyName = "dynamic" }) },
			omits: []string{"cpuManagerPolicy"}},
		{title: "a negative reservation",
			tree: func(n *fakenode.Node) {
				n.Config["evictionHard"] = map[string]any{"memory.available": "8Gi"}
			},
			omits: []string{"kubeReserved"}},
		{title: "the policy that Talos sees already",
			tree: func(n *fakenode.Node) { n.StartContainers(); n.Config["reservedSystemCPUs"] = "0-3" },
			seen: func(n *node.Snapshot) {
				n.Deleted = []node.Deletion{{Name: fakenode.CPUFile, By: "Talos", When: node.IfUnfit}}
			},
			omits: []string{"cpuManagerPolicy"}},
		{title: "ckpt fix, for a rejection that no file causes",
			tree: func(n *fakenode.Node) {
				n.StartContainers()
				n.EditAllocated(func(pods map[string]kubelet.PodResources) {
					pods[fakenode.DPDKPod].ContainerResources["late"] = pods[fakenode.DPDKPod].ContainerResources["worker"]
				})
				setAllocation(n, fakenode.DPDKPod, "late", "cpu", "6")
			},
			omits: []string{"ckpt fix"}},
	}) {
		t.Run(c.title, func(t *testing.T) {
			ch := c.assess(t).mainChecker()
			var steps []string
			for _, p := range ch.harmfulProblems() {
				for _, proposed := range ch.candidatesFor(p) {
					steps = append(steps, instructionTexts(proposed.actions)...)
				}
			}
			isHopeless := func(step string) bool { return strings.Contains(step, c.omits[0]) }
			if len(steps) == 0 || slices.ContainsFunc(steps, isHopeless) {
				t.Errorf("the steps are %q, want some, but none with %q", steps, c.omits[0])
			}
		})
	}
}

// A drain that leaves these pods running would not solve the problem.
func TestPodsAtRiskAreThoseOfTheProblem(t *testing.T) {
	r := checkedNode{tree: func(n *fakenode.Node) { n.StartContainers(); requestGPU(n); n.Config["maxPods"] = 2 }}.assess(t)
	ch := r.mainChecker()
	for _, tt := range []struct {
		problem problem.Problem
		want    string
	}{
		{problem.Problem{File: startup.CPUManagerState, Pods: holdersOf([]string{fakenode.CachePod})}, fakenode.CachePod},
		{problem.Problem{File: startup.DeviceCheckpoint}, fakenode.DPDKPod}, // a lost file names no pod
	} {
		if got := podUIDs(ch.podsAtRisk(tt.problem)); !slices.Equal(got, []string{tt.want}) {
			t.Errorf("%s: the pods at risk are %q, want %s", tt.problem.File, got, tt.want)
		}
	}
	if r.SparesRunningPods() {
		t.Error("the start is said to spare running pods, although the limit on pods rejects one")
	}
}

// A working kubelet ends this risk by itself, so a drain would do needless harm.
func TestEmptyStatusIsWaitedOut(t *testing.T) {
	ch := checkedNode{tree: (*fakenode.Node).StartContainers, seen: seeKubeletRunning, ask: listingRunningInit()}.assess(t).mainChecker()
	p := problem.Problem{Code: finding.PodRejected.Code, Cause: problem.Cause(admission.EmptyStatus), Pods: holdersOf([]string{fakenode.DPDKPod})}
	if steps := instructionTexts(ch.candidatesFor(p)[0].actions); len(steps) != 1 || !strings.Contains(steps[0], "wait until the app containers") {
		t.Errorf("the steps are %q, want only to wait", steps)
	}
}

func TestNoReservationIsProposedTwice(t *testing.T) {
	for _, reserved := range []string{"3", "3,15"} {
		ch := checkedNode{tree: func(n *fakenode.Node) {
			n.StartContainers()
			n.SMTBelow, n.Config["reservedSystemCPUs"] = 4, reserved
		}}.assess(t).mainChecker()
		var values []string
		for _, c := range (splitCoreCheck{baseCheck{ch}}).candidates(ch.harmfulProblems()[0]) {
			if edit := c.actions[0]; edit.Field == "reservedSystemCPUs" {
				values = append(values, edit.Value)
			}
		}
		if len(values) == 0 || len(addOnce(nil, values...)) != len(values) {
			t.Errorf("with the CPUs %s reserved, got %q, want some values, each once", reserved, values)
		}
	}
}
