package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// requireCompleteSteps fails if some advice has a command twice, leaves the node cordoned, or asks for the list of pods
// before an edit. A repair that brings up the kubelet for a drain is counted apart from the steps after the drain.
func (o *operator) requireCompleteSteps(said advice) {
	var commands []string
	cordoned, askedForPods := false, false
	for _, a := range said.Actions {
		if a.Instead {
			continue
		}
		if a.Kind == assess.Drain {
			commands = nil
		}
		if a.Run != "" && slices.Contains(commands, a.Run) {
			o.T.Errorf("%q is advised twice:\n%s", a.Run, &o.log)
		}
		commands = append(commands, a.Run)
		switch {
		case strings.HasPrefix(a.Run, "kubectl drain "):
			cordoned = true
		case strings.HasPrefix(a.Run, "kubectl uncordon "):
			cordoned = false
		case a.Kind == assess.Manual && needsPodList(a):
			askedForPods = true
		case askedForPods && (a.Kind == assess.SetConfig || a.Kind == assess.RemoveConfig):
			o.T.Errorf("the list of pods is asked for before %q:\n%s", a.Text, &o.log)
		}
	}
	if cordoned {
		o.T.Errorf("the advice leaves the node cordoned:\n%s", &o.log)
	}
}

func TestDrainIsUndone(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set reservedSystemCPUs=0-3", Make: func(n *fakenode.Node) {
		n.Pods[fakenode.CachePod] = "prod_" + daemonSetPod
	}}, "let it run there again\n  then   kubectl uncordon node-07\n", "for good")
}

func TestPodsReturnOnlyToARestartedKubelet(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set maxPods=2", Make: func(n *fakenode.Node) { n.StartContainers() }},
		"set maxPods: 2\n  then   restart the kubelet\n  then   kubectl uncordon node-07\n", "ckpt fix")
}

func TestDaemonSetThatCannotReturnIsNotPaused(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--kubelet 1.36 --set cpuManagerPolicyOptions.full-pcpus-only=true", Make: func(n *fakenode.Node) {
		n.SMT, n.Pods[fakenode.CachePod] = true, "prod_"+daemonSetPod
		n.EditCPUState(func(st *kubelet.CPUState) {
			st.Entries, st.DefaultCPUSet = map[string]map[string]string{fakenode.CachePod: {"app": "15"}}, "0-14"
		})
		n.StartContainers()
	}}, "change the requests of prod/"+daemonSetPod+", or keep it off this node for good\n", "kubectl drain")
}

func TestWayOutWithOfflineCPUsReservesOthers(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) {
		n.Config["reservedSystemCPUs"], n.Offline[14], n.Offline[15] = "0,14", true, true
	}}, `to leave the CPUs offline and skip the steps above: in /var/lib/kubelet/config.yaml set reservedSystemCPUs: "0"; then sudo ckpt fix`, "kubectl")
}

func TestDurationIsNotCorrectedAsAnAmount(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) {
		n.Config["shutdownGracePeriod"], n.Config["shutdownGracePeriodCriticalPods"] = "1m", "2m"
	}}, "correct shutdownGracePeriodCriticalPods\n", "2M")
}

func TestLostReservationsComeFromTheStateFile(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		delete(n.Config, "kubeReserved")
		delete(n.Config, "reservedMemory")
	}}, "set reservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}, {numaNode: 1, limits: {memory: 1Gi}}]\n", "ckpt fix")
}

func TestSwitchToStaticMemoryOnlyNamesPods(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set memoryManagerPolicy=Static", Make: func(n *fakenode.Node) {
		n.Config["memoryManagerPolicy"], n.Files[fakenode.MemoryFile] = "None", n.Recorded("memory/1.37/created-at-start-None")
		n.StartContainers()
	}}, "the memory of prod/cache-0, prod/dpdk-7x and prod/upf-0 is not pinned", "kubectl d")
}
