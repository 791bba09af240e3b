package command

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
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
		if a.Kind == assess.Drain || isCheckOfDevices(a) {
			commands = nil
		}
		if a.Run != "" && slices.Contains(commands, a.Run) {
			o.T.Errorf("%q is advised twice:\n%s", a.Run, &o.log)
		}
		commands = append(commands, a.Run)
		switch {
		case strings.HasPrefix(a.Run, "kubectl drain "), isCordon(a):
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
	o.requireGuardedStarts(said)
	o.requireReloads(said)
	o.requireDeliveries(said)
}

// isDelivery reports whether a step brings an edit of k0s's profile or of EKS's user data to the node.
func isDelivery(a assess.Action) bool {
	return a.Kind == assess.Manual && (strings.Contains(a.Text, " has the edit") || strings.Contains(a.Text, "with a new node"))
}

// requireDeliveries fails unless such a step follows those edits, before anything checks or starts the kubelet.
func (o *operator) requireDeliveries(said advice) {
	isPending := false
	for _, a := range withoutAlternatives(said.Actions) {
		if isPending && (isStart(a) || isCheck(a) || a.Kind == assess.RunFix) {
			break
		}
		editsSource := strings.Contains(a.Text, "in spec.workerProfiles") || strings.Contains(a.Text, "of the NodeConfig")
		isPending = editsSource || (isPending && !isDelivery(a))
	}
	if isPending {
		o.T.Errorf("an edit does not reach the node in time:\n%s", &o.log)
	}
}

func isReload(a assess.Action) bool { return a.Run == "sudo systemctl daemon-reload" }

// requireReloads fails unless a reload follows the edits of a unit, before anything checks or starts the kubelet.
func (o *operator) requireReloads(said advice) {
	isEdited := false
	for _, a := range withoutAlternatives(said.Actions) {
		if isStart(a) || isCheck(a) || a.Kind == assess.RunFix {
			if isEdited {
				break
			}
			continue
		}
		if isReload(a) && !isEdited {
			o.T.Errorf("systemd is reloaded although no unit was edited:\n%s", &o.log)
		}
		mayBeInUnit := o.givesFlags() && strings.Contains(a.Text, o.launcher.flagPlace)
		isEdited = !isReload(a) && (isEdited || strings.Contains(a.File, "/systemd/system/") || mayBeInUnit)
	}
	if isEdited {
		o.T.Errorf("a unit is edited, and systemd is not reloaded in time:\n%s", &o.log)
	}
}

func isCheck(a assess.Action) bool {
	return a.Kind == assess.Manual && strings.Contains(a.Run, "ckpt verify")
}

const checkAgain = "once the device plugins have registered and the pods are running, check again"

// isCheckOfDevices reports whether a step asks which pods to recreate, after the kubelet has written a new device file.
func isCheckOfDevices(a assess.Action) bool {
	return isCheck(a) && strings.Contains(a.Text, checkAgain)
}

func isCordon(a assess.Action) bool { return strings.HasPrefix(a.Run, "kubectl cordon ") }

func isPluginRestart(a assess.Action) bool { return a.Kind == assess.RestartPlugin }

func isStart(a assess.Action) bool {
	return a.Kind == assess.RestartService || (a.Kind == assess.StartService && a.Run == "")
}

func withoutAlternatives(actions []assess.Action) []assess.Action {
	return slices.DeleteFunc(slices.Clone(actions), func(a assess.Action) bool { return a.Instead })
}

// requireGuardedStarts fails if some advice starts the kubelet after a change, whatever ckpt says about the real node.
func (o *operator) requireGuardedStarts(said advice) {
	steps := slices.DeleteFunc(withoutAlternatives(said.Actions), isCordon)
	for i, a := range steps {
		asksAgain := i > 0 && isPluginRestart(steps[i-1]) // the user's change has not been made yet, and no start follows
		if isCheck(a) && strings.Contains(a.Run, "--set") && !asksAgain {
			o.T.Errorf("%q is not about the real node:\n%s", a.Run, &o.log)
		}
		if i == 0 || !isStart(a) {
			continue
		}
		followsAnswer := isCheck(steps[i-1]) || steps[i-1].Kind == assess.RunFix
		if !followsAnswer || !strings.Contains(a.Text, " the answer ") {
			o.T.Errorf("%q does not depend on an answer of ckpt:\n%s", a.Text, &o.log)
		}
	}
}

// check runs a printed ckpt verify. If the next step needs a good answer, simulated advice has to lead to one.
func (o *operator) check(a assess.Action, said advice) {
	steps := withoutAlternatives(said.Actions)
	next := 1 + slices.IndexFunc(steps, func(step assess.Action) bool { return step.Text == a.Text })
	if !said.Simulated || next == len(steps) || !strings.HasPrefix(steps[next].Text, "if the answer is good") {
		return
	}
	o.inTree(o.kubeletRuns, func(dir string) {
		if code, out, errs := runCkpt(append(o.argsOf(a.Run), "--root", dir)...); code != exitGood {
			o.T.Errorf("%q exits with %d, so the procedure cannot go on:\n%s%s\n%s", a.Run, code, out, errs, &o.log)
		}
	})
}

func TestCheckBeforeRestartIsAboutTheRealNode(t *testing.T) {
	const restart = "\n  then   if the answer is good (exit code 0), restart the kubelet\n"
	for _, test := range effort.Few(1, []struct{ title, period, flags, want string }{
		{"setting", "", "--set reservedSystemCPUs=0-3 --strict", "sleep 15 && sudo ckpt verify --root ROOT"},
		{"slow kubelet", "1m", "--set reservedSystemCPUs=0-3", "sleep 65 && sudo ckpt verify --root ROOT"},
		{"one manager", "", "--set reservedSystemCPUs=0-3 --only cpu", "on the node: sleep 15 && sudo ckpt verify"},
		{"other flags", "", "--kubelet-flags=--max-pods=2 --config ROOT/var/lib/kubelet/config.yaml",
			"apply your change: give the kubelet the settings that your flags describe\n  then   on the node: sleep 15 && sudo ckpt verify"},
	}) {
		t.Run(test.title, func(t *testing.T) {
			n := newFakeNode(t)
			if test.period != "" {
				n.Config["cpuManagerReconcilePeriod"] = test.period
			}
			n.LaunchWithFlags("--v=2", "")
			unit := n.Others
			n.StartContainers()
			maps.Copy(n.Others, unit)
			o := newOperator(n, nil)
			o.inTree(true /* kubeletRuns */, func(dir string) {
				_, out, _ := runCkpt(strings.Fields(strings.ReplaceAll("verify --root ROOT "+test.flags, "ROOT", dir))...)
				if out = strings.ReplaceAll(out, dir, "ROOT"); !strings.Contains(out, "  then   "+test.want+restart) {
					t.Errorf("verify says\n%swant %q before the restart", out, test.want)
				}
			})
		})
	}
}

func TestDrainIsUndone(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set reservedSystemCPUs=0-3", Make: func(n *fakenode.Node) {
		n.Pods[fakenode.CachePod] = "prod_" + daemonSetPod
	}}, "let it run there again\n  then   unless the node was cordoned before: kubectl uncordon node-07\n", "for good")
}

func TestPodsReturnOnlyToARestartedKubelet(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set maxPods=2", Make: func(n *fakenode.Node) { n.StartContainers() }},
		"restart the kubelet\n  then   unless the node was cordoned before: kubectl uncordon node-07\n"+
			"  note   if the drain or a ckpt command fails, do not go on with the remaining steps\n", "ckpt fix")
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
	}}, `if the CPUs are offline on purpose, do this instead: in /var/lib/kubelet/config.yaml set reservedSystemCPUs: "0"; then sudo ckpt fix`, "kubectl")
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

func TestStepsEndIfTheKubeletHadLostItsDeviceEntries(t *testing.T) {
	o := trialOperator(t, "../../../testdata/trials/1228-025-1", true)
	o.kubeletRuns = true
	o.followAdvice()
	if log := o.log.String(); strings.Count(log, "restart one device plugin") != 1 || !strings.Contains(log, "kubectl cordon") {
		t.Errorf("want one restart of the plugin, and then a cordon:\n%s", log)
	}
}

// A drain does not make the kubelet write its device file, so a check alone would never let the restart go ahead.
func TestDamagedFileIsRepairedAfterTheDrain(t *testing.T) {
	o := trialOperator(t, "../../../testdata/trials/1228-025-1", true)
	o.kubeletRuns, o.collected.Facts.PluginSockets = true, startup.SocketsSilent
	said, _ := o.verify()
	if steps := strings.Join(said.Fix, "\n"); !strings.Contains(steps, "kubectl drain") || !strings.Contains(steps, "sudo ckpt fix --pods -\nif the answer is good") {
		t.Errorf("the steps are\n%s\nwant a drain, and ckpt fix before the restart", steps)
	}
	o.followAdvice()
}

// One edit does not make the user's change if an earlier file still supplies the field, or keys of it.
func TestChangeIsMadeInEveryFileThatCounts(t *testing.T) {
	const inDropIn, inMain = "apply your change: in /etc/kubelet.d/90-site.conf ", "apply your change: in /var/lib/kubelet/config.yaml "
	const strict = `{"strict-cpu-reservation":"true"}`
	for name, tt := range map[string]struct {
		flags, dropIn, setting string
		want                   []string
	}{
		"a removal":           {"", "cpuManagerPolicy: static", "cpuManagerPolicy=null", []string{inDropIn + "remove", inMain + "remove"}},
		"a removal of a flag": {"--cpu-manager-policy=static", "", "cpuManagerPolicy=null", []string{"remove --cpu-manager-policy", inMain + "remove"}},
		"a plain value":       {"", "cpuManagerPolicy: static", "cpuManagerPolicy=none", []string{inDropIn + "set"}},
		"a map":               {"", "cpuManagerPolicyOptions: {}", "cpuManagerPolicyOptions=" + strict, []string{inDropIn + "set", inMain + "set"}},
		"a map with all keys": {"", "cpuManagerPolicyOptions: {}", `cpuManagerPolicyOptions={"full-pcpus-only":"true",` + strict[1:], []string{inDropIn + "set"}},
		"a map in a flag": {"--cpu-manager-policy-options=full-pcpus-only=true", "", "cpuManagerPolicyOptions=" + strict,
			[]string{"set --cpu-manager-policy-options="}},
	} {
		t.Run(name, func(t *testing.T) {
			n := newFakeNode(t)
			n.Config["cpuManagerPolicyOptions"] = map[string]any{"full-pcpus-only": "false"}
			n.LaunchWithFlags(tt.flags, tt.dropIn)
			o := newOperator(n, []string{"--set", tt.setting})
			said, _ := o.verify()
			edits := slices.DeleteFunc(said.Fix, func(step string) bool { return !strings.HasPrefix(step, "apply your change") })
			if !slices.EqualFunc(edits, tt.want, strings.Contains) {
				t.Errorf("the edits are %q, want %q", edits, tt.want)
			}
			o.followAdvice()
		})
	}
}

func TestRemovalLeavesAFileWithoutTheFieldAlone(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set evictionHard.memory.available=null --set cpuManagerPolicy=none", Make: func(n *fakenode.Node) {
		delete(n.Config, "evictionHard")
		n.LaunchWithFlags("", "evictionHard: {memory.available: 200Mi}")
	}}, "90-site.conf under evictionHard remove", "config.yaml under evictionHard")
}

// nodeadm writes its own defaults into the main file, so a new node would have the field again.
func TestRemovalLeavesGeneratedFilesAlone(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set maxPods=null --set cpuManagerPolicy=none", Make: func(n *fakenode.Node) {
		n.Config["maxPods"] = 58
		launchByEKS(true)(n)
		n.Others["etc/kubernetes/kubelet/config.json.d/90-site.conf"] = emptyConfig + "maxPods: 90"
	}}, "90-site.conf remove maxPods", "user data remove")
}

// The user's change comes after the device file is back, so the check must still ask about it.
func TestCheckAfterPluginRestartRepeatsTheChange(t *testing.T) {
	o := trialOperator(t, "../../../testdata/trials/210102-017-2", true)
	o.question = append(o.question, "--set", "maxPods=200")
	o.followAdvice()
	_, afterRestart, _ := strings.Cut(o.log.String(), "restart one device plugin")
	if !strings.Contains(afterRestart, "ckpt verify --set maxPods=200") || !strings.Contains(afterRestart, "set maxPods: 200") {
		t.Errorf("want a check with --set after the plugin's restart, and then the edit:\n%s", &o.log)
	}
}
