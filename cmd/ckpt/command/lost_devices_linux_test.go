package command

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The kubelet takes the GPUs of both pods to be free, so the replacement of one pod can get the GPU of the other.
func TestNoCommandGivesALostDeviceToAReplacement(t *testing.T) {
	const trial = "../../../testdata/trials/3014-004-1/"
	dir := withEditedDevices(t, trial, func(state *kubelet.DeviceState) { state.PodDeviceEntries = nil })
	afterCordon := []string{
		"kubectl cordon node-5",
		"kubectl delete pod -n node-5 sidecar-0-bz7vk",
		"kubectl delete pod -n node-5 sidecar-2-zqrvg",
		"kubectl uncordon node-5",
	}
	for _, c := range []struct {
		first, second string // the controllers of the two pods
		want          []string
	}{
		{"StatefulSet", "StatefulSet", afterCordon},
		{"StatefulSet", "DaemonSet", nil},
		{"DaemonSet", "DaemonSet", nil},
		{"StatefulSet", "Job", nil},
	} {
		controllers := strings.NewReplacer(
			`"DaemonSet","name":"sidecar-0"`, `"`+c.first+`","name":"sidecar-0"`,
			`"DaemonSet","name":"sidecar-2"`, `"`+c.second+`","name":"sidecar-2"`)
		podsFile := t.TempDir() + "/pods.json"
		setContent(t, podsFile, controllers.Replace(contentOf(t, trial+"pods.json")))
		if got := advisedCommands(t, dir, podsFile); !slices.Equal(got, c.want) {
			t.Errorf("%s and %s: the commands are %q, want %q", c.first, c.second, got, c.want)
		}
		wantVerify(t, dir, exitBad, "cordon", "--pods", podsFile)
	}
}

// One pod has lost its device. A restart may reject another pod, and is therefore put off.
func TestLostDeviceDoesNotWaitForARestart(t *testing.T) {
	const trial = "../../../testdata/trials/3014-058-2/"
	dir := withEditedDevices(t, trial, func(state *kubelet.DeviceState) {
		isSidecar := func(e kubelet.DeviceEntry) bool { return e.ContainerName == "sidecar" }
		state.PodDeviceEntries = slices.DeleteFunc(state.PodDeviceEntries, isSidecar)
	})
	for _, want := range []string{"fix    kubectl delete pod -n node-8 sidecar-1-", "restart the kubelet only when you have to"} {
		wantVerify(t, dir, exitBad, want, "--pods", trial+"pods.json")
	}
}

func TestDeviceFileFromBeforeThePlugin(t *testing.T) {
	for want, db := range map[lossAnswer]podNeeds{isQuiet: {}, namesPod: {extended: oneGPU}} {
		n := newPodNode(t, db)
		n.kubeletRuns = true
		n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{})
		wantLossAnswer(n, false, want)
		wantLossAnswer(n, true, want)
	}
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

// The file ends before its first entry names a device, so nothing can be salvaged.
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

// withEditedDevices unpacks the node of a recorded trial, and gives it a valid device file with other content.
func withEditedDevices(t *testing.T, trial string, edit func(*kubelet.DeviceState)) (dir string) {
	dir = unpackNode(t, trial+"node.tar.gz")
	file := dir + "/var/lib/kubelet/" + fakenode.DeviceFile
	state, _, err := kubelet.ReadDevices([]byte(contentOf(t, file)))
	if err != nil {
		t.Fatal(err)
	}
	edit(state)
	blob, err := kubelet.Encode(state, "1.37", nil)
	if err != nil {
		t.Fatal(err)
	}
	setContent(t, file, string(blob))
	return dir
}

func advisedCommands(t *testing.T, dir, podsFile string) (commands []string) {
	_, out, _ := runCkpt("verify", "-o", "jsonl", "--root", dir, "--pods", podsFile)
	var said struct{ Answers []advice }
	decodeJSON(t, []byte(out), &said)
	for _, a := range said.Answers[0].Actions {
		if a.Run != "" {
			commands = append(commands, a.Run)
		}
	}
	return commands
}
