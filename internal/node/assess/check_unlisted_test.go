package assess

import (
	"io/fs"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func requestGPU(n *fakenode.Node) {
	setAllocation(n, fakenode.DPDKPod, "worker", "example.com/gpu", "1")
}

func TestLostEntriesGetTheirSteps(t *testing.T) {
	const claims, backup = startup.DRAManagerState, fakenode.CPUFile + ".ckpt-backup-20261217T080000Z"
	without := func(file string) func(*fakenode.Node) {
		return func(n *fakenode.Node) { n.StartContainers(); delete(n.Files, file) }
	}
	forgetMemory := func(n *fakenode.Node) {
		n.StartContainers()
		st := decodedFile[kubelet.MemoryState](n, fakenode.MemoryFile)
		st.Entries = nil
		for _, numa := range st.MachineState {
			numa.NumberOfAssignments = 0
			for _, table := range numa.MemoryMap {
				table.Reserved, table.Free = 0, table.Allocatable
			}
		}
		n.Encode(fakenode.MemoryFile, st)
	}
	wantCheckedNodes(t, []checkedNode{
		{title: "a running kubelet writes the file again", tree: without(fakenode.CPUFile), seen: seeKubeletRunning,
			outcome: Bad, says: []string{"nothing is lost yet"}},
		{title: "a backup lists all pods",
			tree:    func(n *fakenode.Node) { n.Files[backup] = n.Files[fakenode.CPUFile]; delete(n.Files, fakenode.CPUFile) },
			outcome: Bad, says: []string{"sudo cp -p ", backup}},
		{title: "entries are missing", tree: forgetMemory, outcome: Bad, omits: []string{"without a repair"}},
		{title: "a pod without its entry no longer fits",
			tree:    func(n *fakenode.Node) { forgetMemory(n); setAllocation(n, fakenode.UPFPod, "main", "memory", "200Gi") },
			outcome: Bad, says: []string{"without a repair, ", "will be rejected"}},
		{title: "forgotten claims, and the kubelet is down",
			tree:    func(n *fakenode.Node) { n.StartContainers(); n.Encode(claims, &kubelet.DRAState{}) },
			outcome: Bad, says: []string{"fix: start the kubelet"}},
		{title: "without a copy, a running kubelet drains", tree: without(claims), seen: seeKubeletRunning,
			outcome: Bad, says: []string{"do this instead", "kubectl drain"}},
		{title: "without a copy, other faults are still repaired",
			tree:    func(n *fakenode.Node) { without(claims)(n); n.MemoryKiB[1] -= 4 },
			outcome: Bad, says: []string{"do this after the others"}, omits: []string{"kubectl drain"}},
		{title: "an accepted loss that the kubelet makes up for",
			tree: func(n *fakenode.Node) { n.UseFilesOf("1.36", "1.29/static-3pods"); n.StartContainers() },
			seen: func(n *node.Snapshot) {
				n.Accepted = map[string][]startup.Holder{startup.ActuatedPods: {{Pod: fakenode.DPDKPod}}}
			},
			outcome: Bad, says: []string{"needs no clean-up"}},
		{title: "pinned memory without its policy", tree: fakenode.WithoutPolicy(fakenode.MemoryFile, false),
			outcome: Bad, says: []string{"ignores the guaranteed memory"}},
		{title: "pinned CPUs are not pinned memory",
			tree: func(n *fakenode.Node) {
				n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.37/created-at-start-None")
				n.StartContainers()
				n.TurnOffMemoryManager()
			},
			outcome: Good},
		{title: "an empty file, and the policy is off", tree: fakenode.WithoutPolicy(fakenode.CPUFile, true),
			outcome: Bad, says: []string{"cpuManagerPolicy: static", "to keep the policy off and accept", "--allow-loss"}},
	})
}

func TestPodsThatReturnWithoutTheDeviceFile(t *testing.T) {
	afterBoot := func(change func(*fakenode.Node)) func(*fakenode.Node) {
		return func(n *fakenode.Node) { endAllContainers(n); requestGPU(n); change(n) }
	}
	deleted := afterBoot(func(n *fakenode.Node) { delete(n.Files, fakenode.DeviceFile) })
	sockets := func(s startup.PluginSockets) func(*node.Snapshot) {
		return func(n *node.Snapshot) { n.PluginSockets = s }
	}
	wantCheckedNodes(t, []checkedNode{
		{title: "the file is intact", tree: afterBoot(func(*fakenode.Node) {}), seen: sockets(startup.SocketsUnknown),
			outcome: Good, omits: []string{"get no devices"}},
		{title: "the file can be restored",
			tree: afterBoot(func(n *fakenode.Node) {
				n.Files[fakenode.DeviceFile] = append(n.Files[fakenode.DeviceFile], `"}`...)
			}),
			outcome: Bad, says: []string{"fix: sudo ckpt fix\n"}, omits: []string{"cannot prevent"}},
		{title: "the node has a plugin", tree: deleted, seen: sockets(startup.SocketsFound),
			outcome: Bad, says: []string{"fix: start the kubelet", "cannot prevent"}},
		{title: "the node has no plugin", tree: deleted, seen: sockets(startup.SocketsNone), outcome: Good},
		{title: "the node may have a plugin", tree: deleted, seen: sockets(startup.SocketsUnknown), outcome: Unknown},
	})
}

func TestMissingEvidenceMakesTheAnswerUnknown(t *testing.T) {
	lostDevices := func(n *fakenode.Node) { n.StartContainers(); requestGPU(n); delete(n.Files, fakenode.DeviceFile) }
	unlistable := func(n *node.Snapshot) { n.Gaps.Add(gap.Pods, "/sys/fs/cgroup", fs.ErrPermission) }
	noPolicies := func(n *fakenode.Node) {
		n.MakeIdle()
		n.Config["cpuManagerPolicy"], n.Config["memoryManagerPolicy"] = "none", "None"
	}
	wantCheckedNodes(t, []checkedNode{
		{title: "the pods have another state directory", tree: (*fakenode.Node).StartContainers,
			seen:    func(n *node.Snapshot) { n.StrayPods = true },
			outcome: Unknown, says: []string{"a directory other than"}},
		{title: "unseen pods cannot be pinned", tree: noPolicies, seen: unlistable, outcome: Good},
		{title: "unseen pods may still be pinned",
			tree: func(n *fakenode.Node) { noPolicies(n); delete(n.Files, fakenode.CPUFile) },
			seen: unlistable, outcome: Unknown},
		{title: "a running kubelet can drain pods that may have devices", tree: lostDevices,
			seen:    func(n *node.Snapshot) { n.Kubelet.Running, n.PluginSockets = true, startup.SocketsSilent },
			outcome: Unknown, says: []string{"drain the node before"}},
		{title: "a copy does not show the plugins", tree: lostDevices,
			seen:    func(n *node.Snapshot) { n.Live, n.PluginSockets = false, startup.SocketsUnknown },
			outcome: Unknown, says: []string{"on the node"}, omits: []string{"if there is a copy"}},
		{title: "devices do not concern the CPU manager", tree: lostDevices, ask: host.Options{Only: kubelet.CPU, Whole: true},
			seen: func(n *node.Snapshot) { n.PluginSockets = startup.SocketsUnknown }, outcome: Good},
		{title: "a list of pods may avoid a loss", tree: loseAllocations, outcome: Bad, says: []string{"--pods"}},
		{title: "a list of pods cannot refute claims that the file shows",
			tree: func(n *fakenode.Node) {
				n.StartContainers()
				n.EditAllocated(func(pods map[string]kubelet.PodResources) {
					for _, pod := range pods {
						for name, resources := range pod.ContainerResources {
							resources.Claims = nil
							pod.ContainerResources[name] = resources
						}
					}
				})
				n.ReplaceText(startup.DRAManagerState, "gpu", "accelerator")
			},
			outcome: Bad, omits: []string{"--pods"}},
		{title: "a list of pods was too large", tree: loseAllocations,
			seen: func(n *node.Snapshot) { n.Specs.NamesOnly = true }, outcome: Bad, omits: []string{"--pods"}},
	})
}

func loseAllocations(n *fakenode.Node) { n.StartContainers(); n.Files[fakenode.AllocatedFile] = nil }
