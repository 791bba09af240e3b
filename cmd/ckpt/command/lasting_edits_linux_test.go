package command

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestOneNoteSaysWhatCanUndoAnEdit(t *testing.T) {
	const general, turnOff = "if a tool manages this node", "--set cpuManagerPolicy=none"
	warning := regexp.MustCompile(`(?m)^  note .*(undo the edit|undoes|overwrites).*`)
	plain := func(*fakenode.Node) *launcher { return nil }
	kubeadm := func(flags string) distribution {
		return func(n *fakenode.Node) *launcher { n.LaunchWithFlags(flags, ""); return nil }
	}
	k3s := func(n *fakenode.Node) *launcher { onRancher("k3s")(n); return nil }
	for name, tt := range effort.FewOf(4, map[string]struct {
		launch   distribution
		field    string // a wrong setting of the configuration, as FIELD=YAML
		emptied  string
		question string
		want     string // "" if there must be no such note
	}{
		"unknown tool":                   {launch: plain, question: turnOff, want: general},
		"an empty file as well":          {launch: plain, question: turnOff, emptied: fakenode.CPUFile, want: general},
		"k3s":                            {launch: k3s, question: turnOff, want: general},
		"kubeadm":                        {launch: kubeadm("--v=2"), question: turnOff, want: "config.yaml, and the kubelet may then not start"},
		"kubeadm, a flag":                {launch: kubeadm("--cpu-manager-policy=static"), question: turnOff, want: general},
		"kubeadm, flag and upgrade":      {launch: kubeadm("--cpu-manager-policy=static"), question: turnOff + " --kubelet 1.36", want: "kubelet-config. If a tool"},
		"kubeadm, undo":                  {launch: kubeadm("--v=2"), field: "cpuManagerPolicy=none", want: "config.yaml, so also check"},
		"k0s":                            {launch: launchByK0s(false), question: turnOff, want: "installFlags"},
		"k0s, a flag goes":               {launch: launchByK0s(true), question: "--set cpuManagerPolicy=null", want: "installFlags"},
		"EKS":                            {launch: launchByEKS(true), question: turnOff, want: "Replacing this node"},
		"EKS, only the source":           {launch: launchByEKS(false), question: turnOff},
		"OpenShift, only the source":     {launch: launchByOpenShift, question: turnOff},
		"plain repair":                   {launch: plain, emptied: fakenode.CPUFile},
		"repair and unrelated change":    {launch: plain, emptied: fakenode.CPUFile, question: "--set maxPods=200"},
		"repair and unknown gate":        {launch: plain, emptied: fakenode.CPUFile, field: "featureGates.Acme=true"},
		"repair and unknown option":      {launch: plain, emptied: fakenode.CPUFile, field: `cpuManagerPolicyOptions.bogus="true"`},
		"repair and refused reservation": {launch: plain, emptied: fakenode.CPUFile, field: `reservedSystemCPUs="0-1,99"`, want: general},
		"undo":                           {launch: plain, field: "cpuManagerPolicy=none"},
		"undo and repair":                {launch: plain, field: "cpuManagerPolicy=none", emptied: fakenode.MemoryFile},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOperator(newFakeNode(t), strings.Fields(tt.question))
			o.StartContainers()
			containers := o.Others
			if field, value, isSet := strings.Cut(tt.field, "="); isSet {
				setField(o.Config, field, parseYAML(t, value))
			}
			if tt.emptied != "" {
				o.Files[tt.emptied] = []byte{}
			}
			o.Others = map[string]string{}
			o.launcher = tt.launch(o.Node)
			withFiles(containers)(o.Node)
			o.inTree(true, func(dir string) {
				code, out, errs := runCkpt(slices.Concat([]string{"verify", "--root", dir}, o.question)...)
				notes := warning.FindAllString(out, -1)
				isRight := notes == nil
				if tt.want != "" {
					isRight = len(notes) == 1 && strings.Contains(notes[0], tt.want)
				}
				if code != exitBad || !isRight {
					t.Errorf("want steps, and the note %q:\n%s%s", tt.want, out, errs)
				}
			})
		})
	}
}

func TestTableOfNodesSaysWhatCanUndoAnEdit(t *testing.T) {
	n := newFakeNode(t)
	nodes := written(t, n, nil) + " " + written(t, n, nil)
	says(t, "verify --set cpuManagerPolicy=none "+nodes, exitBad, "the tool can undo the edit")
}

func TestEditsAreRepeatedInMicroShift(t *testing.T) {
	const edit, repeat = microShiftConfig + " set cpuManagerPolicy: ", "\n  then +make the same edits under kubelet in /etc/microshift/config.yaml, .*\n"
	for name, tt := range map[string]struct{ policy, question, want string }{
		// The start for the drain needs the old settings, so it comes before both edits.
		"change": {"static", " --set cpuManagerPolicy=none", "with its current settings.*\n.*kubectl drain.*\n.*" + edit + "none" + repeat + ".*ckpt fix"},
		"undo":   {"none", "", edit + "static" + repeat},
	} {
		n := nodeOf135(t)
		n.Config["cpuManagerPolicy"] = tt.policy
		stockMicroShift(n)
		_, out := runWithInput("", strings.Fields("verify --kubelet 1.35 --config "+microShiftConfig+" --root "+written(t, n, nil)+tt.question)...)
		if !regexp.MustCompile(tt.want).MatchString(out) || strings.Count(out, "/etc/microshift") != 1 || strings.Contains(out, "undo the edit") {
			t.Errorf("%s: want the steps %q, and no note about them:\n%s", name, tt.want, out)
		}
	}
}

func TestK0sHasNotWrittenItsConfiguration(t *testing.T) {
	const explanation, start = "k0s writes that file when it starts", "sudo systemctl start k0sworker.service"
	for _, podsRun := range []bool{false, true} {
		for _, code := range []int{exitUndecided, exitBad} {
			n := newFakeNode(t)
			n.Others = map[string]string{"sys/fs/cgroup/cgroup.controllers": "cpuset cpu memory", "sys/fs/cgroup/cgroup.procs": "1\n"}
			if podsRun {
				n.StartContainers()
			}
			launchByK0s(false)(n)
			delete(n.Others, "run/k0s/kubelet/config.yaml")
			n.Config = nil
			if code == exitBad {
				n.Files[fakenode.CPUFile] = []byte{}
			}
			dir := written(t, n, nil)
			for _, line := range []string{"verify --root " + dir, "fix --yes --root " + dir, "verify " + collected(t, dir)} {
				got, out := runWithInput("", strings.Fields(line)...)
				if got != code || !strings.Contains(out, explanation) || strings.Contains(out, start) == podsRun {
					t.Errorf("ckpt %s: exit code %d, want %d, and a start unless pods run (%t):\n%s", line, got, code, podsRun, out)
				}
			}
		}
	}
}

func TestOnlyACutLineOfK0sIsCalledTruncated(t *testing.T) {
	const failure = `E0103 12:45:16.998554    5552 run.go:72] "command failed" err="failed to construct kubelet dependencies: open /ca: no such file"`
	line := fmt.Sprintf(`time="2027-01-03 12:45:17" level=info msg=%s component=kubelet stream=stderr`, strconv.Quote(failure))
	cut := strings.Index(line, "no such")
	for text, isCut := range map[string]bool{
		line: false,
		"Jan 03 12:45:17 node-a k0s[60]: " + line: false,
		line[:cut] + "\n" + line[cut:]:            false,
		line[:cut]:                                true,
	} {
		_, out := runWithInput(text+"\n", "explain", "-", "--root", t.TempDir())
		if strings.Contains(out, "truncated") != isCut || !strings.Contains(out, "open /ca") {
			t.Errorf("want the error of %q, called truncated: %t\n%s", text, isCut, out)
		}
	}
}

// The kubelet refuses --cpu-manager-policy-options without a value.
func TestRemovingAnOptionLeavesNoEmptyFlag(t *testing.T) {
	const cpu = "--cpu-manager-policy-options"
	for flags, want := range map[string]string{
		cpu + "=bogus=true": "remove the flag " + cpu + " that sets bogus",
		cpu + "=bogus=true " + cpu + "=full-pcpus-only=true": "remove bogus from " + cpu + " (and remove that flag if it is then empty)",
	} {
		n := newFakeNode(t)
		n.LaunchWithFlags(flags, "")
		says(t, "verify --root "+written(t, n, nil), exitBad, want)
	}
}

func TestLossOnACopyPointsToTheNode(t *testing.T) {
	const note = "this copy has no cgroups, so ckpt cannot rebuild cpu_manager_state"
	for file, hasNote := range map[string]bool{fakenode.CPUFile: true, fakenode.DeviceFile: false} {
		n := newFakeNode(t)
		n.Files[file] = []byte{}
		dir := written(t, n, nil)
		if err := os.RemoveAll(dir + "/proc/self"); err != nil { // only a running system has it
			t.Fatal(err)
		}
		for _, line := range []string{"verify " + dir, "fix --yes " + dir} {
			if _, out := runWithInput("", strings.Fields(line)...); strings.Contains(out, note) != hasNote {
				t.Errorf("ckpt %s with an empty %s: want the note: %t\n%s", line, file, hasNote, out)
			}
		}
	}
}
