package command

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func isStop(a assess.Action) bool {
	return a.Kind == assess.Manual && (strings.Contains(a.Run, "systemctl stop ") || strings.Contains(a.Text, "stop the kubelet's service"))
}

func isRepair(a assess.Action) bool {
	return slices.Contains([]assess.Kind{assess.RunFix, assess.SetConfig, assess.RemoveConfig, assess.OnlineCPUs, assess.RestoreFile}, a.Kind)
}

// takeSteps carries out some advice. If the kubelet is failing, its unit restarts after every step until a step stops it. Such a
// start must not harm a pod that the remaining steps would have protected.
func (o *operator) takeSteps(said advice) {
	steps := withoutAlternatives(said.Actions)
	isFailing := !o.kubeletRuns && !said.starts && len(o.question) == 0
	isAnnounced := isFailing && o.isWarnedOfEarlyStart()
	for i, a := range steps {
		o.take(a, said)
		stopsFirst := strings.HasPrefix(a.Text, "stop the kubelet and ")
		isFailing = isFailing && !isStop(a) && !stopsFirst && !isStart(a) && a.Kind != assess.RunFix
		if !isFailing || !slices.ContainsFunc(steps[i+1:], isRepair) {
			continue
		}
		now, isBad := o.verify()
		if now.starts && isBad && !isAnnounced && slices.ContainsFunc(now.Actions, isRepair) {
			o.T.Errorf("after %q, systemd starts the kubelet, and pods are harmed:\n%s", a.Text, &o.log)
		}
		isFailing = !now.starts
	}
}

// isWarnedOfEarlyStart reports whether the answer for a Talos node says that no order of the steps is safe.
func (o *operator) isWarnedOfEarlyStart() (isWarned bool) {
	if o.launcher != nil && o.launcher.isTalos {
		o.inTree(o.kubeletRuns, func(dir string) {
			_, out, _ := runCkpt("verify", "--root", dir)
			isWarned = strings.Contains(out, "the kubelet may start before all steps are done")
		})
	}
	return isWarned
}

// nodeWithUnit returns a node with running pods, whose kubelet is started by kubelet.service.
func nodeWithUnit(t *testing.T, dropIn string) *fakenode.Node {
	n := newFakeNode(t)
	n.LaunchWithFlags("--v=2", dropIn)
	unit := n.Others
	n.StartContainers()
	maps.Copy(n.Others, unit)
	return n
}

func TestFailingKubeletIsStoppedOnlyIfItsStartCouldHarm(t *testing.T) {
	const badReservation, badSyntax = `reservedSystemCPUs: "0-99"`, "a: b: c"
	for title, c := range effort.FewOf(2, map[string]struct {
		dropIn             string
		fileIsLost, noPods bool
		wantStop           bool
	}{
		"a wrong setting":                 {dropIn: badReservation},
		"a wrong setting and a lost file": {dropIn: badReservation, fileIsLost: true, wantStop: true},
		"the same without pods":           {dropIn: badReservation, fileIsLost: true, noPods: true},
		"a wrong setting and policy":      {dropIn: badReservation + "\ncpuManagerPolicy: none", fileIsLost: true, wantStop: true},
		"a syntax error":                  {dropIn: badSyntax, wantStop: true},
		"a syntax error without pods":     {dropIn: badSyntax, noPods: true},
	}) {
		t.Run(title, func(t *testing.T) {
			n := nodeWithUnit(t, c.dropIn)
			if c.fileIsLost {
				delete(n.Files, fakenode.MemoryFile)
			}
			if c.noPods {
				maps.DeleteFunc(n.Others, func(name, _ string) bool {
					return strings.HasPrefix(name, "sys/fs/cgroup/kubepods.slice/") || strings.Contains(name, "/containers/")
				})
				n.Others["sys/fs/cgroup/cgroup.procs"], n.Others["sys/fs/cgroup/kubepods.slice/cgroup.events"] = "", "populated 0\n"
			}
			o := newOperator(n, nil)
			said, _ := o.verify()
			steps := withoutAlternatives(said.Actions)
			if isStop(steps[0]) != c.wantStop || (c.wantStop && !isStart(steps[len(steps)-1])) {
				t.Errorf("want a stop first and a start last: %t\n%s", c.wantStop, &o.log)
			}
			o.followAdvice()
		})
	}
}

// The operator starts the kubelet only if the printed condition holds.
func TestStepsStartAKubeletWhoseAnswerIsAlwaysUnknown(t *testing.T) {
	for title, makeUnknown := range effort.FewOf(1, map[string]func(*fakenode.Node){
		"no records of the runtime": func(n *fakenode.Node) {
			maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.HasPrefix(name, "run/") })
		},
		"a script that may delete a file": func(n *fakenode.Node) {
			n.Others[kubeletUnit] += "\n[Service]\nExecStartPre=/opt/pre.sh\n"
			n.Others["opt/pre.sh"] = "#!/bin/sh\nif [ -e /run/clean ]; then rm -f /var/lib/kubelet/cpu_manager_state; fi\n"
		},
	}) {
		t.Run(title, func(t *testing.T) {
			mistyped, corrected := nodeWithUnit(t, "a: b: c"), nodeWithUnit(t, "maxPods: 110")
			makeUnknown(mistyped)
			makeUnknown(corrected)
			o := newOperator(mistyped, nil)
			said, _ := o.verify()
			steps := withoutAlternatives(said.Actions)
			answer, isBad := newOperator(corrected, nil).verify()
			if answer.Good || isBad {
				t.Fatalf("the corrected node has the answer %q, want an unknown one", answer.Answer)
			}
			if !isStop(steps[0]) || steps[len(steps)-1].Text != "unless the answer is bad (exit code 1), start the kubelet" {
				t.Errorf("want a stop first, and a start that an unknown answer allows:\n%s", &o.log)
			}
		})
	}
}
