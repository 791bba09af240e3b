package command

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// On this real node, a pod runs a small init container. The static CPU policy rejected the pod for its app container.
func TestCgroupShowsAContainerThatHasNotStarted(t *testing.T) {
	const trial = "../../../testdata/trials/270151-048-1"
	root := unpackNode(t, trial+"/fix.tar.gz")
	says(t, "fix --yes --root "+root, exitBad, "Nothing was changed", "node-8/slow-init-1b may be stopped or rejected")

	// Without the CPU file, the kubelet starts and rejects the pod too.
	o := trialOperator(t, trial, false)
	delete(o.Files, fakenode.CPUFile)
	o.inTree(false, func(dir string) {
		says(t, "verify --root "+dir, exitUndecided, "node-8/slow-init-1b", "containers that have not started yet")
	})
}

// On this real node, older copies of the CPU file and of allocated_pods_state were put back a second before the check.
func TestOlderFilesUnderARunningKubelet(t *testing.T) {
	const trial = "../../../testdata/trials/1232-096-3"
	const pod = "node-8/slow-init-3d-7d44b858b9-n5nkf"
	says(t, "verify "+trial+"/node.tar.gz", exitUndecided, pod, "--pods -")
	says(t, "verify "+trial+"/node.tar.gz --pods "+trial+"/pods.json", exitBad, pod+" have exclusive CPUs that cpu_manager_state does not list")
}

// pinOnlyCPUs turns the memory manager off, so that prod/db has exclusive CPUs but no guaranteed memory.
func (n *podNode) pinOnlyCPUs() {
	delete(n.Config, "memoryManagerPolicy")
	delete(n.Config, "reservedMemory")
	delete(n.Files, fakenode.MemoryFile)
	id, _ := runtimeIDs(dbUID)
	n.Others["run/"+crioRecords+id+"/userdata/config.json"] = n.RuntimeRecord(dbUID, "app", "2-3", nil)
}

// Up to kubelet 1.32, and without a static memory policy, no other file names a pod that the CPU file lacks.
func TestOlderCPUFileThatNoOtherFileContradicts(t *testing.T) {
	const lacksPod = "prod/db has exclusive CPUs that cpu_manager_state does not list"
	n := newPodNode(t, podNeeds{pinned: true})
	n.useRelease132()
	n.kubeletRuns = true
	n.pinOnlyCPUs()
	says(t, "verify "+strings.Join(n.write(true), " "), exitGood)

	n.forgetDB(fakenode.CPUFile)
	for _, withPods := range []bool{false, true} {
		flags := n.write(withPods)
		node := strings.Join(flags, " ")
		says(t, "verify "+node, exitBad, lacksPod, "ckpt fix")
		if _, plan, _ := runCkpt(append([]string{"fix", "--dry-run"}, flags...)...); !strings.Contains(plan, "rebuild") {
			t.Errorf("want a rebuild of the file:\n%s", plan)
		}

		setModTime(t, flags[1]+"/var/lib/kubelet/"+fakenode.CPUFile, time.Now().Add(time.Hour))
		saysNot(t, "verify "+node, lacksPod) // the pod may just have been deleted by force
	}
}

// From kubelet 1.33 on, allocated_pods_state shows that the kubelet has dropped a pod, however long its containers run on.
func TestPodThatRunsOnAfterItsDeletionByForce(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.kubeletRuns = true
	n.pinOnlyCPUs()
	n.removeDevicePlugin()
	for _, file := range []string{fakenode.CPUFile, fakenode.AllocatedFile, fakenode.ActuatedFile} {
		n.forgetDB(file)
	}
	node := strings.Join(n.write(false), " ")
	says(t, "verify "+node, exitGood)
	saysNot(t, "fix --dry-run "+node, "rebuild")
}

// On this real node, the kubelet lost its device file, and then recorded another device for a pod that waited for a resize.
func TestPodThatWaitsForAResizeIsRecreatedWithTheUnlistedPods(t *testing.T) {
	const trial = "../../../testdata/trials/210102-017-2"
	saysInOrder(t, "verify "+trial+"/node.tar.gz --pods "+trial+"/pods.json", "kubectl cordon", "delete node-1/deferred-2c", "kubectl uncordon")
	saysInOrder(t, "verify "+trial+"/node.tar.gz", "kubectl cordon", "ckpt verify --pods -", "kubectl uncordon", "waits for a resize")
}

func TestOlderKubeletAdmitsAPodAtItsRecordedSize(t *testing.T) {
	for _, release := range []string{"1.31", "1.32"} {
		for _, c := range []struct {
			title, recorded, desired string
			gateOn                   bool
			want                     int
		}{
			{"waits to grow", "100m", "20", true, exitGood},
			{"waits to shrink", "20", "100m", true, exitBad},
			{"the kubelet ignores the file", "20", "100m", false, exitGood},
		} {
			t.Run(release+" "+c.title, func(t *testing.T) {
				n := newPodNode(t, podNeeds{})
				n.Release = release
				n.Config["featureGates"] = map[string]bool{"InPlacePodVerticalScaling": c.gateOn}
				states := n.statesWith(n.pods())
				n.Files = map[string][]byte{}
				for _, file := range []string{fakenode.CPUFile, fakenode.MemoryFile, fakenode.DeviceFile} {
					n.Encode(file, states[file])
				}
				var recorded kubelet.Requirements
				if err := json.Unmarshal([]byte(`{"requests": {"cpu": "`+c.recorded+`"}}`), &recorded); err != nil {
					t.Fatal(err)
				}
				state := &kubelet.AllocatedState{Containers: map[string]map[string]kubelet.Requirements{dbUID: {"app": recorded}}}
				if release == "1.31" {
					state = &kubelet.AllocatedState{Lists: map[string]map[string]kubelet.ResourceList{dbUID: {"app": recorded.Requests}}}
				}
				n.Encode("pod_status_manager_state", state)
				flags := n.write(true)
				list := flags[len(flags)-1] // prod/db comes first, and its spec comes before its status
				setContent(t, list, strings.Replace(string(readAll(t, openFile(t, list))), `"100m"`, `"`+c.desired+`"`, 1))
				says(t, "verify "+strings.Join(flags, " "), c.want)
			})
		}
	}
}

func TestPluginsInASubdirectoryOfTheRegistry(t *testing.T) {
	const socket = "/var/lib/kubelet/plugins_registry/vendor/v1/a.sock"

	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = true
	delete(n.Others, gpuSocket)
	n.Others["var/lib/kubelet/device-plugins/"] = ""
	delete(n.Files, fakenode.DeviceFile)
	n.Others["var/lib/kubelet/plugins_registry/vendor/v1/"] = ""
	root := n.write(false)[1]
	serveGRPC(t, root+socket, protoField(1, []byte("DevicePlugin")))
	says(t, "verify --root "+root, exitBad, "kubelet_internal_checkpoint is missing")

	n = newPodNode(t, podNeeds{claim: true})
	n.Others["var/lib/kubelet/plugins_registry/vendor/v1/"] = ""
	root = n.write(false)[1]
	listenAsKubelet(t, root+"/var/lib/kubelet")
	says(t, "verify --strict --root "+root, exitBad, "accel.example.com")
	serveGRPC(t, root+socket, append(protoField(1, []byte("DRAPlugin")), protoField(2, []byte("accel.example.com"))...))
	says(t, "verify --strict --root "+root, exitGood)
}
