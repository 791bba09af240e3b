package command

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet/preflight"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// newNodeWithoutRequests returns a healthy node with kubelet 1.32. No state file says which of its pods have requested devices.
func newNodeWithoutRequests(t *testing.T, db podNeeds) *podNode {
	n := newPodNode(t, db)
	n.Release, n.kubeletRuns = "1.32", true
	for _, file := range []string{fakenode.AllocatedFile, fakenode.ActuatedFile, "dra_manager_state"} {
		delete(n.Files, file)
	}
	return n
}

func (n *podNode) removeDevicePlugin() {
	delete(n.Files, fakenode.DeviceFile)
	delete(n.Others, "var/lib/kubelet/device-plugins/gpu.sock")
	n.Others["var/lib/kubelet/device-plugins/"] = ""
}

func TestUncheckedDevicesAreUnknown(t *testing.T) {
	const cause, dir = "devices cannot be checked without --pods", " /var/lib/kubelet/"
	const file = dir + "device-plugins/kubelet_internal_checkpoint"
	flags := newNodeWithoutRequests(t, podNeeds{extended: oneGPU}).write(true)
	root, list := flags[1], flags[3]
	for _, args := range []string{"", " -o tsv", " -o npd", " -o json", file, file + " -o tsv", file + " -o json"} {
		says(t, "verify --root "+root+args, exitUndecided, cause)
		says(t, "verify "+strings.Join(flags, " ")+args, exitGood)
	}
	for _, form := range textOrJSON {
		says(t, "verify -o "+form+" --root "+root, exitUndecided, "kubelet 1.32 will start", "kubectl get pods -A", "--pods -")
	}
	says(t, "verify -o npd --root "+root, exitUndecided, ": kubelet 1.32 will start")
	says(t, "verify -o prom --root "+root, exitUndecided, `ckpt_kubelet_devices_unchecked{release="1.32",current="true"} 1`)
	says(t, "verify "+root+" "+examplesDir+"healthy-node.tar.gz", exitUndecided, cause, "--pods -")
	says(t, "verify --root "+root+dir+"cpu_manager_state", exitGood)
	says(t, "explain --fits cpu=100m,memory=1Mi --root "+root, exitUndecided, "The memory is free")

	without, err := preflight.Verify(t.Context(), root, preflight.Options{})
	if err != nil || without.Outcome != preflight.OutcomeUnknown || without.Gaps[0].Part != "devices" {
		t.Errorf("without pods, Verify returns %+v and %v; want unknown devices", without, err)
	}
	withoutKind := strings.Replace(contentOf(t, list), `,"kind":"List"`, "", 1) // as from a typed client
	with, err := preflight.Verify(t.Context(), root, preflight.Options{Pods: []byte(withoutKind)})
	if err != nil || with.Outcome != preflight.OutcomeYes {
		t.Errorf("with pods, Verify returns %+v and %v; want yes", with, err)
	}
}

func TestOldKubeletWithoutPluginIsGood(t *testing.T) {
	n := newNodeWithoutRequests(t, podNeeds{})
	n.removeDevicePlugin()
	says(t, "verify "+strings.Join(n.write(false), " "), exitGood)
}

// The API server may be down with the kubelet, so the repair must not depend on kubectl.
func TestUncheckedDevicesDoNotHoldUpARepair(t *testing.T) {
	n := newNodeWithoutRequests(t, podNeeds{extended: oneGPU, pinned: true})
	n.kubeletRuns, n.Files[fakenode.CPUFile] = false, []byte{}
	flags := n.write(true)
	root := flags[1]
	saysNot(t, "verify --root "+root, "kubectl")
	says(t, "fix --yes --root "+root, exitUndecided, "The files are repaired", "It is unknown whether pods keep their devices", "--pods -")
	says(t, "verify "+strings.Join(flags, " "), exitGood)
}

func TestStepsThatWaitForAGoodAnswerListThePods(t *testing.T) {
	flags := newNodeWithoutRequests(t, podNeeds{extended: oneGPU, pinned: true}).write(false)
	steps := advisedSteps(t, append(flags, "--set", "cpuManagerPolicy=none")...)
	listsPods := func(step string) bool {
		return strings.Contains(step, "| sudo ckpt fix") && strings.HasSuffix(step, "--pods -")
	}
	if !slices.ContainsFunc(steps, listsPods) {
		t.Errorf("the steps are %q, want ckpt fix with a list of pods", steps)
	}
}

// The kubelet drops such a pod from its files before the containers have ended.
func TestCheckOfDevicesWaitsForAPodThatIsDeletedByForce(t *testing.T) {
	for delay, want := range map[time.Duration]exitCode{2 * time.Second: exitGood, time.Hour: exitUndecided} {
		n := newPodNode(t, podNeeds{})
		n.kubeletRuns = true
		n.forgetDB(fakenode.AllocatedFile)
		n.forgetDB(fakenode.ActuatedFile)
		flags := n.write(false)
		end := func() { setRunning(t, flags[1], dbUID, false) }
		if code, said, waited := verifyDuring(t, delay, end, flags); code != want || waited == 0 {
			t.Errorf("exit code %d after %v, want %d after a wait:\n%s", code, waited, want, said)
		}
	}
}

// With --strict, a lasting warning makes the answer bad. That must not cut the wait short.
func TestStrictCheckOfDevicesWaitsDespiteAWarning(t *testing.T) {
	const unchecked, deletedUID = "could not be checked", "0e5d1a52-7c3b-4f0e-9a61-2b8c4d7e9f10"
	for delay, wantUnchecked := range map[time.Duration]bool{2 * time.Second: false, time.Hour: true} {
		n := newPodNode(t, podNeeds{extended: oneGPU})
		n.kubeletRuns = true
		// prod/db is in a crash loop.
		n.addRestartsOfDB(3)
		n.addCgroups(deletedUID, podNeeds{})
		flags := append(n.write(true), "--strict")
		setRunning(t, flags[1], dbUID, false)
		end := func() { setRunning(t, flags[1], deletedUID, false) }
		code, said, _ := verifyDuring(t, delay, end, flags)
		if code != exitBad || !strings.Contains(said, routineWarning) || strings.Contains(said, unchecked) != wantUnchecked {
			t.Errorf("the pod ends after %v; exit code %d:\n%s", delay, code, said)
		}
	}
}

func TestMissingDeviceFileOfAnOldKubeletAsksForThePods(t *testing.T) {
	n := newNodeWithoutRequests(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = false
	delete(n.Files, fakenode.DeviceFile)
	flags := n.write(true)
	listenAt(t, flags[1]+"/var/lib/kubelet/device-plugins/other.sock")
	says(t, "verify --root "+flags[1], exitUndecided, "find out which pods have devices: ", "--pods -")
	says(t, "verify "+strings.Join(flags, " "), exitBad, "kubectl cordon")
}

func TestPlanSaysIfFewDigitsOfTheChecksumAreLeft(t *testing.T) {
	const unconfirmed = "no checksum confirms these entries"
	for _, digits := range []int{0, 4, 5} {
		n := newPodNode(t, podNeeds{extended: oneGPU})
		file := string(n.Files[fakenode.DeviceFile])
		n.Files[fakenode.DeviceFile] = []byte(file[:strings.LastIndex(file, ":")+1+digits])
		_, said := runWithInput("", append([]string{"fix", "--dry-run"}, n.write(false)...)...)
		if !strings.Contains(said, "complete the checksum that was cut off") || strings.Contains(said, unconfirmed) != (digits < 5) {
			t.Errorf("with %d digits:\n%s", digits, said)
		}
	}
}
