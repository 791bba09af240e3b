package command

import (
	"maps"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const splitCoreCause = "likely assigned a partly reserved core"

// hybridNode has two threads on each of the cores with the CPUs 0-3, and one thread on the other cores. prod/db has the CPUs 2-3.
func hybridNode(t *testing.T, reserved string) *podNode {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["reservedSystemCPUs"] = reserved
	n.SMTBelow = 4
	return n
}

func TestPodOnAPartlyReservedCore(t *testing.T) {
	n := hybridNode(t, "3")
	for _, command := range []string{"verify", "fix --yes"} {
		says(t, command+n.flags(), exitBad, "prod/db has the reserved CPU 3", splitCoreCause, `set reservedSystemCPUs: "0-1"`)
		saysNot(t, command+n.flags(), "undo")
	}
	says(t, "verify"+hybridNode(t, "0-1").flags(), exitGood)
	says(t, "verify"+hybridNode(t, "4").flags(), exitGood)

	n.Config["cpuManagerPolicyOptions"] = map[string]string{"strict-cpu-reservation": "true"}
	says(t, "verify"+n.flags(), exitBad, "will not start: prod/db has the reserved CPU 3", "reserve whole cores", "ckpt fix")

	n = hybridNode(t, "3")
	n.MemoryKiB[1] -= 4
	says(t, "verify"+n.flags(), exitBad, splitCoreCause, "4 KiB less", "reserve whole cores", "ckpt fix")

	n = hybridNode(t, "3")
	n.Config["topologyManagerPolicy"] = "aligned"
	says(t, "verify"+n.flags(), exitBad, splitCoreCause, "correct topologyManagerPolicy", "reserve whole cores")
}

func TestFullHybridNodeGetsASmallCore(t *testing.T) {
	n := hybridNode(t, "3")
	pods := n.pods()
	pods[webUID] = podNeeds{extended: map[string]string{"cpu": "13"}} // prod/db has the other two allocatable CPUs
	n.Encode(fakenode.AllocatedFile, n.statesWith(pods)[fakenode.AllocatedFile])
	says(t, "verify"+n.flags(), exitBad, `reserve whole cores: in /var/lib/kubelet/config.yaml set reservedSystemCPUs: "4"`)
	saysNot(t, "verify"+n.flags(), "make room")

	reboot(n.Node) // it is now unknown whether all pods return
	says(t, "verify"+n.flags(), exitBad, `set reservedSystemCPUs: "4"`)
	says(t, "fix --dry-run"+n.flags(), exitBad, `for example with reservedSystemCPUs "4"`)
}

func TestRepairOfAPartlyReservedCoreAfterABoot(t *testing.T) {
	n := hybridNode(t, "3")
	maps.DeleteFunc(n.Others, func(name, _ string) bool {
		return strings.HasPrefix(name, "run/") || strings.Contains(name, "kubepods")
	})
	n.Others["sys/fs/cgroup/cgroup.controllers"], n.Others["sys/fs/cgroup/cgroup.procs"] = "cpuset cpu memory pids\n", "1\n"
	n.Others["proc/uptime"] = "0.0 0.0\n"
	saysInOrder(t, "verify"+n.flags(), splitCoreCause, `set reservedSystemCPUs: "0-1"`)
	for _, fix := range []string{"fix --yes", "fix --boot"} {
		says(t, fix+n.flags(), exitGood, splitCoreCause, "fail at its next start", "reserve whole cores", "Done: wrote")
	}
}

func TestOtherConflictsAreNotBlamedOnTheCores(t *testing.T) {
	uniform := hybridNode(t, "3")
	uniform.SMT = true
	wentOffline := hybridNode(t, "3")
	wentOffline.SMT, wentOffline.Offline[15] = true, true
	spread := hybridNode(t, "3")
	spread.Config["cpuManagerPolicyOptions"] = map[string]string{"distribute-cpus-across-cores": "true"}
	spread.Config["featureGates"] = fakenode.GatesOn("CPUManagerPolicyAlphaOptions")
	for _, flags := range []string{
		uniform.flags(), wentOffline.flags(), spread.flags(), hybridNode(t, "2-3").flags(),
		hybridNode(t, "0-1").flags() + " --set reservedSystemCPUs=3",
	} {
		says(t, "verify"+flags, exitBad, "which prod/db uses")
		saysNot(t, "verify"+flags, splitCoreCause)
	}
}

func TestWarningBeforeAReservedCoreIsAssigned(t *testing.T) {
	const fits = "explain --fits cpu=2,memory=1Gi"
	split, whole := hybridNode(t, "1").flags(), hybridNode(t, "0-1").flags()
	for _, format := range []string{"", " -o json"} {
		says(t, fits+split+format, exitGood, "the pod would get the reserved CPU 1, so the kubelet's next start would fail")
	}
	says(t, "verify --set reservedSystemCPUs=1"+whole, exitGood, "may give the reserved CPU 1 to a pod", `reservedSystemCPUs "0-1"`)
	for _, line := range []string{"verify" + split, fits + whole, "explain --fits cpu=1,memory=1Gi" + split} {
		says(t, line, exitGood)
		saysNot(t, line, "whole cores")
	}
}

func TestStaticMemoryOnManyNUMANodes(t *testing.T) {
	for count, warns := range map[int]bool{16: false, 17: true} {
		n := newFakeNode(t)
		n.MakeIdle()
		n.Config["cpuManagerPolicy"] = "none"
		for len(n.CPUs) < count {
			n.CPUs, n.MemoryKiB = append(n.CPUs, nil), append(n.MemoryKiB, 64<<20)
		}
		edited, unedited := t.TempDir(), t.TempDir()
		n.Write(edited)
		n.Config["memoryManagerPolicy"] = "None"
		n.Write(unedited)

		for _, c := range []struct {
			line    string
			code    int
			turnsOn bool
		}{
			{"verify --root " + unedited, exitGood, false},
			{"verify --set memoryManagerPolicy=Static --root " + unedited, exitBad, true},
			{"verify --root " + edited, exitBad, true},
			{"verify -o json --root " + edited, exitBad, true},
			{"fix --dry-run -o json --root " + edited, exitBad, true},
			{"fix --yes --root " + edited, exitGood, true},
			{"verify --only cpu --root " + edited, exitGood, false},
			{"verify --root " + edited, exitGood, false},
		} {
			code, said := runWithInput("", strings.Fields(c.line)...)
			if code != c.code || strings.Contains(said, "may hang") != (warns && c.turnsOn) {
				t.Errorf("%d NUMA nodes: ckpt %s exits with %d:\n%s", count, c.line, code, said)
			}
		}
	}
}
