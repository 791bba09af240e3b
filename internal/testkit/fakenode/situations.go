package fakenode

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// Situation is a node and a question.
type Situation struct {
	Title string
	Make  func(n *Node)
	Args  string // of ckpt verify; DIR: the node is a copy in that directory
}

// Tree makes the node in a new directory.
func (s Situation) Tree(t *testing.T, ckpt Command) string {
	dir := t.TempDir()
	s.Write(t, ckpt, dir)
	return dir
}

// Write makes the node in dir.
func (s Situation) Write(t *testing.T, ckpt Command, dir string) {
	n := New(t, ckpt)
	s.Make(n)
	n.Write(dir)
}

// CommandLine returns the arguments that ask the situation's question of the node in dir.
func (s Situation) CommandLine(dir string, words ...string) []string {
	if s.Args == "DIR" {
		return append(words, dir)
	}
	return slices.Concat(words, strings.Fields(s.Args), []string{"--root", dir})
}

// FlagValues returns the values that the question gives a flag, such as "--set".
func (s Situation) FlagValues(flag string) (values []string) {
	words := strings.Fields(s.Args)
	for i, word := range words {
		if word == flag {
			values = append(values, words[i+1])
		}
	}
	return values
}

// File returns the base name of the only state file that is asked about; "": all are.
func (s Situation) File() string {
	if path.IsAbs(s.Args) {
		return path.Base(s.Args)
	}
	return ""
}

// IsWholeNode reports whether the question is one that explain and fix take as well.
func (s Situation) IsWholeNode() bool { return s.Args == "" || strings.HasPrefix(s.Args, "--kubelet") }

// EditCPUNumber corrupts the CPU file of a kubelet 1.36 by one digit.
func EditCPUNumber(n *Node) {
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.ReplaceText(CPUFile, "8,10,12", "8,10,13")
}

// AssignCPUsTwice has the file give the CPUs of one pod to another as well.
func AssignCPUsTwice(n *Node) {
	n.EditCPUState(func(st *kubelet.CPUState) {
		st.Entries[CachePod]["app"], st.DefaultCPUSet = st.Entries[UPFPod]["main"], "0-3,9,11,13-15"
	})
}

// GatesOn is a value of featureGates.
func GatesOn(on ...string) map[string]any {
	set := map[string]any{}
	for _, gate := range on {
		set[gate] = true
	}
	return set
}

// WithoutPolicy turns a manager off under its running pods, and deletes or empties its file.
func WithoutPolicy(file string, emptied bool) func(*Node) {
	return func(n *Node) {
		n.StartContainers()
		if file == CPUFile {
			delete(n.Config, "cpuManagerPolicy")
		} else {
			delete(n.Config, "memoryManagerPolicy")
		}
		delete(n.Files, file)
		if emptied {
			n.Files[file] = nil
		}
	}
}

// Situations are what people meet.
var Situations = []Situation{
	{"A healthy node", func(*Node) {}, ""},
	{"A file that a kubelet has made anew, and the containers run", func(n *Node) {
		n.StartContainers()
		n.EditCPUState(func(st *kubelet.CPUState) { st.Entries, st.DefaultCPUSet = nil, "0-15" })
	}, ""},
	{"An old copy of the file put back, and the containers run", func(n *Node) {
		n.StartContainers()
		n.EditCPUState(func(st *kubelet.CPUState) {
			st.Entries[DPDKPod]["worker"], st.DefaultCPUSet = "9,11,13", "0-1,8,10,12,14-15"
		})
	}, ""},
	{"A truncated file, and the containers run", func(n *Node) { n.StartContainers(); n.Files[CPUFile] = n.Files[CPUFile][:170] }, ""},
	{"An empty file, and the containers run", func(n *Node) { n.StartContainers(); n.Files[CPUFile] = nil }, ""},
	{"The same, and nothing is known of one that has ended", func(n *Node) { n.StartContainers(); n.RemoveEndedContainers(); n.Files[CPUFile] = nil }, ""},
	{"A truncated memory file, and the containers run", func(n *Node) { n.StartContainers(); n.Files[MemoryFile] = n.Files[MemoryFile][:2000] }, ""},
	{"Both files deleted, and the containers run", func(n *Node) { n.StartContainers(); delete(n.Files, CPUFile); delete(n.Files, MemoryFile) }, ""},
	{"The same, and one that has ended is forgotten", func(n *Node) {
		n.StartContainers()
		n.RemoveEndedContainers()
		delete(n.Files, CPUFile)
		delete(n.Files, MemoryFile)
	}, ""},
	{"An empty file, and no record of one of a pod's running containers", func(n *Node) {
		n.StartContainers()
		maps.DeleteFunc(n.Others, func(name, text string) bool { return strings.Contains(name+text, "sidecar") })
		n.Files[CPUFile] = nil
	}, ""},
	{"An empty memory file, and all containers share the CPUs", func(n *Node) {
		n.StartContainers()
		for name := range n.Others {
			if strings.HasSuffix(name, "/cpuset.cpus") {
				n.Others[name] = "\n"
			}
		}
		n.Config["cpuManagerPolicy"] = "none"
		n.Files[CPUFile], n.Files[MemoryFile] = n.Recorded("cpu/1.37/created-at-start-none"), nil
	}, ""},
	{"An old copy of the memory file put back, and the containers run", func(n *Node) {
		old := New(n.T, n.ckpt)
		old.Files[MemoryFile] = nil
		old.Fix("--allow-loss")
		n.StartContainers()
		n.Files[MemoryFile] = old.Files[MemoryFile]
	}, ""},
	{"No memory left for an init container that is done", func(n *Node) {
		n.StartContainers()
		n.EditAllocated(func(pods map[string]kubelet.PodResources) {
			asked := pods[UPFPod].ContainerResources["init"]
			asked.Requests["memory"], _ = kubelet.ParseQuantity("60Gi")
			asked.Limits["memory"] = asked.Requests["memory"]
		})
	}, ""},
	{"An empty file, and a container that has not started yet", func(n *Node) {
		n.StartContainers()
		n.EditAllocated(func(pods map[string]kubelet.PodResources) {
			pods[DPDKPod].ContainerResources["late"] = pods[DPDKPod].ContainerResources["worker"]
		})
		n.Files[CPUFile] = nil
	}, ""},
	{"No state files yet", func(n *Node) { n.Files, n.Pods = nil, nil }, ""},
	{"One CPU number edited", EditCPUNumber, ""},
	{"Something is left after the end of the file", func(n *Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.Files[CPUFile] = append(n.Files[CPUFile], `"}`...)
	}, ""},
	{"Three edits in one file", func(n *Node) {
		EditCPUNumber(n)
		n.ReplaceText(CPUFile, "2-3", "2,9")
		n.ReplaceText(CPUFile, `"log":"7"`, `"logs":"11"`)
	}, ""},
	{"A truncated file", func(n *Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.Files[CPUFile] = n.Files[CPUFile][:170]
	}, ""},
	{"A truncated memory file", func(n *Node) { n.Files[MemoryFile] = n.Files[MemoryFile][:2000] }, ""},
	{"An empty file", func(n *Node) { n.UseFilesOf("1.36", "1.29/static-3pods"); n.Files[CPUFile] = nil }, ""},
	{"A memory limit edited", func(n *Node) {
		n.ReplaceText(AllocatedFile, `{\"limits\":{\"cpu\":\"2\",\"memory\":\"2Gi`, `{\"limits\":{\"cpu\":\"2\",\"memory\":\"4Gi`)
	}, ""},
	{"The file of the device manager truncated", func(n *Node) { n.Files[DeviceFile] = n.Files[DeviceFile][:900] }, ""},
	{"The file of the device manager with a wrong checksum", func(n *Node) {
		content, _, _ := bytes.Cut(n.Files[DeviceFile], []byte(`"Checksum"`))
		n.Files[DeviceFile] = []byte(string(content) + `"Checksum":12345}`)
	}, ""},
	{"An empty memory file, after ckpt fix --allow-loss", func(n *Node) { n.Files[MemoryFile] = nil; n.Fix("--allow-loss") }, ""},
	{"A file deleted while pods run", func(n *Node) { delete(n.Files, CPUFile) }, ""},
	{"Both files deleted while pods run", func(n *Node) { delete(n.Files, CPUFile); delete(n.Files, MemoryFile) }, ""},
	{"All state files deleted while pods run", func(n *Node) { n.Files = nil }, ""},
	{"The file of claims deleted while pods run", func(n *Node) { delete(n.Files, "dra_manager_state") }, ""},
	{"A container without its CPUs, in a good file", func(n *Node) {
		n.EditCPUState(func(st *kubelet.CPUState) {
			st.Entries[UPFPod]["logs"] = st.Entries[UPFPod]["log"]
			delete(st.Entries[UPFPod], "log")
		})
	}, ""},
	{"Two pods on the same CPUs", AssignCPUsTwice, ""},
	{"Pods that have ended", func(n *Node) {
		n.EditCPUState(func(st *kubelet.CPUState) { st.Entries, st.DefaultCPUSet = nil, "0-15" })
	}, ""},
	{"A directory in the place of a file", func(n *Node) {
		delete(n.Files, CPUFile)
		n.Files[CPUFile+"/old"] = nil
	}, ""},
	{"A file in the place of another", func(n *Node) { n.Files[CPUFile] = n.Files[MemoryFile] }, ""},
	{"The CPUs cannot be read", func(n *Node) { n.CPUs = [][]int{nil, nil} }, ""},
	{"A file deleted that ckpt fix has changed", func(n *Node) {
		n.Files[CPUFile+".ckpt-backup-20261217T080000Z"] = n.Files[CPUFile]
		delete(n.Files, CPUFile)
	}, ""},
	{"The kubelet killed between two writes of CPUs", func(n *Node) { n.UseKilledKubelet(2, "2f3bd282-68a7-441e-aed7-f0e5ebaf6bc3", "default_churn-4") }, ""},
	{"The kubelet killed between two writes of memory", func(n *Node) { n.UseKilledKubelet(3, "23cc5bce-434a-4981-984b-2386fb64410d", "default_churn-7") }, ""},
	{"The entry of a pod with two containers removed, and the file signed", func(n *Node) { n.RemovePod(CPUFile, CachePod) }, ""},
	{"The same in the memory file", func(n *Node) { n.RemovePod(MemoryFile, UPFPod) }, ""},
	{"CPUs added", func(n *Node) {
		n.CPUs = [][]int{append(CPURange(0, 8), CPURange(16, 20)...), append(CPURange(8, 16), CPURange(20, 24)...)}
	}, ""},
	{"CPUs taken away, one of a pod", func(n *Node) { n.CPUs[1] = CPURange(8, 12) }, ""},
	{"A CPU offline", func(n *Node) { n.Offline[15] = true }, ""},
	{"A CPU of a pod offline", func(n *Node) { n.Offline[12] = true }, ""},
	{"4 KiB less memory after a reboot", func(n *Node) { n.MemoryKiB[1] -= 4 }, ""},
	{"The same, and one file is asked about", func(n *Node) { n.MemoryKiB[1] -= 4 }, "/var/lib/kubelet/memory_manager_state"},
	{"The same, and another file is asked about", func(n *Node) { n.MemoryKiB[1] -= 4 }, "/var/lib/kubelet/cpu_manager_state"},
	{"The static policy turned off while pods have CPUs", func(n *Node) { n.Config["cpuManagerPolicy"] = "none" }, ""},
	{"The same and the file deleted, and the containers run", WithoutPolicy(CPUFile, false), ""},
	{"The same and the file empty, and the containers run", WithoutPolicy(CPUFile, true), ""},
	{"The static policy turned on", func(n *Node) {
		n.MakeIdle()
		n.Config["memoryManagerPolicy"] = "None"
		delete(n.Config, "reservedMemory")
	}, ""},
	{"No CPU reserved for the static policy", func(n *Node) { delete(n.Config, "reservedSystemCPUs") }, ""},
	{"CPUs of a pod reserved", func(n *Node) { n.Config["reservedSystemCPUs"] = "0-3" }, ""},
	{"An entry of reservedMemory deleted", func(n *Node) { n.Config["reservedMemory"] = []any{ReservedMemory(0, "1Gi")} }, ""},
	{"Reserved memory moved to another NUMA node", func(n *Node) { n.Config["reservedMemory"] = []any{ReservedMemory(0, "2Gi")} }, ""},
	{"A policy misspelt", func(n *Node) { n.Config["cpuManagerPolicy"] = "Static" }, ""},
	{"A feature gate turned off while pods use it", func(n *Node) { n.UseFilesOf("1.37", "1.37/static-pod-level+PLRM") }, ""},
	{"Two problems, one fix", func(n *Node) { EditCPUNumber(n); n.MemoryKiB[1] -= 4 }, ""},
	{"Two problems, two fixes", func(n *Node) { EditCPUNumber(n); n.Config["featureGates"] = GatesOn("NodeSwop") }, ""},
	{"An edited CPU number hides that the policy was turned off", func(n *Node) { EditCPUNumber(n); n.Config["cpuManagerPolicy"] = "none" }, ""},
	{"An edited CPU number hides that CPUs of a pod are reserved", func(n *Node) { EditCPUNumber(n); n.Config["reservedSystemCPUs"] = "0-3" }, ""},
	{"An edited CPU number hides that a CPU of a pod is offline", func(n *Node) { EditCPUNumber(n); n.Offline[12] = true }, ""},
	{"An edited CPU number hides that a shared CPU is offline", func(n *Node) { EditCPUNumber(n); n.Offline[15] = true }, ""},
	{"An edited CPU number hides that a CPU of a pod is gone", func(n *Node) { EditCPUNumber(n); n.CPUs[1] = CPURange(8, 12) }, ""},
	{"A policy turned off hides that a CPU of a pod is offline", func(n *Node) { n.Offline[12] = true; n.Config["cpuManagerPolicy"] = "none" }, ""},
	{"A policy misspelt hides that a CPU of a pod is offline", func(n *Node) { n.Offline[12] = true; n.Config["cpuManagerPolicy"] = "Static" }, ""},
	{"A CPU of a pod reserved and offline", func(n *Node) { n.Offline[12] = true; n.Config["reservedSystemCPUs"] = "0-1,12" }, ""},
	{"Three edits hide that the policy was turned off", func(n *Node) {
		EditCPUNumber(n)
		n.ReplaceText(CPUFile, "2-3", "2,9")
		n.Config["cpuManagerPolicy"] = "none"
	}, ""},
	{"An edited CPU number, and the file of the device manager truncated", func(n *Node) {
		EditCPUNumber(n)
		n.Files[DeviceFile] = n.Files[DeviceFile][:900]
	}, ""},
	{"A CPU of a pod offline, and the file of the device manager truncated", func(n *Node) {
		n.Offline[12] = true
		n.Files[DeviceFile] = n.Files[DeviceFile][:900]
	}, ""},
	{"A CPU of a pod gone, and a feature gate misspelt", func(n *Node) {
		n.CPUs[1] = CPURange(8, 12)
		n.Config["featureGates"] = GatesOn("NodeSwop")
	}, ""},
	{"CPUs added, and CPUs of a pod reserved", func(n *Node) {
		n.CPUs = [][]int{append(CPURange(0, 8), 16), append(CPURange(8, 16), 17)}
		n.Config["reservedSystemCPUs"] = "0-3"
	}, ""},
	{"The static policy turned off with 110 pods", func(n *Node) {
		n.UseFilesOf("1.36", "1.29/static-110pods")
		n.Files[MemoryFile] = n.Recorded("memory/1.29/created-at-start-None")
		maps.Copy(n.Config, map[string]any{"cpuManagerPolicy": "none", "reservedSystemCPUs": "", "memoryManagerPolicy": "None", "reservedMemory": nil})
		n.CPUs, n.Pods = [][]int{CPURange(0, 384), CPURange(384, 768)}, nil
		n.Config["maxPods"] = 250 // the other files name three more pods
	}, ""},
	{"A policy turned off by a flag, CPUs of a pod reserved by a drop-in file", func(n *Node) {
		n.LaunchWithFlags("--memory-manager-policy=None", "reservedSystemCPUs: 0-3")
	}, ""},
	{"Strict reservation turned on", func(n *Node) {
		n.Config["cpuManagerPolicyOptions"] = map[string]any{"strict-cpu-reservation": "true"}
	}, ""},
	{"Hugepages taken back that pods have", func(n *Node) { n.Hugepages[0] = 128 }, ""},
	{"Hugepages added", func(n *Node) { n.Hugepages[0] = 2048 }, ""},
	{"What if pods were left less memory than they use?", func(n *Node) {
		n.StartContainers()
		n.UseMemory(100)
		n.TurnOffMemoryManager()
		n.Files[MemoryFile] = n.Recorded("memory/1.37/created-at-start-None")
	}, "--set evictionHard.memory.available=30Gi"},
	{"A reserved cgroup that does not exist", func(n *Node) {
		n.StartContainers()
		n.EnforceKubeReserved("/kube")
	}, ""},
	{"A reserved cgroup without a controller", func(n *Node) {
		n.StartContainers()
		n.EnforceKubeReserved("/kube.slice/kube-daemons.slice")
		n.AddCgroup("/kube.slice/kube-daemons.slice", "cpu", "memory")
	}, ""},
	{"A pod with more user IDs than the kubelet expects", func(n *Node) { n.RecordUserNamespace(CachePod, 131072) }, ""},
	{"A damaged record of a user namespace", func(n *Node) { n.Files[UserNamespaceFile(CachePod)] = make([]byte, 141) }, ""},
	{"A flag that is gone", func(n *Node) { n.LaunchWithFlags("--pod-infra-container-image=pause", "") }, ""},
	{"A configuration that is not YAML", func(n *Node) { n.LaunchWithFlags("", "a: b: c") }, ""},
	{"A kubelet that is not found", func(n *Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.Release = "none"
		n.Config["featureGates"] = GatesOn("SidecarContainers")
	}, ""},
	{"An upgrade", func(n *Node) { n.UseFilesOf("1.36", "1.29/static-3pods") }, "--kubelet 1.37"},
	{"An upgrade to a release without a feature gate", func(n *Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.Config["featureGates"] = GatesOn("SidecarContainers")
	}, "--kubelet 1.37"},
	{"A roll-back that loses pod-level CPUs", func(n *Node) {
		n.UseFilesOf("1.37", "1.37/static-pod-level+PLRM")
		n.Config["featureGates"] = GatesOn("PodLevelResourceManagers", "PodLevelResources")
	}, "--kubelet 1.35"},
	{"A roll-back for which a file must be converted", func(n *Node) {
		n.UseFilesOf("1.37", "1.37/static-pod-level+PLRM")
		n.Config["featureGates"] = GatesOn("PodLevelResourceManagers", "PodLevelResources")
	}, "--kubelet 1.36"},
	{"A roll-back after the policy was turned off", func(n *Node) { n.Config["cpuManagerPolicy"] = "none" }, "--kubelet 1.36"},
	{"A roll-back after a feature gate was turned off", func(n *Node) { n.UseFilesOf("1.37", "1.37/static-pod-level+PLRM") }, "--kubelet 1.36"},
	{"A roll-back to a release that reads the damaged half", func(n *Node) { n.ReplaceText(CPUFile, `:"8,10,12"`, `:"8,10,13"`) }, "--kubelet 1.35"},
	{"What if the policy were none?", func(*Node) {}, "--set cpuManagerPolicy=none"},
	{"What if there were no policy?", func(*Node) {}, "--set cpuManagerPolicy=null"},
	{"What if the policy were static?", func(n *Node) {
		n.MakeIdle()
		n.Config["cpuManagerPolicy"] = "none"
	}, "--set cpuManagerPolicy=static --set memoryManagerPolicy=None --set reservedMemory=null"},
	{"What if a CPU of a pod were reserved?", func(*Node) {}, "--set reservedSystemCPUs=2"},
	{"What if a flag were given?", func(*Node) {}, "--set cpu-manager-policy=none"},
	{"A copy without /sys", func(n *Node) { n.NoSys = true }, "DIR"},
	{"The same with an edited CPU number", func(n *Node) { EditCPUNumber(n); n.NoSys = true }, "DIR"},
}
