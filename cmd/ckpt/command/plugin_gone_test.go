package command

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/checkpoint/kubelet/preflight"
	"github.com/kubeckpt/ckpt/internal/host/manifest"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// In the recordings of this file, a real kubelet has lost the device plugin of the pod "pinned".
const (
	pluginGone        = "plugin-gone-1.34"                 // five minutes ago
	pluginGoneAndIdle = "plugin-gone-container-ended-1.34" // and the container has ended since
	pluginJustStopped = "plugin-just-stopped-1.34"         // 40 seconds ago

	pinnedUID         = "b338233a-d88e-4be9-ac68-6449263b1e2e"
	pluginGoneWarning = "container c0 of node-1/pinned cannot start again until the device plugin for example.com/gpu registers; " +
		"bring the plugin back before you restart"
	pluginGoneHint = "check that the device plugin runs on this node, and read its log"

	deviceFileOfNode = "/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint"
	cpuFileOfNode    = "/var/lib/kubelet/cpu_manager_state"
)

// rewriteFile replaces the content of a file with what change makes of it.
func rewriteFile(t *testing.T, path string, change func(string) string) {
	t.Helper()
	old, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, []byte(change(string(old))), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// justRewritten returns the times of a device file that a plugin's restart made the kubelet write just before the node was collected.
func justRewritten(m manifest.Manifest) node.DeviceFileTimes {
	return node.DeviceFileTimes{Written: m.Facts.Pods.At, Registered: m.Facts.Pods.At}
}

// recordPluginRestart changes an unpacked node, so that its kubelet has just written the device file.
func recordPluginRestart(t *testing.T, dir string) {
	file := dir + "/ckpt-collect.json"
	m, err := manifest.Decode([]byte(contentOf(t, file)))
	if err != nil {
		t.Fatal(err)
	}
	m.Facts.DeviceFile = justRewritten(m)
	text, err := manifest.Encode(m)
	if err != nil {
		t.Fatal(err)
	}
	setContent(t, file, string(text))
}

// withEditedDevices unpacks the node of a recorded trial, and gives it a valid device file with other content.
func withEditedDevices(t *testing.T, trial string, edit func(*kubelet.DeviceState)) (dir string) {
	dir = unpackNode(t, trial+"node.tar.gz")
	editDevices(t, dir+deviceFileOfNode, edit)
	return dir
}

func editDevices(t *testing.T, file string, edit func(*kubelet.DeviceState)) {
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
}

func TestGonePluginIsAWarning(t *testing.T) {
	for _, name := range []string{pluginGone, pluginGoneAndIdle} {
		dir := incident(t, name)
		says(t, "verify "+dir, exitGood, pluginGoneWarning)
		says(t, "verify --strict "+dir, exitBad, pluginGoneWarning)
		says(t, "verify "+dir+deviceFileOfNode, exitGood, pluginGoneWarning)
		says(t, "verify -o prom "+dir, exitGood, `ckpt_assignment_mismatches{code="device-not-registered"} 1`)
		says(t, "verify --strict "+dir+cpuFileOfNode, exitGood)
	}
	says(t, "verify --strict "+incident(t, pluginJustStopped), exitGood)
}

// The text hides repeated warnings, but counts them when it shortens a long list. The library returns them all.
func TestGonePluginIsReportedOnce(t *testing.T) {
	const containersWithDevices = 4
	dir := withEditedDevices(t, "../../../testdata/trials/1229-037-1/", func(state *kubelet.DeviceState) { clear(state.RegisteredDevices) })
	setModTime(t, dir+deviceFileOfNode, fakenode.LongAgo)

	result, err := preflight.Verify(t.Context(), dir, preflight.Options{})
	if err != nil {
		t.Fatal(err)
	}
	ofPlugin := slices.DeleteFunc(result.Warnings, func(w preflight.Warning) bool { return w.Code != finding.PluginGone.Code })
	if len(ofPlugin) != containersWithDevices {
		t.Errorf("want one warning for each of %d containers, got %q", containersWithDevices, ofPlugin)
	}
	_, out, _ := runCkpt("verify", dir)
	if strings.Count(out, "cannot start again") != containersWithDevices || strings.Contains(out, "more with the code") {
		t.Errorf("want one warning for each of %d containers, and no count of further ones:\n%s", containersWithDevices, out)
	}
}

func TestGonePluginOfEndedPodIsNoWarning(t *testing.T) {
	list := t.TempDir() + "/pods.json"
	pod := `{"kind":"Pod","apiVersion":"v1","metadata":{"name":"pinned","namespace":"node-1","uid":"` + pinnedUID + `"},
		"spec":{"nodeName":"node-1","containers":[{"name":"c0"}]},"status":{"phase":"Failed"}}`
	if err := os.WriteFile(list, []byte(`{"kind":"List","apiVersion":"v1","items":[`+pod+`]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	says(t, "verify --strict --pods "+list+" "+incident(t, pluginGoneAndIdle), exitGood)
}

func TestPluginThatIsAwaitedIsNoWarning(t *testing.T) {
	dir := incident(t, pluginGone)
	rewriteFile(t, dir+deviceFileOfNode, strings.NewReplacer(`"RegisteredDevices":{}`, `"RegisteredDevices":{"example.com/gpu":[]}`).Replace)
	says(t, "fix --yes --allow-loss --reseal "+dir+deviceFileOfNode, exitGood)
	says(t, "verify --strict "+dir, exitGood)
}

func TestFixWarnsOfGonePluginAndNeedsNoConsent(t *testing.T) {
	dir := incident(t, pluginGoneAndIdle)
	rewriteFile(t, dir+cpuFileOfNode, func(text string) string { return text[:30] })
	says(t, "verify "+dir, exitBad, pluginGoneWarning)
	says(t, "fix --dry-run "+dir, exitBad, pluginGoneWarning)
	says(t, "fix --yes "+dir, exitGood)
}

func TestGonePluginIsNoRiskOfAnEdit(t *testing.T) {
	dir := incident(t, pluginGone)
	rewriteFile(t, dir+deviceFileOfNode, strings.NewReplacer("gpu-2", "gpu-3").Replace)
	_, out, _ := runCkpt("fix", "--dry-run", "--reseal", dir+deviceFileOfNode)
	for line := range strings.Lines(out) {
		if strings.Contains(line, "impact") && strings.Contains(line, pluginGoneWarning) {
			t.Errorf("the plan blames the edit for the plugin:\n%s", out)
		}
	}
	if !strings.Contains(out, "impact") {
		t.Errorf("want the usual risk of an edited device file:\n%s", out)
	}
}

func TestGonePluginInTSV(t *testing.T) {
	const columns = "\tgood\t\t1.34\t" + pluginGoneWarning + " a running kubelet\t" + pluginGoneHint + "\n"
	for _, name := range []string{pluginGone, pluginGoneAndIdle} {
		dir := incident(t, name)
		says(t, "verify -o tsv "+dir, exitGood, columns)
		says(t, "verify -o tsv "+dir+deviceFileOfNode, exitGood, columns)
		says(t, "verify -o tsv "+dir+cpuFileOfNode, exitGood, "\tgood\t\t1.34\t\t\n")
		says(t, "verify -o tsv --strict "+dir, exitBad, "\tbad\twarns\t1.34\t"+pluginGoneWarning)
		rewriteFile(t, dir+cpuFileOfNode, func(text string) string { return text[:30] })
		says(t, "verify -o tsv "+dir, exitBad, "\tbad\tstops\t1.34\tcpu_manager_state is truncated; "+pluginGoneWarning, "sudo ckpt fix\n")
	}
	says(t, "verify -o tsv "+incident(t, pluginJustStopped), exitGood, "\tgood\t\t1.34\t\t\n")
}

func TestGonePluginIsTheFirstWarning(t *testing.T) {
	dir := incident(t, pluginGoneAndIdle)
	says(t, "verify "+dir, exitGood, "will start.\n  warning  "+pluginGoneWarning, "which has no running app container")
	says(t, "verify "+dir+" "+incident(t, pluginJustStopped), exitGood, "warning: container c0 of node-1/pinned")
}

// The device manager has most of these errors both at admission and when the kubelet creates a container.
func TestErrorsOfTheDeviceManager(t *testing.T) {
	const (
		event     = "lab  5s  Warning  Failed  pod/train  Error: "
		rejection = "lab  5s  Warning  UnexpectedAdmissionError  pod/train  "
		logged    = `E0104 04:30:18.000000     900 pod_workers.go:1324] "Error syncing pod, skipping" ` +
			`err="failed to \"StartContainer\" for \"c0\" with CreateContainerConfigError: \"`
		container = `pod "` + pinnedUID + `" container "c0" resource "example.com/gpu"`
	)
	for _, err := range []string{
		"endpoint not found in cache for a registered resource: example.com/gpu",
		"no devices found allocated in local cache for pod " + pinnedUID + ", container c0, resource example.com/gpu",
		"device plugin PreStartContainer rpc failed with err: endpoint &{{0 0} example.com/gpu <nil>} has been stopped",
		"device plugin GetPreferredAllocation rpc failed with err: rpc error: code = Unavailable desc = error reading from server",
		"endpoint &{{0 0} example.com/gpu <nil>} has been stopped",
		"cannot allocate unregistered device example.com/gpu",
		"no healthy devices present; cannot allocate unhealthy devices example.com/gpu",
		"previously allocated devices are no longer healthy; cannot allocate unhealthy devices example.com/gpu",
		"requested number of devices unavailable for example.com/gpu. Requested: 2, Available: 1",
		"unexpectedly allocated less resources than required. Requested: 2, Got: 1",
		"unknown Device Plugin example.com/gpu",
		"no containers return in allocation response &AllocateResponse{ContainerResponses:[]*ContainerAllocateResponse{},}",
		"device allocation already in progress for " + container,
		"device reservation disappeared for " + container,
		`failed to write checkpoint file "kubelet_internal_checkpoint": no space left on device`,
	} {
		for text, want := range map[string]string{
			event + err: "pod lab/train had to wait: ",
			logged + strings.ReplaceAll(err, `"`, `\\\"`) + `\"" pod="lab/train"`: "pod lab/train had to wait: ",
			rejection + "Update plugin resources failed due to " + err:            "the kubelet did not admit pod lab/train: ",
			`I0104 04:30:18.000000     900 event.go:389] "Event occurred" object="lab/train" type="Warning" reason="Failed" message=` +
				strconv.Quote("Error: "+err): "pod lab/train had to wait: ",
			rejection + "Allocate failed due to " + err + ", which is unexpected": "the kubelet did not admit pod lab/train: ",
		} {
			code, out := runWithInput(text+"\n", "explain", "-")
			if code != exitBad || strings.Count(out, want) != 1 || strings.Count(out, "pod lab/train") != 1 {
				t.Errorf("%s: exit code %d, want 1 and only %q in\n%s", text, code, want, out)
			}
		}
	}
}

func TestEndpointOfAnotherProgramIsNoDevicePlugin(t *testing.T) {
	const line = `Jan 04 04:30:18 node-1 agent[55]: level=warning msg="error: endpoint 1234 has been stopped"`
	if code, out := runWithInput(line+"\n", "explain", "-"); code != exitUndecided {
		t.Errorf("exit code %d, want 3:\n%s", code, out)
	}
}
