package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// leaveStaleCPUs has a pod that is gone keep the CPUs that a waiting container needs.
func leaveStaleCPUs(n *fakenode.Node) {
	n.StartContainers()
	n.Config["topologyManagerPolicy"] = "restricted"
	n.EditAllocated(func(pods map[string]kubelet.PodResources) {
		pods[fakenode.DPDKPod].ContainerResources["late"] = pods[fakenode.DPDKPod].ContainerResources["worker"]
	})
	n.EditCPUState(func(st *kubelet.CPUState) {
		st.Entries["0badc0de-0000-4000-8000-000000000000"], st.DefaultCPUSet = map[string]string{"app": "9,11,13-15"}, "0-1"
	})
}

func TestRejectionGetsTheLeastHarmfulStep(t *testing.T) {
	wantCheckedNodes(t, []checkedNode{
		{title: "stale entries leave no room",
			tree:    func(n *fakenode.Node) { leaveStaleCPUs(n); n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{}) },
			outcome: Bad, says: []string{"fix: sudo ckpt fix\n"}, omits: []string{"best-effort"}},
		{title: "dropping stale entries does not align the devices of another pod", tree: leaveStaleCPUs,
			outcome: Bad, says: []string{"topologyManagerPolicy: best-effort", "fix: sudo ckpt fix\n"}},
		{title: "static pods without their directory",
			tree: func(n *fakenode.Node) {
				n.StartContainers()
				n.Config["staticPodPath"] = "/etc/kubernetes/manifests"
				const uid = "0123456789abcdef0123456789abcdef"
				n.Pods[uid] = "kube-system_etcd-node-07"
				n.Others["var/lib/kubelet/pods/"+uid+"/containers/etcd/1a2b3c4d"] = ""
				n.Others["sys/fs/cgroup/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod"+uid+".slice/cgroup.events"] = "populated 1\n"
			},
			seen:    func(n *node.Snapshot) { n.Specs.ManifestDir = inventory.DirMissing },
			outcome: Bad, says: []string{"staticPodPath /etc/kubernetes/manifests does not exist"}},
	})
}

func TestPodLevelResourcesNeedTheirGate(t *testing.T) {
	// Before 1.36, only its cgroup shows that a pod is Guaranteed by its pod-level resources.
	podLevel := func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.StartContainers()
		n.Config["featureGates"] = map[string]any{"PodLevelResources": false}
		n.Release = "1.34"
		n.Files[fakenode.AllocatedFile] = n.AllocatedState()
		n.Files[fakenode.ActuatedFile] = n.AllocatedState()
		n.EditAllocated(func(pods map[string]kubelet.PodResources) {
			pods[fakenode.DPDKPod].ContainerResources["worker"] = kubelet.Requirements{}
		})
	}
	wantCheckedNodes(t, []checkedNode{
		{title: "the gate is off", tree: podLevel, outcome: Bad,
			says: []string{"ignores the pod-level resources of prod/dpdk-7x", "set PodLevelResources: true"}, omits: []string{"kubectl delete"}},
		{title: "the gate does not concern the CPU manager", tree: podLevel, ask: host.Options{Only: kubelet.CPU, Whole: true}, outcome: Good},
	})
}

func TestResizeCrashNeedsAnUnprovenStart(t *testing.T) {
	unlisted := func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.Config["cgroupsPerQOS"], n.Config["enforceNodeAllocatable"] = false, []string{"none"}
		n.Files[fakenode.ActuatedFile] = n.AllocatedState()
		n.EditAllocated(func(pods map[string]kubelet.PodResources) { delete(pods, fakenode.DPDKPod) })
		n.Files[fakenode.ActuatedFile], n.Files[fakenode.AllocatedFile] = n.Files[fakenode.AllocatedFile], n.Files[fakenode.ActuatedFile]
	}
	wantCheckedNodes(t, []checkedNode{
		{title: "the kubelet is down", tree: unlisted, outcome: Unknown, says: []string{"this kubelet crashes"}},
		{title: "the kubelet has survived its start", tree: unlisted, outcome: Good,
			seen: func(n *node.Snapshot) { n.Kubelet.Running, n.Kubelet.StartedAsConfigured = true, true }},
		{title: "a resize does not concern the CPU manager", tree: unlisted, ask: host.Options{Only: kubelet.CPU, Whole: true}, outcome: Good},
	})
}

func TestRestartDuringAnInitContainerIsOnlyWarnedOf(t *testing.T) {
	wantCheckedNodes(t, []checkedNode{
		{title: "all app containers run", tree: (*fakenode.Node).StartContainers, seen: seeKubeletRunning, outcome: Good,
			omits: []string{"any restart"}},
		{title: "the container with a device waits for an init container", seen: seeKubeletRunning, ask: listingRunningInit(),
			tree: func(n *fakenode.Node) {
				n.StartContainers()
				st := decodedFile[kubelet.DeviceState](n, fakenode.DeviceFile)
				entry := st.PodDeviceEntries[0]
				entry.PodUID, entry.ContainerName, entry.ResourceName = fakenode.DPDKPod, "main", "nvidia.com/gpu"
				entry.DeviceIDs = kubelet.DevicesPerNUMA{0: st.RegisteredDevices[entry.ResourceName][:1]}
				st.PodDeviceEntries = []kubelet.DeviceEntry{entry}
				n.Encode(fakenode.DeviceFile, st)
			},
			outcome: Good, says: []string{"any restart of the kubelet may reject prod/dpdk-7x", "before you restart the kubelet, wait"}},
	})
}
