package command

import (
	"bytes"
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The kubelet takes the GPUs of both pods to be free, so the replacement of one pod can get the GPU of the other.
func TestNoCommandGivesALostDeviceToAReplacement(t *testing.T) {
	const trial = "../../../testdata/trials/3014-004-1/"
	dir := withEditedDevices(t, trial, func(state *kubelet.DeviceState) { state.PodDeviceEntries = nil })
	recordPluginRestart(t, dir)
	const (
		cordon, uncordon = "kubectl cordon node-5", "kubectl uncordon node-5"
		first, second    = "node-5/sidecar-0-bz7vk", "node-5/sidecar-2-zqrvg"
		deleteFirst      = "kubectl delete pod -n node-5 sidecar-0-bz7vk"
		deleteSecond     = "kubectl delete pod -n node-5 sidecar-2-zqrvg"
		wait             = "wait until every pod named in the previous steps has ended"
	)
	for _, c := range effort.Few(1, []struct {
		first, second string   // the owners of the two pods
		want          []string // the steps between the cordon and the uncordon
	}{
		{`"StatefulSet","name":"a"`, `"StatefulSet","name":"b"`, []string{deleteFirst, deleteSecond}},
		{`"StatefulSet","name":"a"`, `"StatefulSet","name":"a"`, []string{
			"decide when to delete " + first + " and " + second + ", one at a time; " +
				"unless another node has free devices, each replica is down until you uncordon this node", wait}},
		{`"DaemonSet","name":"a"`, `"StatefulSet","name":"b"`, []string{deleteSecond,
			"keep the DaemonSet of " + first + " off this node", wait, "let the DaemonSet of " + first + " run on this node again"}},
		{`"StatefulSet","name":"a"`, `"Job","name":"b"`, []string{deleteFirst,
			"decide whether to delete " + second + ", one pod at a time; " + finding.MayNotReturn, wait}},
	}) {
		owners := strings.NewReplacer(`"DaemonSet","name":"sidecar-0"`, c.first, `"DaemonSet","name":"sidecar-2"`, c.second)
		podsFile := t.TempDir() + "/pods.json"
		setContent(t, podsFile, owners.Replace(contentOf(t, trial+"pods.json")))
		want := slices.Concat([]string{cordon}, c.want, []string{uncordon})
		if got := advisedSteps(t, "--root", dir, "--pods", podsFile); !slices.Equal(got, want) {
			t.Errorf("%s and %s: the steps are\n%q, want\n%q", c.first, c.second, got, want)
		}
		wantVerify(t, dir, exitBad, "pods that tolerate a cordon", "--pods", podsFile)
		wantVerify(t, dir, exitBad, "may be running without their devices", "--pods", podsFile)
	}
}

func TestSinglePodWithLostDeviceGetsACordon(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = true
	n.forgetDB(fakenode.DeviceFile)
	steps := advisedSteps(t, n.write(true)...)
	if len(steps) != 4 || steps[0] != "kubectl cordon node-07" || !strings.Contains(steps[1], "delete prod/db") ||
		steps[3] != "kubectl uncordon node-07" {
		t.Errorf("the steps are %q, want the deletion and a wait between a cordon and an uncordon", steps)
	}
}

// A controller may advertise an extended resource too, so only a file that names the resource shows that it is a device.
func TestNoDeletionUntilTheFileNamesTheResource(t *testing.T) {
	for way, lose := range waysToLoseDeviceFile {
		n := newPodNode(t, podNeeds{extended: map[string]string{"vpc.amazonaws.com/pod-eni": "1"}})
		lose(n)
		code, said := runWithInput("", append([]string{"verify"}, n.write(true)...)...)
		cordon, start := strings.Index(said, "kubectl cordon"), strings.Index(said, "start the kubelet")
		check, uncordon := strings.Index(said, checkAgain), strings.Index(said, "kubectl uncordon")
		if code != exitBad || cordon < 0 || !slices.IsSorted([]int{cordon, start, check, uncordon}) || strings.Contains(said, "delete") {
			t.Errorf("%s: exit code %d, want 1, no deletion, and a second check while the node is cordoned:\n%s", way, code, said)
		}
	}
}

func TestNameInKubernetesIOIsNoDevice(t *testing.T) {
	for way, want := range map[string]lossAnswer{"missing": isQuiet, "blank": isQuiet, "empty": isRepaired} {
		n := newPodNode(t, podNeeds{extended: map[string]string{"kubernetes.io/batch-cpu": "1"}})
		waysToLoseDeviceFile[way](n)
		wantLossAnswer(n, true, want)
	}
}

// One pod has lost its device. A restart may reject another pod, and is therefore put off.
func TestLostDeviceDoesNotWaitForARestart(t *testing.T) {
	const trial = "../../../testdata/trials/3014-058-2/"
	dir := withEditedDevices(t, trial, func(state *kubelet.DeviceState) {
		isSidecar := func(e kubelet.DeviceEntry) bool { return e.ContainerName == "sidecar" }
		state.PodDeviceEntries = slices.DeleteFunc(state.PodDeviceEntries, isSidecar)
	})
	for _, want := range []string{"fix    kubectl cordon node-8", "node-8/sidecar-1-", "restart the kubelet only when you have to"} {
		wantVerify(t, dir, exitBad, want, "--pods", trial+"pods.json")
	}
}

func TestDeviceFileFromBeforeThePlugin(t *testing.T) {
	n := newPodNode(t, podNeeds{})
	n.kubeletRuns = true
	waysToLoseDeviceFile["blank"](n)
	wantLossAnswer(n, false, isQuiet)
	wantLossAnswer(n, true, isQuiet)

	n = newPodNode(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = true
	waysToLoseDeviceFile["blank"](n)
	root := n.write(false)[1]
	wantVerify(t, root, exitBad, "lists no devices, and prod/db requests extended resources")
	wantVerify(t, root, exitBad, "fix    kubectl drain")
}

// The readable part of the file is about a pod that has left the node.
func TestTruncatedDeviceFileThatNoPodNeeds(t *testing.T) {
	for tenthsLeft := 1; tenthsLeft < 10; tenthsLeft += effort.Every(1) {
		for _, withPods := range []bool{false, true} {
			n := newPodNode(t, podNeeds{})
			earlier := newPodNode(t, podNeeds{extended: oneGPU}).Files[fakenode.DeviceFile]
			earlier = bytes.ReplaceAll(earlier, []byte(dbUID), []byte("0e5d1a52-7c3b-4f0e-9a61-2b8c4d7e9f10"))
			n.Files[fakenode.DeviceFile] = earlier[:len(earlier)*tenthsLeft/10]
			wantLossAnswer(n, withPods, isRepaired)
		}
	}
}

// No pod requests a device, so fix can write a file without entries. The UID in the old file is a reason to ask first.
func TestTruncatedDeviceFileThatNamesARunningPod(t *testing.T) {
	n := newPodNode(t, podNeeds{})
	complete := newPodNode(t, podNeeds{extended: oneGPU}).Files[fakenode.DeviceFile]
	endOfUID := bytes.Index(complete, []byte(dbUID)) + len(dbUID)
	n.Files[fakenode.DeviceFile] = complete[:endOfUID]
	flags := n.write(true)
	file := flags[1] + "/var/lib/kubelet/" + fakenode.DeviceFile
	for _, consent := range []string{"--allow-loss=false", "--allow-loss=true"} {
		_, said := runWithInput("", append([]string{"fix", "--yes", consent}, flags...)...)
		content, err := os.ReadFile(file)
		isReplaced := !bytes.Equal(content, complete[:endOfUID])
		if err != nil || isReplaced != (consent == "--allow-loss=true") {
			t.Errorf("after fix %s, the file has %q (%v):\n%s", consent, content, err, said)
		}
	}
}

// advisedSteps returns the command or the words of each step that verify advises. It leaves out the runs of ckpt verify.
func advisedSteps(t *testing.T, flags ...string) (steps []string) {
	_, out, _ := runCkpt(append([]string{"verify", "-o", "jsonl"}, flags...)...)
	var said struct{ Answers []advice }
	decodeJSON(t, []byte(out), &said)
	for _, a := range said.Answers[0].Actions {
		if !isCheck(a) {
			steps = append(steps, cmp.Or(a.Run, a.Text))
		}
	}
	return steps
}

// On such a release, a later check cannot name the pods to recreate.
func TestUnknownReleaseIsNotUncordonedWithUnrecordedDevices(t *testing.T) {
	for _, files := range [][]string{{fakenode.DeviceFile}, {fakenode.DeviceFile, fakenode.CPUFile}} {
		n := newPodNode(t, podNeeds{extended: oneGPU})
		n.Others["usr/bin/kubelet"] = "\x00v1.39.2\x00"
		for _, file := range files {
			n.Files[file] = []byte{}
		}
		line := "verify " + strings.Join(n.write(false), " ")
		saysInOrder(t, line, "kubectl cordon", "start the kubelet", "recreate every pod on this node that requests devices", "wait until", "kubectl uncordon")
		saysNot(t, line, checkAgain)
	}
}
