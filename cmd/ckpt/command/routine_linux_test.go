package command

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/podresources"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const routineWarning = "any restart of the kubelet may reject prod/db, which has no running app container"

func TestStoppedGPUPodIsOnlyAWarning(t *testing.T) {
	for title, c := range effort.FewOf(2, map[string]struct {
		kubeletRuns, list bool
		flags             string
	}{
		"running kubelet": {kubeletRuns: true},
		"stopped kubelet": {},
		"list of pods":    {kubeletRuns: true, list: true},
		"another setting": {kubeletRuns: true, flags: "--set maxPods=120"},
		"upgrade":         {kubeletRuns: true, flags: "--kubelet 1.37"},
	}) {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, podNeeds{extended: oneGPU})
			n.kubeletRuns = c.kubeletRuns
			flags := append(n.write(c.list), strings.Fields(c.flags)...)
			setRunning(t, flags[1], dbUID, false)
			code, out, errs := runCkpt(append([]string{"verify"}, flags...)...)
			if code != exitGood || !strings.Contains(out, routineWarning) {
				t.Errorf("exit code %d, want 0 and a warning:\n%s%s", code, out, errs)
			}
		})
	}
}

func TestStoppedGPUPodHoldsUpNoRepair(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.Files[fakenode.CPUFile] = nil
	flags := n.write(false)
	setRunning(t, flags[1], dbUID, false)
	if _, out, _ := runCkpt(append([]string{"verify"}, flags...)...); strings.Contains(out, "--allow-loss") {
		t.Errorf("verify asks for --allow-loss:\n%s", out)
	}
	if code, out, errs := runCkpt(append([]string{"fix", "--yes"}, flags...)...); code != exitGood || !strings.Contains(out, routineWarning) {
		t.Errorf("fix exits with %d, want 0 and a warning:\n%s%s", code, out, errs)
	}
}

// In the recording, the operator undid the change, and the next start rejected the pod.
func TestAdviceWarnsOfAStoppedGPUPod(t *testing.T) {
	says(t, "verify ../../../testdata/trials/270141-037-2/node.tar.gz", exitBad, "undo the change",
		"any restart of the kubelet may reject node-2/device-crashes-2b, which has no running app container")
}

// Before the advice, the kubelet would reject prod/db for its CPUs. After the advice, that pod has the same risk as prod/web.
func TestOneWarningNamesAllStoppedGPUPodsAfterTheAdvice(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true, extended: oneGPU})
	n.SMT, n.Config["reservedSystemCPUs"] = true, "0-1,4-14"
	n.Config["cpuManagerPolicyOptions"] = map[string]string{"full-pcpus-only": "true"}
	for _, slice := range []string{"kubepods.slice", "kubepods.slice/kubepods-burstable.slice"} {
		n.Others["sys/fs/cgroup/"+slice+"/cgroup.events"] = "populated 0\n"
	}
	states := n.statesWith(map[string]podNeeds{dbUID: n.db, webUID: {extended: oneGPU}})
	devices := states[fakenode.DeviceFile].(*kubelet.DeviceState)
	db, web := devices.PodDeviceEntries[0], devices.PodDeviceEntries[0]
	db.PodUID, web.PodUID, web.DeviceIDs = dbUID, webUID, kubelet.DevicesPerNUMA{0: {"gpu-1"}}
	devices.PodDeviceEntries = []kubelet.DeviceEntry{db, web}
	for file, content := range states {
		n.Encode(file, content)
	}
	root := n.write(false)[1]
	setRunning(t, root, dbUID, false)
	setRunning(t, root, webUID, false)
	_, out, _ := runCkpt("verify", "--root", root)
	if strings.Count(out, "any restart") != 1 || !strings.Contains(out, "may reject prod/db and prod/web, which have no running") {
		t.Errorf("want one warning about both pods:\n%s", out)
	}
}

func TestChangeThatRejectsAStoppedPodKeepsItsAlarm(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.kubeletRuns = true
	flags := n.write(true)
	setRunning(t, flags[1], dbUID, false)
	code, out, errs := runCkpt(append([]string{"verify", "--set", "maxPods=1"}, flags...)...)
	if code != exitBad || strings.Contains(out, routineWarning) {
		t.Errorf("exit code %d, want 1 and no mere warning:\n%s%s", code, out, errs)
	}
}

// withUnstartedTrainer returns a node on which the container app of prod/db runs, and the container with its GPU has not started.
func withUnstartedTrainer(t *testing.T) *podNode {
	n := newPodNode(t, podNeeds{})
	n.kubeletRuns = true
	states := n.statesWith(map[string]podNeeds{dbUID: {extended: oneGPU}, webUID: {}})
	devices := states[fakenode.DeviceFile].(*kubelet.DeviceState)
	devices.PodDeviceEntries[0].ContainerName = "trainer"
	n.Encode(fakenode.DeviceFile, devices)
	withGPU := states[fakenode.AllocatedFile].(*kubelet.AllocatedState).Pods[dbUID].ContainerResources["app"]
	n.EditAllocated(func(pods map[string]kubelet.PodResources) { pods[dbUID].ContainerResources["trainer"] = withGPU })
	return n
}

// serveContainers has the kubelet under root name the app containers of prod/db.
func serveContainers(t *testing.T, root string, names ...string) {
	pod := protoField(1, []byte("db"))
	for _, name := range names {
		pod = append(pod, protoField(3, protoField(1, []byte(name)))...)
	}
	serveGRPC(t, root+"/var/lib/kubelet/"+podresources.Socket, protoField(1, pod))
}

// Only the kubelet, or the pod's spec, tells an init container from an app container.
func TestRunningContainerBesideAnUnstartedOne(t *testing.T) {
	for title, c := range effort.FewOf(1, map[string]struct {
		appContainers []string
		wantCode      int
		want          string
	}{
		"an init container": {[]string{"trainer"}, exitGood, initWarning},
		"an app container":  {[]string{"app", "trainer"}, exitBad, "may stop prod/db"},
		"no answer":         {nil, exitUndecided, "--pods -"},
	}) {
		t.Run(title, func(t *testing.T) {
			root := withUnstartedTrainer(t).write(false)[1]
			if c.appContainers != nil {
				serveContainers(t, root, c.appContainers...)
			}
			archive := filepath.Join(t.TempDir(), "node.tar.gz")
			runCkpt("collect", "--root", root, archive)
			for _, input := range []string{"--root=" + root, archive} {
				if code, out, errs := runCkpt("verify", input); code != c.wantCode || !strings.Contains(out, c.want) {
					t.Errorf("verify %s exits with %d, want %d and %q:\n%s%s", input, code, c.wantCode, c.want, out, errs)
				}
			}
		})
	}
}
