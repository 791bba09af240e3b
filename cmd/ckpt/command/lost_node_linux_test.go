package command

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	claimFile = "dra_manager_state"
	dbUID     = "d0000000-0000-4000-8000-000000000001"
	webUID    = "e0000000-0000-4000-8000-000000000002"
)

// podNeeds says what a pod of a podNode has. The zero value is a running Burstable pod that needs no state file.
type podNeeds struct {
	pinned           bool              // CPUs 2-3, and 1 GiB on NUMA node 0
	extended         map[string]string // the requests for extended resources
	claim            bool              // a claim that the container names
	extendedClaim    bool              // a claim that provides the extended resources
	resizePending    bool
	restartsOnResize bool

	role                   string // "init" or "sidecar"; "": an app container
	phase                  string // "Pending" or "Succeeded" if the container does not run
	terminating, justBegun bool
}

func (p podNeeds) requests() map[string]string {
	requests := map[string]string{"cpu": "100m"}
	if p.pinned {
		requests = map[string]string{"cpu": "2", "memory": "1Gi"}
	}
	maps.Copy(requests, p.extended)
	return requests
}

// resources returns the container's resources as in a pod's spec.
func (p podNeeds) resources() map[string]any {
	resources := map[string]any{"requests": p.requests(), "limits": p.extended}
	if p.pinned {
		resources["limits"] = p.requests()
	}
	if p.claim {
		resources["claims"] = []any{map[string]any{"name": "accel"}}
	}
	return resources
}

// A podNode has static policies, a plugin for GPUs, and two pods with one container each. prod/db has what a test gives
// it, and prod/web needs no state file.
type podNode struct {
	*fakenode.Node
	db          podNeeds
	kubeletRuns bool
}

func newPodNode(t *testing.T, db podNeeds) *podNode {
	n := &podNode{Node: newFakeNode(t), db: db}
	n.Release, n.Hugepages = "1.36", []int{0, 0} // from 1.37 on, no pod depends on actuated_pods_state
	n.Pods = map[string]string{dbUID: "prod_db", webUID: "prod_web"}
	n.Others = map[string]string{
		"sys/fs/cgroup/cgroup.controllers": "cpuset cpu memory", "sys/fs/cgroup/kubepods.slice/cgroup.events": "populated 1\n",
		"var/lib/kubelet/device-plugins/gpu.sock": "", "var/lib/kubelet/plugins/": "", "var/lib/kubelet/plugins_registry/": "",
	}
	for file, content := range n.statesWith(n.pods()) {
		n.Encode(file, content)
	}
	for uid, pod := range n.pods() {
		n.addCgroups(uid, pod)
	}
	return n
}

func (n *podNode) pods() map[string]podNeeds { return map[string]podNeeds{dbUID: n.db, webUID: {}} }

// forgetDB gives a file the content that it had before prod/db started.
func (n *podNode) forgetDB(file string) {
	n.Encode(file, n.statesWith(map[string]podNeeds{webUID: {}})[file])
}

// addRestartsOfDB adds the files that show how often the container of prod/db has been restarted.
func (n *podNode) addRestartsOfDB(restarts int) {
	n.Others["var/lib/kubelet/pods/"+dbUID+"/containers/app/5e6f7a8b"] = ""
	n.Others[fmt.Sprint("var/log/pods/prod_db_", dbUID, "/app/", restarts, ".log")] = ""
}

var pinnedMemory = []kubelet.Block{{NUMAAffinity: []int{0}, Type: "memory", Size: 1 << 30}}

// statesWith returns the content of all state files of a kubelet that has admitted these pods.
func (n *podNode) statesWith(pods map[string]podNeeds) map[string]any {
	cpus := &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-15"}
	memory := idleMemory()
	devices := &kubelet.DeviceState{RegisteredDevices: map[string][]string{gpuResource: {"gpu-0", "gpu-1"}}}
	claims := &kubelet.DRAState{}
	allocated := &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{}}
	for uid, pod := range pods {
		var resources kubelet.Requirements
		if err := json.Unmarshal([]byte(toJSON(pod.resources())), &resources); err != nil {
			n.T.Fatal(err)
		}
		allocated.Pods[uid] = kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{"app": resources}}
		if pod.pinned {
			cpus.DefaultCPUSet, cpus.Entries = "0-1,4-15", map[string]map[string]string{uid: {"app": "2-3"}}
			memory.Entries = map[string]map[string][]kubelet.Block{uid: {"app": pinnedMemory}}
			memory.MachineState[0].NumberOfAssignments++
			table := memory.MachineState[0].MemoryMap["memory"]
			table.Reserved, table.Free = 1<<30, table.Free-1<<30
		}
		if pod.extended[gpuResource] == "1" && !pod.extendedClaim {
			devices.PodDeviceEntries = []kubelet.DeviceEntry{{PodUID: uid, ContainerName: "app", ResourceName: gpuResource,
				DeviceIDs: kubelet.DevicesPerNUMA{0: {"gpu-0"}}, AllocResp: protoField(1, protoField(1, []byte("GPUS")))}}
		}
		if pod.claim || pod.extendedClaim {
			claims.ClaimInfoStateList = []kubelet.Claim{claimOf(uid, pod)}
		}
	}
	return map[string]any{fakenode.CPUFile: cpus, fakenode.MemoryFile: memory, fakenode.DeviceFile: devices, claimFile: claims,
		fakenode.AllocatedFile: allocated, fakenode.ActuatedFile: allocated}
}

func idleMemory() *kubelet.MemoryState {
	state := &kubelet.MemoryState{PolicyName: "Static", MachineState: kubelet.NUMANodes{}}
	for id := range 2 {
		ordinary := &kubelet.MemoryTable{TotalMemSize: 64 << 30, SystemReserved: 1 << 30, Allocatable: 63 << 30, Free: 63 << 30}
		state.MachineState[id] = &kubelet.NUMANode{Cells: []int{id},
			MemoryMap: map[kubelet.ResourceName]*kubelet.MemoryTable{"memory": ordinary, "hugepages-2Mi": {}, "hugepages-1Gi": {}}}
	}
	return state
}

func claimOf(uid string, pod podNeeds) kubelet.Claim {
	device := kubelet.ClaimDevice{PoolName: "node-07", DeviceName: "accel-0", RequestNames: []string{"accel"}}
	if pod.extendedClaim {
		device.RequestNames = []string{"container-0-request-0"}
	}
	return kubelet.Claim{ClaimUID: "c1", Namespace: "prod", ClaimName: "accel", PodUIDs: kubelet.NameSet{uid: {}},
		DriverState: map[string]kubelet.DriverState{"accel.example.com": {Devices: []kubelet.ClaimDevice{device}}}}
}

// addCgroups adds what systemd and CRI-O show of a pod.
func (n *podNode) addCgroups(uid string, pod podNeeds) {
	n.Others["var/lib/kubelet/pods/"+uid+"/"] = ""
	if pod.claim || pod.extendedClaim {
		n.Others["var/lib/kubelet/plugins/accel.example.com/"] = ""
	}
	if pod.phase != "" {
		return
	}
	parent, cpus, memory := "kubepods-burstable.slice/kubepods-burstable", "0-1,4-15", []kubelet.Block(nil)
	if pod.pinned {
		parent, cpus, memory = "kubepods", "2-3", pinnedMemory
	}
	id := fmt.Sprintf("%x", sha256.Sum256([]byte(uid)))
	slice := "sys/fs/cgroup/kubepods.slice/" + parent + "-pod" + strings.ReplaceAll(uid, "-", "_") + ".slice"
	scope := slice + "/crio-" + id + ".scope"
	n.Others[slice+"/cgroup.events"], n.Others[scope+"/cgroup.events"] = "populated 1\n", "populated 1\n"
	n.Others[scope+"/cpuset.cpus"] = cpus + "\n"
	n.Others["var/lib/kubelet/pods/"+uid+"/containers/app/1a2b3c4d"] = ""
	record := n.RuntimeRecord(uid, "app", cpus, memory)
	record = strings.Replace(record, `"shares":14336`, `"shares":102`, 1) // a container in the shared pool requests 100m
	if pod.justBegun {                                                    // the date is in the future, so that the container is new however long the test takes
		record = withCreationTime(record, time.Now().Add(time.Hour))
	}
	n.Others["run/containers/storage/overlay-containers/"+id+"/userdata/config.json"] = record
}

func withCreationTime(record string, created time.Time) string {
	return strings.Replace(record, `"annotations":{`, `"annotations":{"io.kubernetes.cri-o.Created":"`+created.Format(time.RFC3339)+`",`, 1)
}

// podObject returns a pod as the API server has it.
func (n *podNode) podObject(uid string, pod podNeeds) map[string]any {
	container := map[string]any{"name": "app", "resources": pod.resources()}
	state := map[string]string{"": "running", "Pending": "waiting", "Succeeded": "terminated"}[pod.phase]
	containerStatus := map[string]any{"name": "app", "state": map[string]any{state: struct{}{}}, "allocatedResources": pod.requests()}
	metadata := map[string]any{"namespace": "prod", "name": strings.TrimPrefix(n.Pods[uid], "prod_"), "uid": uid}
	spec := map[string]any{"nodeName": n.Name, "containers": []any{container}}
	status := map[string]any{"phase": cmp.Or(pod.phase, "Running"), "containerStatuses": []any{containerStatus}}
	if pod.role != "" {
		spec["initContainers"], spec["containers"] = spec["containers"], []any{map[string]any{"name": "main"}}
		status["initContainerStatuses"], status["containerStatuses"] = status["containerStatuses"], nil
	}
	if pod.role == "sidecar" {
		container["restartPolicy"] = "Always"
	}
	if pod.resizePending {
		container["resources"] = map[string]any{"requests": map[string]string{"cpu": "3"}}
	}
	if pod.restartsOnResize {
		container["resizePolicy"] = []any{map[string]string{"resourceName": "cpu", "restartPolicy": "RestartContainer"}}
	}
	if pod.claim {
		spec["resourceClaims"] = []any{map[string]string{"name": "accel", "resourceClaimName": "accel"}}
	}
	if pod.extendedClaim {
		mapping := map[string]string{"containerName": "app", "resourceName": gpuResource}
		status["extendedResourceClaimStatus"] = map[string]any{"requestMappings": []any{mapping}}
	}
	if pod.terminating {
		metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z"
	}
	return map[string]any{"kind": "Pod", "metadata": metadata, "spec": spec, "status": status}
}

// write writes the node, and returns the flags with which ckpt reads it.
func (n *podNode) write(withPods bool) (flags []string) {
	root := socketDir(n.T)
	n.Write(root)
	if n.kubeletRuns {
		listenAsKubelet(n.T, root+"/var/lib/kubelet")
		if n.db.claim || n.db.extendedClaim {
			listenAt(n.T, root+"/var/lib/kubelet/plugins/accel.example.com/dra.sock")
		}
	}
	if !withPods {
		return []string{"--root", root}
	}
	items := []any{n.podObject(dbUID, n.db), n.podObject(webUID, podNeeds{})}
	list := filepath.Join(n.T.TempDir(), "pods.json")
	if err := os.WriteFile(list, []byte(toJSON(map[string]any{"kind": "List", "items": items})), 0o600); err != nil {
		n.T.Fatal(err)
	}
	return []string{"--root", root, "--pods", list}
}
