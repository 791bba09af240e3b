package command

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
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// madeNode is a node that a test makes: two sockets of 8 CPUs and 64 GiB each, static
// policies, and three pods that have CPUs, memory, devices and claims to themselves.
type madeNode struct {
	t       *testing.T
	name    string
	release string
	files   map[string][]byte // of /var/lib/kubelet
	config  map[string]any
	pods    map[string]string // UID → namespace_name

	cpus    [][]int // of each NUMA node, which is a socket
	offline map[int]bool
	memory  []int // KiB of each NUMA node
	pages   []int // of 2 MiB and 1 GiB, of each NUMA node
	noSys   bool
	smt     bool // two CPUs are a core

	others map[string]string // files elsewhere on the node
}

const (
	cache = "922acc1f-d886-5cc8-b44f-9ca08bae216a"
	dpdk  = "39e8f42e-c31c-5523-b94a-280a7aa13c19"
	upf   = "34d71b70-25aa-5fc4-b806-a44c2e0ddc49"

	cpuFile       = "cpu_manager_state"
	memoryFile    = "memory_manager_state"
	deviceFile    = "device-plugins/kubelet_internal_checkpoint"
	allocatedFile = "allocated_pods_state"
)

func newMadeNode(t *testing.T) *madeNode {
	n := &madeNode{t: t, name: "node-07",
		config: map[string]any{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
			"cpuManagerPolicy": "static", "reservedSystemCPUs": "0-1", "memoryManagerPolicy": "Static",
			"kubeReserved": map[string]any{"memory": "1948Mi"}, "evictionHard": map[string]any{"memory.available": "100Mi"},
			"reservedMemory": []any{reserve(0, "1Gi"), reserve(1, "1Gi")}},
		pods:    map[string]string{cache: "prod_cache-0", dpdk: "prod_dpdk-7x", upf: "prod_upf-0"},
		cpus:    [][]int{count(0, 8), count(8, 16)},
		offline: map[int]bool{}, memory: []int{64 << 20, 64 << 20}, pages: []int{1024, 8},
	}
	n.written("1.37", "1.37/static-3pods")
	return n
}

// written gives the node the files that a kubelet of release wrote.
func (n *madeNode) written(release, cpu string) {
	n.release = release
	memory, err := os.ReadFile("testdata/nodes/memory-" + release + ".json")
	if err != nil {
		n.t.Fatal(err)
	}
	n.files = map[string][]byte{cpuFile: n.recorded("cpu/" + cpu), memoryFile: memory, deviceFile: n.recorded("device/1.29/2resources-numa"),
		"dra_manager_state": n.recorded("dra/1.35/2claims")}
	n.files[allocatedFile] = n.allocated()
}

// allocated is the file that says with which CPUs and memory the pods were admitted.
func (n *madeNode) allocated() []byte {
	n.t.Helper()
	has := func(cpus, memory string) kubelet.Requirements {
		c, errC := kubelet.ParseQuantity(cpus)
		m, errM := kubelet.ParseQuantity(memory)
		if err := errors.Join(errC, errM); err != nil {
			n.t.Fatal(err)
		}
		l := kubelet.ResourceList{"cpu": c, "memory": m}
		return kubelet.Requirements{Limits: l, Requests: l}
	}
	claims := func(r kubelet.Requirements) kubelet.Requirements {
		r.Claims = []kubelet.ResourceClaim{{Name: "gpu"}}
		return r
	}
	pods := map[string]kubelet.PodResources{
		cache: {ContainerResources: map[string]kubelet.Requirements{"app": claims(has("2", "2Gi")), "sidecar": has("1", "1Gi")}},
		dpdk:  {ContainerResources: map[string]kubelet.Requirements{"worker": claims(has("3", "1Gi"))}},
		upf:   {ContainerResources: map[string]kubelet.Requirements{"init": has("2", "1Gi"), "log": has("1", "1Gi"), "main": claims(has("2", "1Gi"))}},
	}
	cpus := n.cpuState()
	maps.DeleteFunc(pods[upf].ContainerResources, func(name string, _ kubelet.Requirements) bool { return cpus.Entries[upf][name] == "" })
	blob, err := kubelet.Encode(&kubelet.AllocatedState{Pods: pods}, n.release, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	return blob
}

// recorded is a file of a real kubelet.
func (n *madeNode) recorded(name string) []byte {
	n.t.Helper()
	blob, err := os.ReadFile("../../../testdata/kubelets/" + name + ".json")
	if err != nil {
		n.t.Fatal(err)
	}
	return blob
}

// idle makes it a node on which no pod holds anything, and no policy is on.
func (n *madeNode) idle() {
	n.files = map[string][]byte{cpuFile: n.recorded("cpu/1.37/created-at-start-none"), memoryFile: n.recorded("memory/1.37/created-at-start-None"),
		deviceFile: n.recorded("device/1.13/v1-fresh"), "dra_manager_state": n.recorded("dra/1.31/created-at-start"), allocatedFile: n.recorded("allocated/1.32/empty")}
	n.pods = nil
}

// killed takes the files of a kubelet that was killed between two writes, and its machine.
func (n *madeNode) killed(line int, uid, pod string) {
	n.idle()
	blob, err := os.ReadFile("../../../testdata/moments/killed.jsonl")
	if err != nil {
		n.t.Fatal(err)
	}
	var recorded struct{ Files map[string]string }
	if err := json.Unmarshal(bytes.Split(blob, []byte("\n"))[line], &recorded); err != nil {
		n.t.Fatal(err)
	}
	for name, text := range recorded.Files {
		n.files[name] = []byte(text)
	}
	n.pods = map[string]string{uid: pod}
	maps.Copy(n.config, map[string]any{"reservedSystemCPUs": "0", "kubeReserved": map[string]any{"memory": "924Mi"}, "reservedMemory": []any{reserve(0, "1Gi")}})
	n.cpus, n.memory, n.pages = [][]int{{0, 1}}, []int{25275940864 / 1024}, []int{0, 0}
}

// byFlags has kubeadm's unit start the kubelet, with flags and a directory of drop-in files.
func (n *madeNode) byFlags(flags, dropIn string) {
	n.others = map[string]string{
		"usr/lib/systemd/system/kubelet.service": "[Service]\nEnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env\n" +
			"ExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --config-dir=/etc/kubelet.d $KUBELET_KUBEADM_ARGS\n",
		"var/lib/kubelet/kubeadm-flags.env": "KUBELET_KUBEADM_ARGS=\"" + flags + "\"\n",
		"etc/kubelet.d/90-site.conf":        "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n" + dropIn + "\n",
	}
}

// fix runs ckpt fix, after which the kubelet has to start.
func (n *madeNode) fix(args ...string) {
	n.t.Helper()
	dir := n.t.TempDir()
	n.plant(dir)
	code, out, errs := run(0, nil, append([]string{"fix", "--root", dir, "--yes"}, args...)...)
	if last := out[strings.LastIndex(out, "\nkubelet ")+1:]; code != exitGood && !strings.Contains(last, " will start, but ") {
		n.t.Errorf("ckpt fix %s: exit code %d: %s%s", args, code, out, errs)
	}
	for _, name := range []string{cpuFile, memoryFile, deviceFile, allocatedFile, "dra_manager_state", rewrite.Log} {
		blob, err := os.ReadFile(filepath.Join(dir, "var/lib/kubelet", name))
		if n.files[name] = blob; err != nil {
			delete(n.files, name)
		}
	}
}

func (n *madeNode) cpuState() *kubelet.CPUState {
	return kubelet.Judge(n.files[cpuFile], kubelet.Options{FileName: cpuFile}).Content.(*kubelet.CPUState)
}

// assign changes who has which CPUs, as if the kubelet had written it.
func (n *madeNode) assign(change func(*kubelet.CPUState)) {
	n.t.Helper()
	st := n.cpuState()
	change(st)
	n.encode(cpuFile, st)
}

// admit changes what pods have asked for.
func (n *madeNode) admit(change func(map[string]kubelet.PodResources)) {
	st := kubelet.Judge(n.files[allocatedFile], kubelet.Options{FileName: allocatedFile}).Content.(*kubelet.AllocatedState)
	change(st.Pods)
	n.encode(allocatedFile, st)
}

func (n *madeNode) edit(file, old, new string) {
	if !bytes.Contains(n.files[file], []byte(old)) {
		n.t.Fatalf("%s does not have %s", file, old)
	}
	n.files[file] = bytes.ReplaceAll(n.files[file], []byte(old), []byte(new))
}

// without removes a pod from a file, with checksums that match again.
func (n *madeNode) without(file, pod string) {
	n.t.Helper()
	content := kubelet.Judge(n.files[file], kubelet.Options{FileName: file}).Content
	switch st := content.(type) {
	case *kubelet.CPUState:
		delete(st.Entries, pod)
	case *kubelet.MemoryState:
		delete(st.Entries, pod)
	}
	n.encode(file, content)
}

func (n *madeNode) encode(file string, content any) {
	n.t.Helper()
	blob, err := kubelet.Encode(content, n.release, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	n.files[file] = blob
}

func reserve(node int, memory string) any {
	return map[string]any{"numaNode": node, "limits": map[string]any{"memory": memory}}
}

func count(from, to int) (all []int) {
	for i := from; i < to; i++ {
		all = append(all, i)
	}
	return all
}

var longAgo = time.Now().Add(-time.Hour)

// plant writes the node below dir, with /sys and /proc as the kernel has them.
func (n *madeNode) plant(dir string) {
	n.t.Helper()
	const cpuDir, nodeDir = "sys/devices/system/cpu/", "sys/devices/system/node/node"
	files := map[string]string{"etc/hostname": n.name + "\n", "usr/bin/kubelet": "\x00v" + n.release + ".2\x00"}
	if n.config != nil {
		config, err := json.Marshal(n.config)
		if err != nil {
			n.t.Fatal(err)
		}
		files["var/lib/kubelet/config.yaml"] = string(config)
	}
	for name, blob := range n.files {
		files["var/lib/kubelet/"+name] = string(blob)
	}
	for uid, pod := range n.pods {
		files["var/log/pods/"+pod+"_"+uid+"/app/0.log"] = ""
	}
	maps.Copy(files, n.others)
	links := map[string]string{}
	if !n.noSys {
		var online []string
		total, info := 0, ""
		for id, cpus := range n.cpus {
			node := fmt.Sprint(nodeDir, id, "/")
			total += n.memory[id]
			info += fmt.Sprintf("physical id\t: %d\n", id)
			files[node+"meminfo"] = fmt.Sprintf("Node %d MemTotal: %d kB\n", id, n.memory[id])
			files[node+"hugepages/hugepages-2048kB/nr_hugepages"] = fmt.Sprint(n.pages[0])
			files[node+"hugepages/hugepages-1048576kB/nr_hugepages"] = fmt.Sprint(n.pages[1])
			for _, cpu := range cpus {
				if name := fmt.Sprint("cpu", cpu); n.offline[cpu] { // the kernel unlinks it
					files[cpuDir+name+"/online"] = "0\n"
				} else {
					online = append(online, fmt.Sprint(cpu))
					links[node+name] = "../../cpu/" + name
					core := cpu
					if n.smt {
						core /= 2
					}
					files[cpuDir+name+"/topology/core_id"] = fmt.Sprint(core)
					files[cpuDir+name+"/topology/physical_package_id"] = fmt.Sprint(id)
				}
			}
		}
		files[cpuDir+"online"] = strings.Join(online, ",")
		files["proc/meminfo"] = fmt.Sprintf("MemTotal: %d kB\n", total)
		files["proc/cpuinfo"] = info
		files["proc/self/stat"] = "" // a system that runs
	}
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			n.t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			n.t.Fatal(err)
		}
		if err := os.Chtimes(name, longAgo, longAgo); err != nil { // a file of just now is read twice
			n.t.Fatal(err)
		}
	}
	for name, to := range links {
		if err := os.Symlink(to, filepath.Join(dir, name)); err != nil {
			n.t.Fatal(err)
		}
	}
}
