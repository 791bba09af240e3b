package command

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const restartPlugin = "restart one device plugin"

// waysToDamageDeviceFile leave no proof of the original content.
var waysToDamageDeviceFile = map[string]func(text string) string{
	"empty":       func(string) string { return "" },
	"truncated":   func(text string) string { return text[:strings.Index(text, `"Checksum"`)] },
	"corrupt":     func(text string) string { return text[:strings.Index(text, `"Checksum"`)] + `"Checksum":12345}` },
	"no checksum": func(text string) string { return text[:strings.Index(text, `,"Checksum"`)] + "}" },
	"wrong kind":  func(string) string { return `{"policyName":"none","defaultCpuSet":"","checksum":1353318690}` },
}

func (n *podNode) damageDeviceFile(way string) {
	n.Files[fakenode.DeviceFile] = []byte(waysToDamageDeviceFile[way](string(n.Files[fakenode.DeviceFile])))
}

// useRelease132 leaves the node without a file that shows what its pods request.
func (n *podNode) useRelease132() {
	n.Release = "1.32"
	for _, file := range []string{fakenode.AllocatedFile, fakenode.ActuatedFile, claimFile} {
		delete(n.Files, file)
	}
}

func runningGPUNode(t *testing.T) *podNode {
	n := newPodNode(t, podNeeds{extended: oneGPU, pinned: true})
	n.kubeletRuns = true
	return n
}

func advisedActions(t *testing.T, args ...string) []assess.Action {
	t.Helper()
	_, out, _ := runCkpt(append([]string{"verify", "-o", "jsonl"}, args...)...)
	var said struct{ Answers []advice }
	decodeJSON(t, []byte(out), &said)
	return withoutAlternatives(said.Answers[0].Actions)
}

// wantPluginRestart requires the plugin's restart and a check as the only steps, and returns the check.
func wantPluginRestart(t *testing.T, args ...string) (check string) {
	t.Helper()
	steps := advisedActions(t, args...)
	if len(steps) != 2 || steps[0].Kind != assess.RestartPlugin || !isCheck(steps[1]) {
		t.Fatalf("verify %q advises %+v, want the restart of a plugin and a check", args, steps)
	}
	return steps[1].Run
}

func TestRunningKubeletWritesItsDeviceFileAgain(t *testing.T) {
	for way := range effort.FewOf(2, waysToDamageDeviceFile) {
		t.Run(way, func(t *testing.T) {
			n := runningGPUNode(t)
			n.damageDeviceFile(way)
			root := n.write(false)[1]
			wantPluginRestart(t, "--root", root)
			wantPluginRestart(t, collected(t, root))
			for _, command := range []string{"verify", "explain", "fix --yes"} {
				for _, file := range []string{"", deviceFileOfNode} {
					says(t, command+" --root "+root+" "+file, exitBad, restartPlugin, "do not restart the kubelet before that")
				}
			}
		})
	}
}

// advisesRestartUnderCordon reports whether the steps for a node restart a plugin. They must do that under a cordon, and end no pod.
func advisesRestartUnderCordon(t *testing.T, args ...string) bool {
	t.Helper()
	steps := advisedActions(t, args...)
	if !slices.ContainsFunc(steps, func(a assess.Action) bool { return a.Kind == assess.RestartPlugin }) {
		return false
	}
	if len(steps) != 4 || !strings.HasPrefix(steps[0].Run, "kubectl cordon") || !isCheck(steps[2]) || steps[3].Kind != assess.Uncordon {
		t.Errorf("verify %q advises %+v, want a cordon, the restart of a plugin, a check and an uncordon", args, steps)
	}
	return true
}

func TestOlderDeviceFileUnderRunningKubelet(t *testing.T) {
	// The times count from the start of the pod that the file lacks.
	for title, c := range map[string]struct {
		registered, written time.Duration
		wantRestart         bool
	}{
		"the file was put back":                     {-time.Minute, time.Minute, true},
		"the file was put back with its old time":   {time.Minute, -time.Minute, true},
		"the file was put back after a restart":     {time.Minute, 30 * time.Minute, true},
		"the kubelet has just written the file":     {time.Minute, time.Minute, false},
		"the plugin sends its devices periodically": {time.Minute, 3 * time.Minute, false},
	} {
		t.Run(title, func(t *testing.T) {
			n := runningGPUNode(t)
			n.forgetDB(fakenode.DeviceFile)
			root := n.write(false)[1]
			setModTime(t, root+"/"+gpuSocket, fakenode.LongAgo.Add(c.registered))
			setModTime(t, root+deviceFileOfNode, fakenode.LongAgo.Add(c.written))
			for _, args := range [][]string{{"--root", root}, {collected(t, root)}} {
				if got := advisesRestartUnderCordon(t, args...); got != c.wantRestart {
					t.Errorf("verify %q advises the restart of a plugin: %t, want %t", args, got, c.wantRestart)
				}
			}
		})
	}
}

func TestOlderDeviceFileComesBeforeOtherRepairs(t *testing.T) {
	for title, putBack := range map[string]func(*podNode){
		"it lacks a pod": func(n *podNode) { n.forgetDB(fakenode.DeviceFile) },
		"it is blank":    waysToLoseDeviceFile["blank"],
	} {
		t.Run(title, func(t *testing.T) {
			n := runningGPUNode(t)
			putBack(n)
			n.Files[fakenode.CPUFile] = []byte{}
			root := n.write(false)[1]
			setModTime(t, root+deviceFileOfNode, time.Now().Add(-time.Minute))
			if !advisesRestartUnderCordon(t, "--root", root) {
				t.Error("no step restarts a plugin")
			}
			says(t, "fix --yes --root "+root, exitBad, restartPlugin, "Nothing was changed")
		})
	}
}

func TestAdviceNamesThePlugin(t *testing.T) {
	n := runningGPUNode(t)
	n.damageDeviceFile("truncated")
	wantVerify(t, n.write(false)[1], exitBad, "such as the one for "+gpuResource)
	delete(n.Files, fakenode.DeviceFile) // nothing shows any more that the resource is a device
	wantVerify(t, n.write(false)[1], exitBad, "such as the one that listens at /"+gpuSocket)
}

func TestPluginRestartComesBeforeOtherRepairs(t *testing.T) {
	for title, breakNode := range map[string]func(*podNode){
		"an empty CPU file": func(n *podNode) { n.Files[fakenode.CPUFile] = []byte{} },
		"a wrong setting":   func(n *podNode) { n.Config["reservedSystemCPUs"] = "0-99" },
	} {
		t.Run(title, func(t *testing.T) {
			n := runningGPUNode(t)
			n.damageDeviceFile("truncated")
			breakNode(n)
			root := n.write(false)[1]
			wantPluginRestart(t, "--root", root)
			says(t, "fix --yes --root "+root, exitBad, restartPlugin, "Nothing was changed")
		})
	}

	n := runningGPUNode(t)
	n.damageDeviceFile("truncated")
	n.Files[fakenode.CPUFile] = []byte{}
	root := n.write(false)[1]
	wantVerify(t, root, exitBad, restartPlugin, "/var/lib/kubelet/"+fakenode.CPUFile)
	says(t, "fix --dry-run --allow-loss --root "+root, exitBad, "do this before the fix: "+restartPlugin)
}

func TestCheckAfterPluginRestartKeepsTheQuestion(t *testing.T) {
	n := runningGPUNode(t)
	n.damageDeviceFile("empty")
	if check := wantPluginRestart(t, append(n.write(false), "--kubelet", "1.37")...); !strings.HasSuffix(check, " --kubelet 1.37") {
		t.Errorf("the check is %q, want the same release and no list of pods", check)
	}
	n.useRelease132()
	if check := wantPluginRestart(t, n.write(false)...); !strings.HasSuffix(check, " --pods -") {
		t.Errorf("the check for 1.32 is %q, want a list of pods", check)
	}
	delete(n.Files, fakenode.DeviceFile)
	wantVerify(t, n.write(false)[1], exitUndecided, "next   "+restartPlugin)
}

func TestPluginRestartIsAdvisedOnlyIfItHelps(t *testing.T) {
	for title, change := range map[string]func(*podNode){
		"the kubelet is stopped": func(n *podNode) { n.kubeletRuns = false },
		"no plugin listens":      func(n *podNode) { delete(n.Others, gpuSocket) },
		"the new file lacks a pod": func(n *podNode) {
			n.forgetDB(fakenode.DeviceFile)
		},
		"a directory is in the way": func(n *podNode) {
			delete(n.Files, fakenode.DeviceFile)
			n.Files[fakenode.DeviceFile+"/x"] = []byte{}
		},
		"the kubelet writes an unknown member": func(n *podNode) {
			n.ReplaceText(fakenode.DeviceFile, `"ContainerName"`, `"Share":"1/2","ContainerName"`)
		},
	} {
		n := runningGPUNode(t)
		n.damageDeviceFile("corrupt")
		change(n)
		code, said := runWithInput("", append([]string{"verify"}, n.write(false)...)...)
		if code == exitGood || strings.Contains(said, restartPlugin) {
			t.Errorf("%s: exit code %d, want an alarm with other steps:\n%s", title, code, said)
		}
	}
}

func TestFixStaysPossibleBesideAPlugin(t *testing.T) {
	n := runningGPUNode(t)
	n.Files[fakenode.DeviceFile] = append(n.Files[fakenode.DeviceFile], '}')
	if steps := advisedActions(t, n.write(false)...); len(steps) != 1 || steps[0].Kind != assess.RunFix {
		t.Errorf("the steps for a file that can be restored are %+v, want only ckpt fix", steps)
	}

	n = newPodNode(t, podNeeds{})
	n.kubeletRuns = true
	n.damageDeviceFile("corrupt")
	root := n.write(false)[1]
	wantPluginRestart(t, "--root", root)
	wantVerify(t, root, exitBad, "instead: sudo ckpt fix")
	if _, said := runWithInput("", "fix", "--dry-run", "--root", root); !strings.Contains(said, "no pod requests a device") {
		t.Errorf("fix has no plan for a file that no pod needs:\n%s", said)
	}
}

// Nothing writes the file on a node without a plugin. It still has the entry of a pod that has left.
func TestStepsEndOnANodeWithoutAPlugin(t *testing.T) {
	for way := range effort.FewOf(2, waysToDamageDeviceFile) {
		for _, release := range []string{"1.32", "1.36"} {
			for _, hasSecondFault := range []bool{false, true} {
				n := newPodNode(t, podNeeds{})
				delete(n.Others, gpuSocket)
				n.Files[fakenode.DeviceFile] = runningGPUNode(t).Files[fakenode.DeviceFile]
				n.ReplaceText(fakenode.DeviceFile, dbUID, "0e5d1a52-7c3b-4f0e-9a61-2b8c4d7e9f10")
				n.damageDeviceFile(way)
				if release == "1.32" {
					n.useRelease132()
				}
				if hasSecondFault {
					n.Files[fakenode.CPUFile] = []byte{}
				}
				t.Run(way+"/"+release, func(t *testing.T) { wantOnlyPlainFix(t, n, release == "1.32") })
			}
		}
	}
}

// wantOnlyPlainFix requires ckpt fix as the only step, whether the kubelet runs or not. It takes that step, and wants a good answer.
func wantOnlyPlainFix(t *testing.T, n *podNode, withPods bool) {
	for _, n.kubeletRuns = range []bool{true, false} {
		steps := advisedActions(t, n.write(false)...)
		if len(steps) != 1 || steps[0].Kind != assess.RunFix || steps[0].AllowLoss || needsPodList(steps[0]) != withPods {
			t.Fatalf("the steps are %+v, want only ckpt fix, with a list of pods: %t", steps, withPods)
		}
	}
	flags := n.write(withPods)
	says(t, "fix --yes "+strings.Join(flags, " "), exitGood, "no pod requests a device")
	says(t, "verify --root "+flags[1], exitGood)
}

func TestListOfPodsThatShowsADeviceEndsInOtherSteps(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	delete(n.Others, gpuSocket)
	n.useRelease132()
	n.damageDeviceFile("empty")
	wantVerify(t, n.write(false)[1], exitBad, "Otherwise it advises other steps")
	flags := n.write(true)
	says(t, "fix --yes "+strings.Join(flags, " "), exitBad, "kubectl cordon")
	if slices.ContainsFunc(advisedActions(t, flags...), func(a assess.Action) bool { return a.Kind == assess.RunFix }) {
		t.Error("ckpt fix is advised again")
	}
	if content, err := os.ReadFile(flags[1] + deviceFileOfNode); err != nil || len(content) > 0 {
		t.Errorf("fix has written %q (%v)", content, err)
	}
}
