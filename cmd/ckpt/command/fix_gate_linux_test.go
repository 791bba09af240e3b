package command

import (
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// withOwnSettings gives a node a unit, so that ckpt finds its own settings. /new.yaml has those settings with one replacement.
func withOwnSettings(n *fakenode.Node, old, replacement string) {
	n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n"
	n.Others["new.yaml"] = strings.Replace(toJSON(n.Config), old, replacement, 1)
}

func TestFlagsThatDisagreeWithTheNodePlanNoStart(t *testing.T) {
	const settings, machine = "give the kubelet the settings that your flags describe", "change the machine as your flags describe"
	for flags, step := range effort.FewOf(1, map[string]string{
		"--config /new.yaml":                           settings,
		"--config /new.yaml " + namedCPUFile:           settings,
		"--config /new.yaml --only cpu":                settings,
		"--kubelet-flags=--reserved-cpus=0":            settings,
		"--gates CPUManagerPolicyAlphaOptions=true":    settings,
		"--sysfs future/sys":                           machine,
		"--kubelet 1.36 --only cpu --config /new.yaml": "install kubelet 1.36",
	}) {
		t.Run(flags, func(t *testing.T) {
			var future fakenode.Node
			serviceNode(t, "active running", func(n *fakenode.Node) {
				withOwnSettings(n, `"reservedSystemCPUs":"0-1"`, `"reservedSystemCPUs":"0"`)
				addBrace(n, fakenode.CPUFile)
				future = *n
			})
			future.MemoryKiB[1] += 1024
			future.Write("future")
			says(t, "fix --yes --root host "+flags, exitGood, "must stay stopped", step, "sudo ckpt verify --root host\n",
				"if the answer is good (exit code 0), start the kubelet with: sudo systemctl start kubelet")
			wantVerbs(t, "stop")
		})
	}
}

func TestFlagsThatAgreeWithTheNodeStillRestart(t *testing.T) {
	for _, flags := range effort.Few(1, []string{"--config /new.yaml", "--kubelet-flags=--v=4", "--sysfs host/sys", "--only cpu", "--kubelet 1.37",
		"--gates CPUManagerPolicyAlphaOptions=false"}) {
		t.Run(flags, func(t *testing.T) {
			serviceNode(t, "active running", func(n *fakenode.Node) {
				withOwnSettings(n, `{`, `{"healthzPort":10249,`)
				addBrace(n, fakenode.CPUFile)
			})
			says(t, "fix --yes --root host "+flags, exitGood, "restarted the kubelet")
			wantVerbs(t, "stop start")
		})
	}
}

func TestNarrowFixDoesNotStopAKubeletThatAnotherFaultKeepsDown(t *testing.T) {
	faults := map[string]func(*fakenode.Node){
		"memory_manager_state": func(n *fakenode.Node) { addBrace(n, fakenode.MemoryFile) },
		"NodeSwop":             func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("NodeSwop") },
	}
	for cause, fault := range effort.FewOf(1, faults) {
		for _, flags := range []string{"--only cpu", namedCPUFile, "--kubelet 1.36 " + namedCPUFile} {
			t.Run(cause+" "+flags, func(t *testing.T) {
				serviceNode(t, "active running", func(n *fakenode.Node) {
					addBrace(n, fakenode.CPUFile)
					fault(n)
				})
				says(t, "fix --yes --allow-loss --root host "+flags, exitBad, "would not come back", cause)
				wantVerbs(t, "")
			})
		}
	}
}

func TestOnlyOneManagerAsksAboutOtherFiles(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) {
		addBrace(n, fakenode.CPUFile)
		n.Files[fakenode.DeviceFile] = []byte{}
	})
	says(t, "fix --yes --root host --only cpu", exitBad, "impact", "devices", "add --allow-loss")
	wantVerbs(t, "")
	fakeUnit(t, "inactive dead")
	says(t, "fix --yes --root host --only cpu", exitBad, "impact", "devices", "sudo ckpt verify --root host\n", "unless the answer is bad")
}

func TestAcceptingAHeldStartUndoesNothingMore(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) { addBrace(n, fakenode.MemoryFile) })
	says(t, "fix --yes --root host", exitGood)
	if err := os.Remove("host" + namedCPUFile); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --yes --root host", exitGood)
	wantVerbs(t, "stop start stop start")
	repaired := contentOf(t, dir+fakenode.MemoryFile)
	says(t, "fix --undo --yes --root host", exitUndecided, "add --allow-loss")
	says(t, "fix --undo --yes --root host --allow-loss", exitGood, "started the kubelet")
	wantVerbs(t, "stop start")
	if contentOf(t, dir+fakenode.MemoryFile) != repaired {
		t.Error("--allow-loss has taken back the earlier repair too")
	}
}

func TestKubeletIsNotStoppedForAWriteThatCannotBeMade(t *testing.T) {
	serviceNode(t, "active running", editOutPod)
	edited := strings.ReplaceAll(contentOf(t, "host"+namedCPUFile), "sidecar", "sidecat")
	var out strings.Builder
	edit := answerer(func() { setContent(t, "host"+namedCPUFile, edited) })
	Run(Env{Stdin: edit, Stdout: &out, Stderr: &out, Interactive: true}, strings.Fields("fix --root host --reseal --allow-loss "+namedCPUFile))
	if !strings.Contains(out.String(), "has changed since it was read") {
		t.Errorf("want a refusal:\n%s", &out)
	}
	wantVerbs(t, "")
}

// The unit has failed when ckpt reads the node, and is between two crashes when ckpt looks again.
func TestFixDoesNotCallACrashLoopGood(t *testing.T) {
	nodeWithoutKubelet(t)
	fakeUnit(t, failedAMinuteAgo)
	putScript(t, "systemctl", "#!/bin/sh\ncat state\nprintf 'LoadState=loaded\\nActiveState=active\\nSubState=running\\n' >state\n")
	says(t, "fix --yes --root host", exitUndecided, notTheReason)
}

func TestOnlyTheNodeWhoseFilesChangeIsRestarted(t *testing.T) {
	var other fakenode.Node
	serviceNode(t, "active running", func(n *fakenode.Node) { other = *n })
	addBrace(&other, fakenode.CPUFile)
	other.Write("host/copy")
	says(t, "fix --yes --root host "+namedCPUFile+" /copy"+namedCPUFile, exitGood, "nothing to fix", "wrote /copy"+namedCPUFile)
	wantVerbs(t, "")
}

func TestRestoredFileThatLacksAPodIsRebuilt(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) {
		n.EditCPUState(func(s *kubelet.CPUState) {
			delete(s.Entries, fakenode.UPFPod)
			s.DefaultCPUSet = "0-1,5-7,9,11,13-15"
		})
		addBrace(n, fakenode.CPUFile)
	})
	says(t, "fix --yes --root host "+namedCPUFile, exitGood, "then rebuild the entries", "prod/upf-0")
	wantVerbs(t, "stop start")
	says(t, "verify --root host", exitGood)
}

func TestAllCommandsOfferToKeepTheSameEdit(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) {
		n.ReplaceText(fakenode.CPUFile, "sidecar", "sidecaz")
		editOutPod(n)
	})
	for _, command := range effort.Few(2, []string{"verify", "verify " + namedCPUFile, "fix --dry-run " + namedCPUFile}) {
		says(t, command+" --root host", exitBad, "sudo ckpt fix --root host --reseal --allow-loss "+namedCPUFile)
	}
}

func TestAdviceAppliesOtherSettingsBeforeTheFix(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) {
		withOwnSettings(n, `"reservedSystemCPUs":"0-1"`, `"reservedSystemCPUs":"0"`)
		addBrace(n, fakenode.CPUFile)
	})
	const fix = "ckpt fix --root host --config /new.yaml"
	says(t, "verify --root host --config /new.yaml", exitBad, "the settings that your flags describe\n  then   sudo "+fix)
	setContent(t, dir+"config.yaml", contentOf(t, "host/new.yaml"))
	says(t, strings.TrimPrefix(fix, "ckpt ")+" --yes", exitGood)
	wantVerbs(t, "stop start")
}

// After an accepted loss, ckpt verify has no good answer until the kubelet has started.
func TestStepsAfterAnAcceptedLossDoNotWaitForAGoodAnswer(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) { withOwnSettings(n, `"static"`, `"none"`) })
	says(t, "fix --yes --allow-loss --root host --config /new.yaml", exitGood, "if the answer names no other problem, start the kubelet")
	wantVerbs(t, "stop")
}

func TestUndoRejectsAFlagThatCannotBeUsed(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) { addBrace(n, fakenode.CPUFile) })
	says(t, "fix --yes --root host", exitGood)
	wantVerbs(t, "stop start")
	says(t, "fix --undo --yes --allow-loss --root host --machine nowhere.json", exitUndecided, "nowhere.json")
	wantVerbs(t, "")
}

func TestOnlyOneManagerDoesNotHideTheRiskOfAnEdit(t *testing.T) {
	serviceNode(t, "inactive dead", func(n *fakenode.Node) { n.ReplaceText(fakenode.MemoryFile, "sidecar", "sidecat") })
	says(t, "fix --yes --reseal --root host --only memory /var/lib/kubelet/"+fakenode.MemoryFile, exitBad, "prod/cache-0", "--allow-loss")
}

func TestCheckOfAStoppedKubeletFollowsTheAdvisedFlags(t *testing.T) {
	serviceNode(t, "inactive dead", inDocker)
	saysInOrder(t, "fix --yes --root host --only cpu --kubelet 1.37 --kubelet-flags=--reserved-cpus=0-3", "the kubelet is stopped",
		"follow the advice above", "sudo ckpt verify --root host --kubelet-flags --reserved-cpus=0-1 --kubelet 1.37\n", "start the kubelet")
}
