// Package fakenode makes the directory tree of a node for tests: state files of real kubelets,
// a configuration, /sys, /proc and running containers. [Situations] are such nodes with a fault.
//
// Tests that use it run three directories below the module's root.
package fakenode

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// Node is a node that a test makes: two sockets of 8 CPUs and 64 GiB each, static
// policies, and three pods that have CPUs, memory, devices and claims to themselves.
type Node struct {
	T       *testing.T
	Name    string
	Release string
	Files   map[string][]byte // of /var/lib/kubelet
	Config  map[string]any
	Pods    map[string]string // UID → namespace_name

	CPUs      [][]int // of each NUMA node, which is a socket
	Offline   map[int]bool
	MemoryKiB []int // KiB of each NUMA node
	Hugepages []int // of 2 MiB and 1 GiB, of each NUMA node
	NoSys     bool
	SMT       bool // two CPUs are a core
	SMTBelow  int  // like SMT, but only for the CPUs below this one, as on a hybrid processor

	Others map[string]string // files elsewhere on the node; a directory ends with a slash

	ckpt Command
}

// The UIDs of the node's pods, and its state files.
const (
	CachePod = "922acc1f-d886-5cc8-b44f-9ca08bae216a"
	DPDKPod  = "39e8f42e-c31c-5523-b94a-280a7aa13c19"
	UPFPod   = "34d71b70-25aa-5fc4-b806-a44c2e0ddc49"

	CPUFile       = "cpu_manager_state"
	MemoryFile    = "memory_manager_state"
	DeviceFile    = "device-plugins/kubelet_internal_checkpoint"
	AllocatedFile = "allocated_pods_state"
	ActuatedFile  = "actuated_pods_state"
)

// Command runs ckpt. It is a parameter, so that the command's own tests can import this package.
type Command func(args ...string) (code int, stdout, stderr string)

// New returns a healthy node of kubelet 1.37.
func New(t *testing.T, ckpt Command) *Node {
	n := &Node{T: t, ckpt: ckpt, Name: "node-07",
		Config: map[string]any{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
			"cpuManagerPolicy": "static", "reservedSystemCPUs": "0-1", "memoryManagerPolicy": "Static",
			"kubeReserved": map[string]any{"memory": "1948Mi"}, "evictionHard": map[string]any{"memory.available": "100Mi"},
			"reservedMemory": []any{ReservedMemory(0, "1Gi"), ReservedMemory(1, "1Gi")}},
		Pods:    map[string]string{CachePod: "prod_cache-0", DPDKPod: "prod_dpdk-7x", UPFPod: "prod_upf-0"},
		CPUs:    [][]int{CPURange(0, 8), CPURange(8, 16)},
		Offline: map[int]bool{}, MemoryKiB: []int{64 << 20, 64 << 20}, Hugepages: []int{1024, 8},
	}
	n.UseFilesOf("1.37", "1.37/static-3pods")
	return n
}

// UseFilesOf gives the node the files that a kubelet of release wrote.
func (n *Node) UseFilesOf(release, cpu string) {
	n.Release = release
	memory, err := os.ReadFile("../../../internal/testkit/fakenode/testdata/memory-" + release + ".json")
	if err != nil {
		n.T.Fatal(err)
	}
	n.Files = map[string][]byte{CPUFile: n.Recorded("cpu/" + cpu), MemoryFile: memory, DeviceFile: n.Recorded("device/1.29/2resources-numa"),
		"dra_manager_state": n.Recorded("dra/1.35/2claims")}
	n.Files[AllocatedFile] = n.AllocatedState()
}

// AllocatedState is the file that says with which CPUs and memory the pods were admitted.
func (n *Node) AllocatedState() []byte {
	n.T.Helper()
	has := func(cpus, memory string) kubelet.Requirements {
		c, errC := kubelet.ParseQuantity(cpus)
		m, errM := kubelet.ParseQuantity(memory)
		if err := errors.Join(errC, errM); err != nil {
			n.T.Fatal(err)
		}
		l := kubelet.ResourceList{"cpu": c, "memory": m}
		return kubelet.Requirements{Limits: l, Requests: l}
	}
	claims := func(r kubelet.Requirements) kubelet.Requirements {
		r.Claims = []kubelet.ResourceClaim{{Name: "gpu"}}
		return r
	}
	pods := map[string]kubelet.PodResources{
		CachePod: {ContainerResources: map[string]kubelet.Requirements{"app": claims(has("2", "2Gi")), "sidecar": has("1", "1Gi")}},
		DPDKPod:  {ContainerResources: map[string]kubelet.Requirements{"worker": claims(has("3", "1Gi"))}},
		UPFPod:   {ContainerResources: map[string]kubelet.Requirements{"init": has("2", "1Gi"), "log": has("1", "1Gi"), "main": claims(has("2", "1Gi"))}},
	}
	cpus := n.CPUState()
	maps.DeleteFunc(pods[UPFPod].ContainerResources, func(name string, _ kubelet.Requirements) bool { return cpus.Entries[UPFPod][name] == "" })
	blob, err := kubelet.Encode(&kubelet.AllocatedState{Pods: pods}, n.Release, nil)
	if err != nil {
		n.T.Fatal(err)
	}
	return blob
}

// Recorded is a file of a real kubelet.
func (n *Node) Recorded(name string) []byte {
	n.T.Helper()
	blob, err := os.ReadFile("../../../testdata/kubelets/" + name + ".json")
	if err != nil {
		n.T.Fatal(err)
	}
	return blob
}

// MakeIdle gives the node the files of a kubelet without pods or policies. Config stays as it is.
func (n *Node) MakeIdle() {
	n.Files = map[string][]byte{CPUFile: n.Recorded("cpu/1.37/created-at-start-none"), MemoryFile: n.Recorded("memory/1.37/created-at-start-None"),
		DeviceFile: n.Recorded("device/1.13/v1-fresh"), "dra_manager_state": n.Recorded("dra/1.31/created-at-start"), AllocatedFile: n.Recorded("allocated/1.32/empty")}
	n.Pods = nil
}

// UseKilledKubelet takes the files of a kubelet that was killed between two writes, and its machine.
func (n *Node) UseKilledKubelet(line int, uid, pod string) {
	n.MakeIdle()
	blob, err := os.ReadFile("../../../testdata/moments/killed.jsonl")
	if err != nil {
		n.T.Fatal(err)
	}
	var recorded struct{ Files map[string]string }
	if err := json.Unmarshal(bytes.Split(blob, []byte("\n"))[line], &recorded); err != nil {
		n.T.Fatal(err)
	}
	for name, text := range recorded.Files {
		n.Files[name] = []byte(text)
	}
	n.Pods = map[string]string{uid: pod}
	maps.Copy(n.Config, map[string]any{"reservedSystemCPUs": "0", "kubeReserved": map[string]any{"memory": "924Mi"}, "reservedMemory": []any{ReservedMemory(0, "1Gi")}})
	n.CPUs, n.MemoryKiB, n.Hugepages = [][]int{{0, 1}}, []int{25275940864 / 1024}, []int{0, 0}
}

// LaunchWithFlags has kubeadm's unit start the kubelet, with flags and a directory of drop-in files.
func (n *Node) LaunchWithFlags(flags, dropIn string) {
	n.Others = map[string]string{
		"usr/lib/systemd/system/kubelet.service": "[Service]\nEnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env\n" +
			"ExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --config-dir=/etc/kubelet.d $KUBELET_KUBEADM_ARGS\n",
		"var/lib/kubelet/kubeadm-flags.env": "KUBELET_KUBEADM_ARGS=\"" + flags + "\"\n",
		"etc/kubelet.d/90-site.conf":        "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n" + dropIn + "\n",
	}
}

// UserNamespaceFile returns the key in Files for the record of a pod's user namespace.
func UserNamespaceFile(pod string) string { return "pods/" + pod + "/userns" }

// RecordUserNamespace writes the kubelet's record for a pod with hostUsers: false and this number of IDs.
func (n *Node) RecordUserNamespace(pod string, length int) {
	mappings := fmt.Sprintf(`[{"hostId":1357774848,"containerId":0,"length":%d}]`, length)
	n.Files[UserNamespaceFile(pod)] = []byte(`{"uidMappings":` + mappings + `,"gidMappings":` + mappings + `}`)
}

// Fix runs ckpt fix, after which the kubelet has to start.
func (n *Node) Fix(args ...string) {
	n.T.Helper()
	dir := n.T.TempDir()
	n.Write(dir)
	code, out, errs := n.ckpt(append([]string{"fix", "--root", dir, "--yes"}, args...)...)
	last := out[strings.LastIndex(out, "\nkubelet ")+1:]
	startsWithLoss := strings.Contains(last, " will start, but ") || strings.Contains(last, " should start, but ")
	if code != 0 && (code != 1 || !startsWithLoss) {
		n.T.Errorf("ckpt fix %s: exit code %d: %s%s", args, code, out, errs)
	}
	for _, name := range []string{CPUFile, MemoryFile, DeviceFile, AllocatedFile, "dra_manager_state", rewrite.Log} {
		blob, err := os.ReadFile(filepath.Join(dir, "var/lib/kubelet", name))
		n.Files[name] = blob
		if err != nil {
			delete(n.Files, name)
		}
	}
}

// CPUState decodes the CPU manager's file.
func (n *Node) CPUState() *kubelet.CPUState {
	return kubelet.Judge(n.Files[CPUFile], kubelet.Options{FileName: CPUFile}).Content.(*kubelet.CPUState)
}

// EditCPUState changes who has which CPUs, as if the kubelet had written it.
func (n *Node) EditCPUState(change func(*kubelet.CPUState)) {
	n.T.Helper()
	st := n.CPUState()
	change(st)
	n.Encode(CPUFile, st)
}

// EditAllocated changes what pods have asked for.
func (n *Node) EditAllocated(change func(map[string]kubelet.PodResources)) {
	st := kubelet.Judge(n.Files[AllocatedFile], kubelet.Options{FileName: AllocatedFile}).Content.(*kubelet.AllocatedState)
	change(st.Pods)
	n.Encode(AllocatedFile, st)
}

// ReplaceText edits a file as a person would, and leaves its checksum as it was.
func (n *Node) ReplaceText(file, old, new string) {
	if !bytes.Contains(n.Files[file], []byte(old)) {
		n.T.Fatalf("%s does not have %s", file, old)
	}
	n.Files[file] = bytes.ReplaceAll(n.Files[file], []byte(old), []byte(new))
}

// RemovePod removes a pod from a file, with checksums that match again.
func (n *Node) RemovePod(file, pod string) {
	n.T.Helper()
	content := kubelet.Judge(n.Files[file], kubelet.Options{FileName: file}).Content
	switch st := content.(type) {
	case *kubelet.CPUState:
		delete(st.Entries, pod)
	case *kubelet.MemoryState:
		delete(st.Entries, pod)
	}
	n.Encode(file, content)
}

// Encode writes content to a file as the node's kubelet would.
func (n *Node) Encode(file string, content any) {
	n.T.Helper()
	blob, err := kubelet.Encode(content, n.Release, nil)
	if err != nil {
		n.T.Fatal(err)
	}
	n.Files[file] = blob
}

// ReservedMemory is an element of the configuration's reservedMemory.
func ReservedMemory(node int, memory string) any {
	return map[string]any{"numaNode": node, "limits": map[string]any{"memory": memory}}
}

// CPURange returns the numbers from from up to, but not including, to.
func CPURange(from, to int) (all []int) {
	for i := from; i < to; i++ {
		all = append(all, i)
	}
	return all
}
