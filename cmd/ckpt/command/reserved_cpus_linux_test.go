package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// strictNode has a CPU file that was written while the CPUs 0-1 were strictly reserved. prod/db has the CPUs 2-3.
func strictNode(t *testing.T, reserved string) *podNode {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["cpuManagerPolicyOptions"] = map[string]string{"strict-cpu-reservation": "true"}
	n.Config["reservedSystemCPUs"] = reserved
	n.EditCPUState(func(s *kubelet.CPUState) { s.DefaultCPUSet = "4-15" })
	return n
}

const undoReservation = `undo the change: in /var/lib/kubelet/config.yaml set reservedSystemCPUs: "0-1"`

func TestUndoNeedsTheOldReservation(t *testing.T) {
	for _, reserved := range []string{"0-3", "2-3", "0-5"} {
		n := newPodNode(t, podNeeds{pinned: true})
		n.Config["reservedSystemCPUs"] = reserved
		says(t, "verify"+n.flags(), exitBad, "reserve CPUs that no pod uses: ", "--set reservedSystemCPUs="+reserved)
		saysNot(t, "verify"+n.flags(), "undo")

		// The file leaves out strictly reserved CPUs, and so shows the old value.
		for _, command := range []string{"verify", "fix --yes"} {
			says(t, command+strictNode(t, reserved).flags(), exitBad,
				"reservedSystemCPUs "+reserved+" includes CPUs 2-3, which prod/db uses", undoReservation)
		}
	}
	says(t, "verify"+strictNode(t, "0-1").flags(), exitGood)
}

func TestStrictlyReservedCPUsOfAPodAreNotGone(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fakenode.Node)
		want   []string
	}{
		"alone":        {func(*fakenode.Node) {}, []string{"prod/db uses", undoReservation}},
		"less memory":  {func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 }, []string{"prod/db uses", undoReservation, "ckpt fix"}},
		"offline CPU":  {func(n *fakenode.Node) { n.Offline[15] = true }, []string{"CPU 15 is offline", "prod/db uses", undoReservation}},
		"after a boot": {reboot, []string{"includes CPUs 2-3", "fix    sudo ckpt fix"}},
		"the kubelet picks": {func(n *fakenode.Node) {
			delete(n.Config, "reservedSystemCPUs")
			setField(n.Config, "kubeReserved.cpu", "4")
		}, []string{"would reserve CPUs 2-3, which prod/db uses", `set reservedSystemCPUs: "0-1"`}},
	} {
		t.Run(name, func(t *testing.T) {
			n := strictNode(t, "0-3")
			c.change(n.Node)
			verify := "verify" + n.flags()
			saysInOrder(t, verify, c.want...)
			for _, wrong := range []string{"gone", "the machine has changed", "--allow-loss"} {
				saysNot(t, verify, wrong)
			}
		})
	}
}

func TestAdvisedStepsAreNoCauseOfAStrictConflict(t *testing.T) {
	working := strictNode(t, "0-1")
	working.kubeletRuns = true
	turnedOn := strictNode(t, "2-3")
	turnedOn.EditCPUState(func(s *kubelet.CPUState) { s.DefaultCPUSet = "0-1,4-15" })
	for _, flags := range []string{working.flags() + " --set reservedSystemCPUs=0-3", turnedOn.flags()} {
		says(t, "verify"+flags, exitBad, "CPUs 2-3, which prod/db uses")
		saysNot(t, "verify"+flags, "shared pool")
	}
}

// A real kubelet 1.34 logged this after its strict reservation grew from 0 to 0-1.
func TestLogDoesNotShowThatCPUsAreGone(t *testing.T) {
	const log = `start cpu manager error: current set of available CPUs "2-7" doesn't match with CPUs in state "1-7"`
	_, said := runWithInput(log, "explain", "--root", t.TempDir(), "-")
	if !strings.Contains(said, "CPU 1, which the kubelet can no longer give to pods") || !strings.Contains(said, "reserved CPUs were changed") {
		t.Errorf("explain says\n%swant the reservation as a possible cause", said)
	}
}
