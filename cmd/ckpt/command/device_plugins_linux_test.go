package command

import (
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const gpuSocket = "var/lib/kubelet/device-plugins/gpu.sock"

var waysToLoseDeviceFile = map[string]func(*podNode){
	"missing": func(n *podNode) { delete(n.Files, fakenode.DeviceFile) },
	"empty":   func(n *podNode) { n.Files[fakenode.DeviceFile] = []byte{} },
	"blank":   func(n *podNode) { n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{}) },
}

// newBootedPodNode returns a node whose pods have not started since the boot.
func newBootedPodNode(t *testing.T, db podNeeds) *podNode {
	n := newPodNode(t, db)
	maps.DeleteFunc(n.Others, func(name, _ string) bool {
		return strings.HasPrefix(name, "sys/fs/cgroup/") || strings.HasPrefix(name, "run/")
	})
	afterBoot(n.Node)
	return n
}

func TestDeviceFileLostAtBoot(t *testing.T) {
	for way, lose := range waysToLoseDeviceFile {
		t.Run(way, func(t *testing.T) {
			n := newBootedPodNode(t, podNeeds{extended: oneGPU})
			lose(n)
			flags := n.write(false)
			for command, wantCode := range map[string]int{"verify": exitBad, "fix --boot": exitGood} {
				code, said := runWithInput("", append(strings.Fields(command), flags...)...)
				if code != wantCode || !strings.Contains(said, "may start prod/db without its devices") ||
					!strings.Contains(said, checkAgain) || strings.Contains(said, "can ignore") {
					t.Errorf("%s: exit code %d, want %d, the pod, and when to check again:\n%s", command, code, wantCode, said)
				}
			}

			n = newBootedPodNode(t, podNeeds{})
			lose(n)
			if code, said := runWithInput("", append([]string{"verify"}, n.write(false)...)...); code != exitGood || strings.Contains(said, checkAgain) {
				t.Errorf("without a pod that requests a device: exit code %d, want 0 and no second check:\n%s", code, said)
			}
		})
	}
}

// The pods cannot get their devices while the kubelet is down either.
func TestReturningPodsHoldUpNoRepair(t *testing.T) {
	for way, lose := range waysToLoseDeviceFile {
		for _, consent := range []string{"--boot", "--yes"} {
			n := newBootedPodNode(t, podNeeds{extended: oneGPU})
			lose(n)
			n.Files[fakenode.CPUFile] = []byte{}
			code, said := runWithInput("", append([]string{"fix", consent}, n.write(false)...)...)
			if code != exitGood || !strings.Contains(said, "Done: wrote cpu_manager_state") ||
				!strings.Contains(said, "prod/db") || !strings.Contains(said, checkAgain) {
				t.Errorf("%s: fix %s exits with %d, want a repair, the pod, and when to check again:\n%s", way, consent, code, said)
			}
		}
	}
}

func TestDamagedDeviceFileIsLeftAloneAfterABoot(t *testing.T) {
	bootedNode := func() *podNode { return newBootedPodNode(t, podNeeds{extended: oneGPU}) }
	intact := string(bootedNode().Files[fakenode.DeviceFile])
	before := func(member string) string { return intact[:strings.Index(intact, member)] }
	for _, damaged := range effort.Few(2, []string{
		`{"Data":{"PodDeviceEntries":null,"RegisteredDevices":{"` + gpuResource + `":["gp`,
		before(`"Checksum"`),
		before(`"AllocResp"`),
		before(`"PodUID"`),
		`{"Data":{"PodDeviceEntries":[],"RegisteredDevices":{"` + gpuResource + `":["gpu-0"]}},"Checksum":12345}`,
	}) {
		n := bootedNode()
		n.Files[fakenode.DeviceFile], n.Files[fakenode.CPUFile] = []byte(damaged), []byte{}
		root := n.write(false)[1]
		says(t, "fix --yes --allow-loss --root "+root, exitGood, "Done: wrote cpu_manager_state.")
		if got := contentOf(t, root+deviceFileOfNode); got != damaged {
			t.Errorf("fix has replaced %s with %s", damaged, got)
		}
		wantVerify(t, root, exitBad, "may start prod/db without its devices")
	}
}

func TestChecksumOfDeviceFileWithoutEntriesIsCompletedAfterABoot(t *testing.T) {
	n := newBootedPodNode(t, podNeeds{extended: oneGPU})
	n.forgetDB(fakenode.DeviceFile)
	intact := n.Files[fakenode.DeviceFile]
	n.Files[fakenode.DeviceFile] = intact[:len(intact)-3]
	root := n.write(false)[1]
	says(t, "fix --yes --allow-loss --root "+root, exitGood, "Done: wrote kubelet_internal_checkpoint")
	if got := contentOf(t, root+deviceFileOfNode); got != string(intact) {
		t.Errorf("fix has written %s, want %s", got, intact)
	}
}

func TestRestoredDeviceFileProtectsReturningPods(t *testing.T) {
	n := newBootedPodNode(t, podNeeds{extended: oneGPU})
	intact := string(n.Files[fakenode.DeviceFile])
	flags := n.write(false)
	file := flags[1] + "/var/lib/kubelet/" + fakenode.DeviceFile
	setContent(t, file, intact+"}")
	if err := os.Chtimes(file, time.Now(), time.Now()); err != nil { // later than the boot
		t.Fatal(err)
	}
	if steps := advisedSteps(t, flags...); !slices.ContainsFunc(steps, func(step string) bool { return strings.Contains(step, "ckpt fix") }) {
		t.Errorf("the steps are %q, want ckpt fix", steps)
	}
	_, said := runWithInput("", append([]string{"fix", "--boot"}, flags...)...)
	if contentOf(t, file) != intact {
		t.Errorf("fix --boot has not restored the file:\n%s", said)
	}
}

// A plugin that is shut down in an orderly way removes its socket.
func TestDeviceFileLostAtBootWithoutASignOfAPlugin(t *testing.T) {
	for visibleSocket, wantCode := range map[string]int{"kubelet.sock": exitGood, "": exitUndecided} {
		n := newBootedPodNode(t, podNeeds{extended: oneGPU})
		delete(n.Files, fakenode.DeviceFile)
		delete(n.Others, gpuSocket)
		n.Others["var/lib/kubelet/device-plugins/"+visibleSocket] = ""
		flags := n.write(false)
		wantVerify(t, flags[1], wantCode, "This may affect prod/db")
		wantVerify(t, flags[1], wantCode, checkAgain)
	}
}

func TestWhichSocketsAreDevicePlugins(t *testing.T) {
	const registry = "plugins_registry/"
	answersAs := func(kind string) func(*testing.T, string) {
		return func(t *testing.T, socket string) { serveGRPC(t, socket, protoField(1, []byte(kind))) }
	}
	refuses := func(t *testing.T, socket string) { listenAt(t, socket).Close() }
	for title, c := range effort.FewOf(2, map[string]struct {
		socket      string
		plugin      func(t *testing.T, socket string)
		kubeletRuns bool
		want        int
	}{
		"SR-IOV":                   {registry + "intel.com_sriov.sock", answersAs("DevicePlugin"), true, exitBad},
		"SR-IOV, kubelet down":     {registry + "intel.com_sriov.sock", answersAs("DevicePlugin"), false, exitBad},
		"storage":                  {registry + "disks.sock", answersAs("CSIPlugin"), true, exitGood},
		"crashed plugin":           {"device-plugins/old.sock", refuses, true, exitUndecided},
		"stopped plugin":           {"device-plugins/old.sock", refuses, false, exitBad},
		"crashed, in the registry": {registry + "old.sock", refuses, true, exitUndecided},
		"stopped, in the registry": {registry + "old.sock", refuses, false, exitUndecided},
		"stopped storage driver":   {registry + "ebs.csi.aws.com-reg.sock", refuses, false, exitGood},
	}) {
		for _, way := range []string{"missing", "blank"} {
			t.Run(title+"/"+way, func(t *testing.T) {
				n := newPodNode(t, podNeeds{extended: oneGPU})
				n.kubeletRuns = c.kubeletRuns
				delete(n.Others, gpuSocket)
				n.Others["var/lib/kubelet/device-plugins/"] = ""
				waysToLoseDeviceFile[way](n)
				root := n.write(false)[1]
				if !c.kubeletRuns {
					refuses(t, root+"/var/lib/kubelet/device-plugins/kubelet.sock")
				}
				c.plugin(t, root+"/var/lib/kubelet/"+c.socket)
				archive := t.TempDir() + "/node.tar.gz"
				if code, said := runWithInput("", "collect", "--root", root, archive); code != exitGood {
					t.Fatalf("collect exits with %d:\n%s", code, said)
				}
				for _, input := range []string{"--root=" + root, archive} {
					if code, said := runWithInput("", "verify", input); code != c.want {
						t.Errorf("verify %s: exit code %d, want %d:\n%s", input, code, c.want, said)
					}
				}
			})
		}
	}
}

func TestEndpointOfAStorageDriverInTheRegistry(t *testing.T) {
	const unimplemented, unavailable = "12", "14"
	for status, want := range map[string]int{unimplemented: exitGood, unavailable: exitUndecided} {
		n := newPodNode(t, podNeeds{extended: oneGPU})
		n.kubeletRuns = true
		delete(n.Others, gpuSocket)
		n.Others["var/lib/kubelet/device-plugins/"], n.Others["var/lib/kubelet/plugins_registry/disks.example.com/"] = "", ""
		waysToLoseDeviceFile["blank"](n)
		root := n.write(false)[1]
		serveHTTP2(t, root+"/var/lib/kubelet/plugins_registry/disks.example.com/csi.sock", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Grpc-Status", status)
		})
		saysAlsoOfArchive(t, root, want)
	}
}

// No kubelet removes a socket from the registry, so a drain would not end this doubt.
func TestLeftoverSocketIsNamed(t *testing.T) {
	const socket = "/var/lib/kubelet/plugins_registry/old.sock"
	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = true
	delete(n.Others, gpuSocket)
	waysToLoseDeviceFile["blank"](n)
	root := n.write(false)[1]
	listenAt(t, root+socket).Close()
	says(t, "verify --root "+root, exitUndecided, socket, "delete that socket")
	if err := os.Remove(root + socket); err != nil {
		t.Fatal(err)
	}
	says(t, "verify --root "+root, exitGood)
}

// On these real nodes, the device file lacks a pod that is a few seconds old. Kubelet 1.31 has no allocated_pods_state.
func TestOlderDeviceFileLacksANewPod(t *testing.T) {
	for _, trial := range []string{"1231-056-1", "1231-064-1"} {
		dir := "../../../testdata/trials/" + trial
		says(t, "verify "+dir+"/node.tar.gz", exitUndecided, "devices cannot be checked without --pods")
		says(t, "verify "+dir+"/node.tar.gz --pods "+dir+"/pods.json", exitBad, "/device-1b-")
	}
}
