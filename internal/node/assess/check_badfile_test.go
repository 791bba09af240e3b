package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestBadFileIsDescribed(t *testing.T) {
	const claims = startup.DRAManagerState
	wantCheckedNodes(t, []checkedNode{
		{title: "a file of zeros",
			tree:    func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = make([]byte, 300) },
			outcome: Bad, says: []string{"cpu_manager_state contains only zeros"}},
		{title: "two files of zeros",
			tree: func(n *fakenode.Node) {
				n.Files[fakenode.CPUFile], n.Files[fakenode.MemoryFile] = make([]byte, 300), make([]byte, 300)
			},
			outcome: Bad, says: []string{"cpu_manager_state and memory_manager_state contain only zeros"}, once: "only zeros"},
		{title: "claims that cannot be read",
			tree:    func(n *fakenode.Node) { n.StartContainers(); n.Files[claims] = nil },
			outcome: Bad, says: []string{"other pods may have some too"}},
		{title: "claims that can be restored",
			tree:    func(n *fakenode.Node) { n.StartContainers(); n.Files[claims] = append(n.Files[claims], `"}`...) },
			outcome: Bad, says: []string{"fix: sudo ckpt fix\n"}, omits: []string{"other pods may have some too"}},
		{title: "a roll-back to a release that reads the damaged half",
			tree:    func(n *fakenode.Node) { n.ReplaceText(fakenode.CPUFile, `:"8,10,12"`, `:"8,10,13"`) },
			ask:     host.Options{Releases: []string{"1.35"}},
			outcome: Bad, says: []string{"the older one, which this kubelet reads, is damaged"}},
		{title: "pod-level CPUs without their gate",
			tree:    func(n *fakenode.Node) { n.UseFilesOf("1.37", "1.37/static-pod-level+PLRM") },
			outcome: Bad, says: []string{"feature gate PodLevelResourceManagers was turned off"}},
		{title: "pod-level memory without its gate",
			tree: func(n *fakenode.Node) {
				st := decodedFile[kubelet.MemoryState](n, fakenode.MemoryFile)
				st.PodEntries = kubelet.PodsMemory{fakenode.UPFPod: {MemoryBlocks: st.Entries[fakenode.UPFPod]["main"]}}
				blob, err := kubelet.Encode(st, n.Release, map[string]bool{kubelet.GatePodLevelResourceManagers: true})
				if err != nil {
					n.T.Fatal(err)
				}
				n.Files[fakenode.MemoryFile] = blob
			},
			outcome: Bad, says: []string{"feature gate PodLevelResourceManagers was turned off"}},
		{title: "a device of two pods",
			tree: func(n *fakenode.Node) {
				n.StartContainers()
				st := decodedFile[kubelet.DeviceState](n, fakenode.DeviceFile)
				first, second := st.PodDeviceEntries[0], st.PodDeviceEntries[0]
				first.PodUID, first.ContainerName = fakenode.CachePod, "app"
				second.PodUID, second.ContainerName = fakenode.DPDKPod, "worker"
				st.PodDeviceEntries = []kubelet.DeviceEntry{first, second}
				n.Encode(fakenode.DeviceFile, st)
			},
			outcome: Bad, says: []string{"share devices"}},
		{title: "memory that does not add up",
			tree: func(n *fakenode.Node) {
				st := decodedFile[kubelet.MemoryState](n, fakenode.MemoryFile)
				st.Entries[fakenode.UPFPod]["main"][0].Size *= 2
				n.Encode(fakenode.MemoryFile, st)
			},
			outcome: Bad, says: []string{"memory_manager_state contradicts itself"}},
	})
}
