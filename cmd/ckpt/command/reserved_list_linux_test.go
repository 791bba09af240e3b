package command

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// nodeWithCgroups has no pods or state files, and the reserved cgroups of EKS.
func nodeWithCgroups(t *testing.T, release string) *fakenode.Node {
	n := newFakeNode(t)
	n.Release, n.Files, n.Pods = release, map[string][]byte{}, nil
	n.Config["kubeReservedCgroup"], n.Config["systemReservedCgroup"] = "/runtime", "/system"
	n.Config["reservedSystemCPUs"] = "11-13"
	return n
}

func TestListOfCPUsIsKeptBesideUnusedCgroups(t *testing.T) {
	withUnit := func(flags, dropIn string) distribution {
		return func(n *fakenode.Node) *launcher { n.LaunchWithFlags(flags, dropIn); return nil }
	}
	for name, c := range effort.FewOf(2, map[string]struct {
		launch distribution
		says   string
	}{
		"main file": {withUnit("", ""), `in /var/lib/kubelet/config.yaml set kubeReservedCgroup: ""`},
		"drop-in":   {withUnit("", "kubeReservedCgroup: /other"), `in /etc/kubelet.d/90-site.conf set kubeReservedCgroup: ""`},
		"flag":      {withUnit("--system-reserved-cgroup=/other", ""), "kubeadm-flags.env set --system-reserved-cgroup="},
		"EKS":       {launchByEKS(true), `99-override.conf set systemReservedCgroup: ""`},
		"k0s":       {launchByK0s(false), "k0sworker.service set --kube-reserved-cgroup= "},
	}) {
		for _, release := range []string{"1.31", "1.36"} { // they merge drop-in files differently
			t.Run(name+" "+release, func(t *testing.T) {
				t.Parallel()
				o := newOperator(nodeWithCgroups(t, release), nil)
				o.launcher = c.launch(o.Node)
				requireListIsKept(o, c.says)
			})
		}
	}
}

// requireListIsKept follows the advice, which must contain the text want, and may only empty the two cgroups.
func requireListIsKept(o *operator, want string) {
	said, _ := o.verify()
	if !strings.Contains(said.Answer, "kubeReservedCgroup and systemReservedCgroup") || !strings.Contains(fmt.Sprint(said.Fix), want) {
		o.T.Errorf("want both cgroups in the answer, and %q in the steps:\n%s", want, &o.log)
	}
	for _, a := range said.Actions {
		emptiesCgroup := a.Kind == assess.SetConfig && strings.HasSuffix(a.Field, "ReservedCgroup") && a.Value == ""
		if a.Field != "" && !emptiesCgroup {
			o.T.Errorf("the step %q edits more than the cgroups", a.Text)
		}
	}
	o.takeSteps(said)
	if after, _ := o.verify(); !after.Good {
		o.T.Errorf("the steps have not helped:\n%s", &o.log)
	}
}

func TestQuestionsAboutTheListAndTheCgroups(t *testing.T) {
	const emptyBoth = "set kubeReservedCgroup: \"\"\n  then   in /var/lib/kubelet/config.yaml set systemReservedCgroup: \"\"\n"
	n := newPodNode(t, podNeeds{pinned: true})
	n.kubeletRuns = true
	says(t, "verify --set kubeReservedCgroup=/runtime"+n.flags(), exitBad, "remove reservedSystemCPUs", "give up the list 0-1")

	n.Config["kubeReservedCgroup"], n.Config["systemReservedCgroup"] = "/runtime", "/system"
	n.Config["reservedSystemCPUs"] = "6–7"
	says(t, "verify"+n.flags(), exitBad, emptyBoth, `set reservedSystemCPUs: "6-7"`)

	delete(n.Config, "reservedSystemCPUs")
	setField(n.Config, "kubeReserved.cpu", "90m")
	says(t, "verify --set reservedSystemCPUs=6-7"+n.flags(), exitBad, "apply your change: ", emptyBoth, "it is harmless")
	says(t, "verify --set reservedSystemCPUs=2-3"+n.flags(), exitBad, "kubectl drain", emptyBoth)
}

func TestEnforcedCgroupStaysAndTheListBecomesACount(t *testing.T) {
	for _, c := range effort.Few(2, []struct{ kube, system, want string }{
		{"", "", "3 "},
		{"90m", "1", "2 1"},
		{"", "500m", "2500m 500m"},
		{"1", "2", "1 2"},
		{"90m", "3", "90m 2910m"},
		{"4", "4", "1500m 1500m"},
	}) {
		t.Run(c.kube+"+"+c.system, func(t *testing.T) {
			n := nodeWithCgroups(t, "1.36")
			n.Config["enforceNodeAllocatable"] = []string{"pods", "kube-reserved"}
			for field, amount := range map[string]string{"kubeReserved.cpu": c.kube, "systemReserved.cpu": c.system} {
				if amount != "" {
					setField(n.Config, field, amount)
				}
			}
			o := newOperator(n, nil)
			o.inTree(false /* kubeletRuns */, func(dir string) {
				says(t, "verify --root "+dir, exitBad, "give up the list 11-13. The kubelet then chooses the reserved CPUs itself")
			})
			said, _ := o.verify()
			o.takeSteps(said)
			kube, _ := n.Config["kubeReserved"].(map[string]any)["cpu"].(string)
			systemReserved, _ := n.Config["systemReserved"].(map[string]any)
			system, _ := systemReserved["cpu"].(string)
			if got := kube + " " + system; got != c.want || n.Config["kubeReservedCgroup"] != "/runtime" || n.Config["reservedSystemCPUs"] != nil {
				t.Errorf("the steps give %v, want the amounts %q, the cgroup and no list:\n%s", n.Config, c.want, &o.log)
			}
		})
	}
}

func TestBottlerocketGetsNoEditOfItsCgroup(t *testing.T) {
	n, dir := nodeWithCgroups(t, "1.36"), t.TempDir()
	onBottlerocket(n)
	n.Write(dir)
	saysNot(t, "verify --root "+dir, "Cgroup: ")
}

func TestCountLeavesAnAmountForAnEnforcedCgroup(t *testing.T) {
	n := newPodNode(t, podNeeds{})
	n.TurnOffMemoryManager()
	n.EnforceKubeReserved("/kube.slice")
	n.AddCgroup("/kube.slice", "cpuset", "cpu", "memory")
	delete(n.Config, "kubeReserved")
	n.Config["reservedSystemCPUs"], n.Config["systemReserved"] = "6-7", map[string]any{"cpu": "2"}
	says(t, "verify"+n.flags(), exitBad, `under kubeReserved set cpu: "1"`, `under systemReserved set cpu: "1"`)
	saysNot(t, "verify"+n.flags(), "set enforceNodeAllocatable")
}

func TestListIsGivenUpToSpareARunningPod(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["reservedSystemCPUs"], n.Config["kubeReservedCgroup"] = "2-3", "/runtime"
	n.Files[fakenode.CPUFile] = []byte{}
	n.TurnOffMemoryManager()
	n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.29/created-at-start-None")
	// Without another pod, nothing shows whether the reserved CPUs on which prod/db runs are the shared pool.
	maps.DeleteFunc(n.Others, func(name, text string) bool { return strings.Contains(name+text, webUID[:8]) })
	says(t, "verify"+n.flags(), exitBad, "give up the list 2-3")
	saysNot(t, "verify"+n.flags(), "--allow-loss")
}

func TestListThatIsTooLongIsNotGivenUp(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["reservedSystemCPUs"], n.Config["kubeReservedCgroup"] = "0-1,4-15", "/runtime"
	says(t, "verify"+n.flags(), exitBad, `set kubeReservedCgroup: ""`)
	saysNot(t, "verify"+n.flags(), "give up the list")
}
