//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"
)

// held is what a running container has.
type held struct {
	id         string
	cpus, mems string
	exclusive  bool
	memory     string // which the kubelet guarantees
}

// view is what runs on a node.
type view struct {
	pods map[string]pod
	// held is of the containers that run and do not end by themselves, by the names of
	// their pod and their own.
	held map[string]held
}

func (c *cluster) look(node string) (v view, err error) {
	v.held = map[string]held{}
	if v.pods, err = c.pods(node); err != nil {
		return v, err
	}
	root := c.root(node)
	var cpus struct{ Entries map[string]map[string]string }
	var memory struct {
		Entries map[string]map[string][]struct {
			NUMAAffinity []int
			Type         string
			Size         int64
		}
	}
	for file, into := range map[string]any{cpuFile: &cpus, memoryFile: &memory} {
		if text, err := os.ReadFile(root + file); err == nil {
			json.Unmarshal(text, into)
		}
	}
	for name, p := range v.pods {
		for _, c := range p.containers() {
			if c.State.Running == nil || !p.lasts(c.Name) {
				continue
			}
			id := strings.TrimPrefix(c.ContainerID, "containerd://")
			h := held{id: id}
			for _, pattern := range []string{"/cpuset/kubepods/", "/cpuset/kubepods/*/", "/kubepods/", "/kubepods/*/"} {
				found, _ := filepath.Glob(root + groups + pattern + "pod" + p.Metadata.UID + "/" + id)
				if found == nil {
					continue
				}
				procs, _ := os.ReadFile(found[0] + "/cgroup.procs")
				if len(procs) == 0 {
					continue
				}
				cpus, _ := os.ReadFile(found[0] + "/cpuset.cpus")
				mems, _ := os.ReadFile(found[0] + "/cpuset.mems")
				h.cpus, h.mems = strings.TrimSpace(string(cpus)), strings.TrimSpace(string(mems))
			}
			_, h.exclusive = cpus.Entries[p.Metadata.UID][c.Name]
			var blocks []string
			for _, b := range memory.Entries[p.Metadata.UID][c.Name] {
				blocks = append(blocks, fmt.Sprintf("%d of %s on %d", b.Size, b.Type, b.NUMAAffinity))
			}
			slices.Sort(blocks)
			h.memory = strings.Join(blocks, ", ")
			v.held[name+"/"+c.Name] = h
		}
	}
	return v, nil
}

// owned are the CPUs that containers have to themselves.
func (v view) owned() cpuset.CPUSet {
	all := cpuset.New()
	for _, h := range v.held {
		if h.exclusive {
			cpus, _ := cpuset.Parse(h.cpus)
			all = all.Union(cpus)
		}
	}
	return all
}

// compare says what running pods have lost, by their names.
func compare(before, after view) map[string]string {
	lost, owned := map[string]string{}, before.owned()
	for name, was := range before.held {
		pod, _, _ := strings.Cut(name, "/")
		is, runs := after.held[name]
		cpus, _ := cpuset.Parse(is.cpus)
		switch {
		case !runs || is.id != was.id || is.cpus == "":
			lost[pod] = name + " has ended"
		case was.exclusive && is.cpus != was.cpus:
			lost[pod] = fmt.Sprintf("%s had CPUs %s, now %s", name, was.cpus, is.cpus)
		case !was.exclusive && !cpus.Intersection(owned).IsEmpty():
			lost[pod] = fmt.Sprintf("%s runs on CPUs %s, of which others own some", name, is.cpus)
		case is.mems != was.mems:
			lost[pod] = fmt.Sprintf("%s had NUMA nodes %s, now %s", name, was.mems, is.mems)
		case is.memory != was.memory:
			lost[pod] = fmt.Sprintf("%s had %q, now %q", name, was.memory, is.memory)
		}
	}
	for name, was := range before.pods {
		if is := after.pods[name].Status; was.Status.Phase == "Running" && is.Phase != "Running" {
			lost[name] = fmt.Sprintf("%s is %s: %s %s", name, is.Phase, is.Reason, is.Message)
		}
	}
	return lost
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
	cpus, _ := cpuset.Parse(has.cpus)
	switch {
	case p.Phase != "Running":
		return fmt.Sprintf("a new pod is %s: %s %s", p.Phase, p.Reason, p.Message)
	case !has.exclusive || cpus.Size() != 1 || !cpus.Intersection(before.owned()).IsEmpty():
		return fmt.Sprintf("a new pod runs on CPUs %s, which are not its own", has.cpus)
	}
	return ""
}
