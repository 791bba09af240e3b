//go:build linux

package main

import (
	"fmt"
	"maps"
	"math/rand/v2"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// settings are the fields of a KubeletConfiguration that admission depends on.
type settings struct {
	Kind            string            `json:"kind"`
	APIVersion      string            `json:"apiVersion"`
	CPUPolicy       string            `json:"cpuManagerPolicy,omitempty"`
	CPUOptions      map[string]string `json:"cpuManagerPolicyOptions,omitempty"`
	ReservedCPUs    string            `json:"reservedSystemCPUs"`
	MemoryPolicy    string            `json:"memoryManagerPolicy,omitempty"`
	ReservedMemory  []reservedMemory  `json:"reservedMemory,omitempty"`
	SystemReserved  map[string]string `json:"systemReserved"`
	EvictionHard    map[string]string `json:"evictionHard"`
	TopologyPolicy  string            `json:"topologyManagerPolicy"`
	TopologyScope   string            `json:"topologyManagerScope"`
	TopologyOptions map[string]string `json:"topologyManagerPolicyOptions,omitempty"`
	Gates           map[string]bool   `json:"featureGates"`
}

type reservedMemory struct {
	NUMANode int               `json:"numaNode"`
	Limits   map[string]string `json:"limits"`
}

// workload is a random node, the pods that are offered to it, and its settings at each restart.
type workload struct {
	machine  machine.Machine
	settings settings
	pods     []pod
	restarts []settings
}

func oneOf[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func randomWorkload(r *rand.Rand, release string) workload {
	m := machine.Machine{NUMA: oneOf(r, 1, 2, 2, 2, 2, 3, 4, 4), Cores: oneOf(r, 3, 4, 6, 8), Threads: oneOf(r, 1, 2, 2, 2)}
	if m.NUMA == 4 {
		m.NUMAPerSocket = 2
	}
	for range m.NUMA {
		m.MemoryKiB, m.Huge2M = append(m.MemoryKiB, oneOf(r, 8, 8, 12)<<20), append(m.Huge2M, oneOf(r, 0, 256, 512))
	}
	w := workload{machine: m, settings: randomSettings(r)}
	podLevel := release >= "1.34" && r.IntN(5) == 0
	if podLevel && release >= "1.36" {
		w.settings.Gates["PodLevelResourceManagers"] = r.IntN(4) > 0
	}
	for range 4 + r.IntN(4) {
		if podLevel && r.IntN(2) == 0 {
			w.pods = append(w.pods, randomPodLevelPod(r))
		} else {
			w.pods = append(w.pods, randomPod(r, m.NUMA > 1))
		}
	}
	if r.IntN(5) == 0 { // a second restart finds the entries that the first made for init containers
		w.restarts = append(w.restarts, w.settings)
	}
	w.restarts = append(w.restarts, w.settings.changed(r))
	return w
}

func randomSettings(r *rand.Rand) settings {
	s := settings{
		Kind: "KubeletConfiguration", APIVersion: "kubelet.config.k8s.io/v1beta1",
		ReservedCPUs:   oneOf(r, "0", "0", "0-1"),
		SystemReserved: map[string]string{"memory": "924Mi"},
		EvictionHard:   map[string]string{"memory.available": "100Mi"},
		TopologyPolicy: oneOf(r, "none", "best-effort", "restricted", "single-numa-node"),
		TopologyScope:  oneOf(r, "container", "pod"),
		Gates:          map[string]bool{"CPUManagerPolicyAlphaOptions": true},
	}
	if r.IntN(4) == 0 {
		s.TopologyOptions = map[string]string{"prefer-closest-numa-nodes": "true"}
	}
	if r.IntN(5) > 0 {
		s.MemoryPolicy, s.ReservedMemory = "Static", []reservedMemory{{0, map[string]string{"memory": "1Gi"}}}
	}
	if r.IntN(10) == 0 {
		return s
	}
	s.CPUPolicy, s.CPUOptions = "static", map[string]string{}
	option := oneOf(r, "", "", "", "", "distribute-cpus-across-numa", "align-by-socket", "distribute-cpus-across-cores",
		"strict-cpu-reservation", "prefer-align-cpus-by-uncorecache")
	if option != "" && (option != "align-by-socket" || s.TopologyPolicy != "single-numa-node") {
		s.CPUOptions[option] = "true"
	}
	if option != "distribute-cpus-across-cores" && r.IntN(3) == 0 {
		s.CPUOptions["full-pcpus-only"] = "true"
	}
	return s
}

// changed returns the settings, about one time in three with a change that leaves the state files valid.
func (s settings) changed(r *rand.Rand) settings {
	switch n := r.IntN(12); {
	case n < 2 && s.CPUOptions["align-by-socket"] == "":
		s.TopologyPolicy = oneOf(r, "restricted", "single-numa-node")
	case n == 2:
		s.TopologyScope = map[string]string{"pod": "container", "container": "pod"}[s.TopologyScope]
	case n == 3 && s.CPUPolicy != "" && s.CPUOptions["distribute-cpus-across-cores"] == "":
		s.CPUOptions = maps.Clone(s.CPUOptions)
		s.CPUOptions["full-pcpus-only"] = "true"
	case n == 4 && s.MemoryPolicy == "":
		s.SystemReserved = map[string]string{"memory": "6Gi"}
	}
	return s
}

func randomPod(r *rand.Rand, devices bool) (p pod) {
	burstable := r.IntN(10) == 0
	container := func(name string, deviceOdds int) containerSpec {
		limits := map[string]string{
			"cpu":    oneOf(r, "500m", "1", "1", "2", "2", "2", "2", "3", "4", "4", "6", "10"),
			"memory": oneOf(r, "256Mi", "256Mi", "512Mi", "1Gi", "1Gi", "2Gi", "3Gi", "5Gi", "9Gi"),
		}
		if burstable {
			return containerSpec{Name: name, Image: "i:1", Resources: resources{Requests: limits}}
		}
		if r.IntN(8) == 0 {
			limits["hugepages-2Mi"] = oneOf(r, "128Mi", "256Mi", "768Mi")
		}
		if devices && r.IntN(deviceOdds) == 0 {
			limits["example.com/device"] = oneOf(r, "1", "1", "2", "3")
		}
		return containerSpec{Name: name, Image: "i:1", Resources: resources{Limits: limits}}
	}
	// Names say nothing about the order of containers.
	names := r.Perm(6)
	for i := range oneOf(r, 0, 0, 0, 0, 1, 1, 2) {
		c := container(fmt.Sprint(initPrefix, names[i]), 40)
		if r.IntN(3) == 0 {
			c = container(fmt.Sprint("c", names[i]), 10)
			c.RestartPolicy = "Always"
		}
		p.InitContainers = append(p.InitContainers, c)
	}
	for i := range oneOf(r, 1, 1, 1, 1, 2, 2, 3) {
		p.Containers = append(p.Containers, container(fmt.Sprint("c", names[2+i]), 10))
	}
	return p
}

func randomPodLevelPod(r *rand.Rand) pod {
	total := map[string]string{"cpu": oneOf(r, "2", "2500m", "4", "4", "6"), "memory": oneOf(r, "1Gi", "2Gi", "5Gi")}
	own := resources{Limits: map[string]string{"cpu": oneOf(r, "1", "2"), "memory": oneOf(r, "512Mi", "1Gi")}}
	p := pod{
		Resources:  &resources{Limits: total, Requests: total},
		Containers: []containerSpec{{Name: "c1", Image: "i:1", Resources: oneOf(r, own, own, resources{})}},
	}
	if r.IntN(2) == 0 {
		p.Containers = append(p.Containers, containerSpec{Name: "c0", Image: "i:1"})
	}
	if r.IntN(4) == 0 {
		p.InitContainers = []containerSpec{{Name: initPrefix, Image: "i:1", Resources: oneOf(r, own, resources{})}}
	}
	return p
}
