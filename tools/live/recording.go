//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// recording is a node at one moment, and what its kubelet did next: with a new pod, or
// with all pods after a restart. The tests of internal/node/admission read it too.
type recording struct {
	Name       string              `json:"name"`
	Release    string              `json:"release"`
	Machine    machine.Machine     `json:"machine"`
	Config     settings            `json:"config"`
	Files      map[string]string   `json:"files"`
	Containers []recordedContainer `json:"containers"`

	// Offered is the new pod; nil for a restart. Assigned is what its containers got.
	Offered  *pod                  `json:"offered,omitempty"`
	Assigned map[string]assignment `json:"assigned,omitempty"`

	Failure  string               `json:"failure,omitempty"`  // why the kubelet did not start
	Rejected map[string]rejection `json:"rejected,omitempty"` // by pod UID
	Moved    []string             `json:"moved,omitempty"`    // pod UIDs
}

// recordedContainer is what the runtime was told about a container.
type recordedContainer struct {
	Pod        string `json:"pod"` // UID
	Name       string `json:"name"`
	Guaranteed bool   `json:"guaranteed,omitempty"`
	Runs       bool   `json:"runs,omitempty"`
	Shares     int64  `json:"shares"`
	PodShares  int64  `json:"podShares,omitempty"` // of the whole pod, as its sandbox was told; older recordings lack it
	CPUs       string `json:"cpus,omitempty"`
	Mems       string `json:"mems,omitempty"`
	Memory     int64  `json:"memory,omitempty"`
	Huge2M     uint64 `json:"huge2M,omitempty"` // bytes
}

type assignment struct {
	CPUs   string `json:"cpus,omitempty"`
	Memory []int  `json:"memory,omitempty"` // NUMA nodes
}

type rejection struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// guaranteedOOMScore is how a runtime without pod cgroups can tell the QoS class.
const guaranteedOOMScore = -997

// record notes the node's state files and containers.
func (n *node) record(name, release string, config settings) (recording, error) {
	rec := recording{Name: name, Release: release, Machine: n.machine, Config: config, Files: map[string]string{}}
	files, err := n.state()
	for name, text := range files {
		if !strings.HasPrefix(name, "manifests/") {
			rec.Files[name] = *text
		}
	}
	n.runtime.mu.Lock()
	defer n.runtime.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(n.runtime.containers)) {
		c := n.runtime.containers[id]
		r := c.request.Config.Linux.Resources
		one := recordedContainer{
			Pod: c.request.SandboxConfig.Metadata.Uid, Name: c.request.Config.Metadata.Name,
			Guaranteed: r.OomScoreAdj == guaranteedOOMScore, Runs: c.state == cri.ContainerState_CONTAINER_RUNNING,
			Shares: r.CpuShares, CPUs: r.CpusetCpus, Mems: r.CpusetMems, Memory: r.MemoryLimitInBytes,
			PodShares: c.request.SandboxConfig.GetLinux().GetResources().GetCpuShares(),
		}
		for _, h := range r.HugepageLimits {
			one.Huge2M += h.Limit
		}
		rec.Containers = append(rec.Containers, one)
	}
	return rec, err
}

// assignments reads what the state files give to the containers of a pod that keep running.
func (n *node) assignments(uid string) (map[string]assignment, error) {
	var cpus map[string]map[string]string
	var memory map[string]map[string][]struct{ NUMAAffinity []int }
	err := errors.Join(readEntries(n, "cpu_manager_state", &cpus), readEntries(n, "memory_manager_state", &memory))
	all := map[string]assignment{}
	for name, set := range cpus[uid] {
		all[name] = assignment{CPUs: set}
	}
	for name, blocks := range memory[uid] {
		if len(blocks) > 0 {
			all[name] = assignment{all[name].CPUs, blocks[0].NUMAAffinity}
		}
	}
	maps.DeleteFunc(all, func(name string, _ assignment) bool { return strings.HasPrefix(name, initPrefix) })
	return all, err
}

func readEntries[T any](n *node, file string, into *T) error {
	state, err := n.managerState(file)
	if err != nil {
		return err
	}
	text, err := json.Marshal(state["entries"])
	return errors.Join(err, json.Unmarshal(text, into))
}

var denied = regexp.MustCompile(`"Pod admission denied".* pod="default/(\w+)-node".* reason="([^"]+)" message="(.*?)"(?: \w+=.*)?\n`)

// rejections finds the pods that a kubelet's log says it rejected, by UID.
func rejections(log []byte) map[string]rejection {
	all := map[string]rejection{}
	for line := range bytes.Lines(log) {
		if !bytes.Contains(line, []byte("admission denied")) {
			continue
		}
		if m := denied.FindSubmatch(line); m != nil {
			all[uid(string(m[1]))] = rejection{string(m[2]), string(m[3])}
		}
	}
	return all
}
