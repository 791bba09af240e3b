//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"
)

// held is what a running container has, by its control group.
type held struct {
	id         string
	cpus, mems string
	transient  bool // it ends by itself
}

// assignment is what the kubelet's files give a container, whether or not it runs.
type assignment struct {
	cpus        string
	memory      string // sizes and NUMA nodes
	memoryBytes int64
	memoryNodes string
	devices     string
}

// view is what runs on a node. Containers are named POD/CONTAINER.
type view struct {
	pods       map[string]pod
	held       map[string]held
	assigned   map[string]assignment
	processes  map[string][]string // of the running containers
	sharedCPUs string              // "" without a CPU policy
	// hasStaleCPUs says that the CPU file still lists a pod that has ended.
	hasStaleCPUs bool
}

// books are the kubelet's files. They are decoded here and not by ckpt, which is on trial.
type books struct {
	cpu struct {
		PolicyName, DefaultCPUSet string
		Entries                   map[string]map[string]string
	}
	memory struct {
		PolicyName string
		Entries    map[string]map[string][]struct {
			NUMAAffinity []int
			Type         string
			Size         int64
		}
	}
	devices struct {
		Data struct {
			PodDeviceEntries []struct {
				PodUID, ContainerName string
				DeviceIDs             map[string][]string
			}
		}
	}
}

// readBooks takes a file that is missing or damaged for one that assigns nothing.
func readBooks(root string) (b books) {
	for file, into := range map[string]any{cpuFile: &b.cpu, memoryFile: &b.memory, deviceFile: &b.devices} {
		if text, err := os.ReadFile(root + file); err == nil {
			json.Unmarshal(text, into)
		}
	}
	return b
}

// withoutPolicy returns the files whose policy assigns nothing.
func (b books) withoutPolicy() (files []string) {
	if b.cpu.PolicyName == "none" {
		files = append(files, cpuFile)
	}
	if b.memory.PolicyName == "None" {
		files = append(files, memoryFile)
	}
	return files
}

func (b books) assignment(uid, container string) assignment {
	a := assignment{cpus: b.cpu.Entries[uid][container]}
	var blocks, devices []string
	for _, block := range b.memory.Entries[uid][container] {
		blocks = append(blocks, fmt.Sprintf("%d of %s on %d", block.Size, block.Type, block.NUMAAffinity))
		a.memoryBytes += block.Size
		a.memoryNodes = fmt.Sprint(block.NUMAAffinity)
	}
	for _, entry := range b.devices.Data.PodDeviceEntries {
		if entry.PodUID != uid || entry.ContainerName != container {
			continue
		}
		for _, ids := range entry.DeviceIDs {
			devices = append(devices, ids...)
		}
	}
	slices.Sort(blocks)
	slices.Sort(devices)
	a.memory, a.devices = strings.Join(blocks, ", "), strings.Join(devices, " ")
	return a
}

func (c *cluster) look(node string) (view, error) {
	pods, err := c.pods(node)
	if err != nil {
		return view{}, err
	}
	// A mirror pod can be late, outdated or missing, but it is all there is while the kubelet is stopped.
	if static, err := c.staticPods(node); err == nil {
		maps.DeleteFunc(pods, func(_ string, p pod) bool { return p.staticUID() != "" })
		maps.Copy(pods, static)
	}
	return c.viewOf(node, pods), nil
}

// viewOf finds out what some pods of a node have.
func (c *cluster) viewOf(node string, pods map[string]pod) view {
	v := view{pods: pods, held: map[string]held{}, assigned: map[string]assignment{}, processes: map[string][]string{}}
	root := c.root(node)
	b := readBooks(root)
	v.sharedCPUs = b.cpu.DefaultCPUSet
	stale := maps.Clone(b.cpu.Entries)
	for name, p := range v.pods {
		if p.live() {
			delete(stale, p.Metadata.UID)
		}
		for _, c := range p.containers() {
			v.assigned[name+"/"+c.Name] = b.assignment(p.Metadata.UID, c.Name)
			if c.State.Running == nil {
				continue
			}
			if h, processes := readGroup(root, p.Metadata.UID, strings.TrimPrefix(c.ContainerID, "containerd://")); processes != nil {
				h.transient = !p.lasts(c.Name)
				v.held[name+"/"+c.Name], v.processes[name+"/"+c.Name] = h, processes
			}
		}
	}
	v.hasStaleCPUs = len(stale) > 0
	return v
}

// settledAs reports whether a pod has been rejected, or runs a container of this name.
func (v view) settledAs(name, container string) bool {
	_, runs := v.held[name+"/"+container]
	return runs || !v.pods[name].live()
}

// readGroup reads the control group of a container. processes is nil if the container does not run.
func readGroup(root, uid, id string) (h held, processes []string) {
	for _, hierarchy := range []string{"/cpuset", ""} {
		for _, class := range []string{"", "burstable", "besteffort"} {
			dir := filepath.Join(root, groups, hierarchy, "kubepods", class, "pod"+uid, id)
			procs, _ := os.ReadFile(dir + "/cgroup.procs")
			if len(procs) == 0 {
				continue
			}
			cpus, _ := os.ReadFile(dir + "/cpuset.cpus")
			mems, _ := os.ReadFile(dir + "/cpuset.mems")
			return held{id: id, cpus: strings.TrimSpace(string(cpus)), mems: strings.TrimSpace(string(mems))}, strings.Fields(string(procs))
		}
	}
	return held{}, nil
}

// cpusOf parses what the kernel or a kubelet wrote.
func cpusOf(list string) cpuset.CPUSet {
	set, _ := cpuset.Parse(list)
	return set
}

func podOf(container string) string {
	name, _, _ := strings.Cut(container, "/")
	return name
}

func (v view) exclusive(container string) bool { return v.assigned[container].cpus != "" }

// owned are the CPUs that running containers have to themselves.
func (v view) owned() cpuset.CPUSet {
	all := cpuset.New()
	for name, h := range v.held {
		if v.exclusive(name) {
			all = all.Union(cpusOf(h.cpus))
		}
	}
	return all
}

// reconciled reports whether all containers run on the CPUs that the kubelet's file says.
func (v view) reconciled() bool {
	for name, h := range v.held {
		want := v.sharedCPUs
		if v.exclusive(name) {
			want = v.assigned[name].cpus
		}
		if want != "" && h.cpus != want {
			return false
		}
	}
	return true
}

// newcomer is a pod that has a CPU to itself, on nodes that have one left.
const newcomer = "new"

func oneCPU(node string) map[string]any {
	return manifest(newcomer, node, map[string]any{"containers": []any{
		map[string]any{"resources": map[string]any{"limits": map[string]any{"cpu": 1, "memory": "16Mi"}}},
	}})
}

// refused says why the new pod has no CPU that was free; "": it has one.
func refused(before, after view) string {
	p := after.pods[newcomer].Status
	has := after.held[newcomer+"/c0"]
	cpus := cpusOf(has.cpus)
	switch {
	case p.Phase != "Running":
		return fmt.Sprintf("a new pod is %s: %s %s", p.Phase, p.Reason, p.Message)
	case !after.exclusive(newcomer+"/c0") || cpus.Size() != 1 || !cpus.Intersection(before.owned()).IsEmpty():
		return fmt.Sprintf("a new pod runs on CPUs %s, which are not its own", has.cpus)
	}
	return ""
}
