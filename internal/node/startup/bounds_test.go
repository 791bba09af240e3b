package startup_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// largest is a machine of 8192 CPUs on 1024 nodes.
func largest() machine.Machine {
	m := machine.Machine{Sockets: 128, CPUs: 8192, MemoryCapacity: 1024 << 32}
	for n := range 1024 {
		node := machine.Node{ID: n, Memory: 1 << 32, Hugepages: []machine.Hugepages{{PageSizeKiB: 2048, NumPages: 512}}}
		for c := range 4 {
			first := n*8 + c*2
			node.Cores = append(node.Cores, machine.Core{ID: c, Socket: n / 8, Threads: []int{first, first + 1}, Uncore: n})
		}
		m.Nodes = append(m.Nodes, node)
	}
	return m
}

func static(options map[string]string, reserved string) startup.Config {
	return startup.Config{CPUManagerPolicy: "static", CPUManagerPolicyOptions: options, SystemReserved: map[string]string{"cpu": reserved}}
}

// TestLargestMachine judges it with every way of choosing CPUs: what is slower
// than the size of the machine would not end here.
func TestLargestMachine(t *testing.T) {
	for _, c := range effort.Few(2, []struct {
		options, reserved, want string
	}{
		{"", "8", "0-7"},
		{"", "4097", "0-4096"},
		{"distribute-cpus-across-cores", "65", "0-64"},
		{"prefer-align-cpus-by-uncorecache", "13", "0-12"},
		{"distribute-cpus-across-numa", "4", "0-3"},
		{"distribute-cpus-across-numa", "4000", ""}, // nobody can weigh these
	}) {
		settings := static(nil, c.reserved)
		if c.options != "" {
			settings.CPUManagerPolicyOptions = map[string]string{c.options: "true"}
		}
		answers, err := startup.Start(startup.Input{Machine: largest(), Config: config.OfFields(settings), Only: kubelet.CPU, Releases: []string{"1.37"},
			Gates: map[string]bool{"CPUManagerPolicyAlphaOptions": true}})
		if err != nil {
			t.Fatal(err)
		}
		if got := answers[0]; got.ReservedCPUs != c.want || (c.want == "") != (got.Undecided != "") {
			t.Errorf("%s of %s: %q, want %q; %q %q", c.reserved, c.options, got.ReservedCPUs, c.want, got.Undecided, got.Error)
		}
	}
}

func TestLargerMachines(t *testing.T) {
	nodes := machine.Machine{Nodes: make([]machine.Node, 1025)}
	cpus := machine.Machine{Nodes: []machine.Node{{Cores: make([]machine.Core, 8193)}}}
	pages := machine.Machine{Nodes: []machine.Node{{Hugepages: make([]machine.Hugepages, 1<<20)}}}
	for want, q := range map[string]startup.Input{
		"1025 NUMA nodes":         {Machine: nodes},
		"8193 CPUs":               {Machine: cpus},
		"20000 CPUs":              {Machine: machine.Machine{CPUs: 20000}},
		"1048576 hugepage sizes":  {Machine: pages},
		`kubelet "1.13"`:          {Releases: []string{"1.13"}},
		`manager "device" cannot`: {Only: kubelet.Device},
	} {
		if _, err := startup.Start(q); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// TestManyOrders has more orders of booking than can be walked.
func TestManyOrders(t *testing.T) {
	m := machine.Machine{MemoryCapacity: 8 << 30}
	for n := range 8 {
		m.Nodes = append(m.Nodes, machine.Node{ID: n, Memory: 1 << 30})
	}
	state := kubelet.MemoryState{PolicyName: "Static", MachineState: kubelet.NUMANodes{}, Entries: kubelet.ContainerMemory{}}
	for n := range 8 {
		state.MachineState[n] = &kubelet.NUMANode{Cells: []int{n}, MemoryMap: map[kubelet.ResourceName]*kubelet.MemoryTable{"memory": {TotalMemSize: 1 << 30}}}
	}
	for p := range 64 {
		state.Entries[fmt.Sprint("p", p)] = map[string][]kubelet.Block{"c": {{NUMAAffinity: []int{p % 8, (p*3 + 1) % 8}, Type: "memory", Size: uint64(1+p) << 20}}}
	}
	settings := startup.Config{MemoryManagerPolicy: "Static", EvictionHard: map[string]string{}, SystemReserved: map[string]string{"memory": "1Mi"},
		ReservedMemory: []startup.MemoryReservation{{Limits: map[string]string{"memory": "1Mi"}}}}
	answers, err := startup.Start(startup.Input{Machine: m, Config: config.OfFields(settings), Only: kubelet.Memory, Files: startup.Files{startup.MemoryManagerState: memoryFile(t, &state)}})
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range answers {
		warned := false
		for _, s := range a.Steps {
			warned = warned || strings.Contains(s.Warning, "random order")
		}
		if a.Starts || !warned {
			t.Errorf("%s: starts %t, warned of orders %t: %s", a.Release, a.Starts, warned, a.Error)
		}
	}
}

// TestManyContainers has a pod with more containers than can be walked, in a file whose pods may come in any order.
func TestManyContainers(t *testing.T) {
	m := machine.Machine{MemoryCapacity: 3 << 30}
	for n := range 3 {
		m.Nodes = append(m.Nodes, machine.Node{ID: n, Memory: 1 << 30})
	}
	state := kubelet.MemoryState{PolicyName: "Static", Entries: kubelet.ContainerMemory{"large": {}}}
	for c := range 21 {
		state.Entries["large"][fmt.Sprint("c", c)] = []kubelet.Block{{NUMAAffinity: []int{0, 1}, Type: "memory", Size: 1 << 20}}
	}
	for p := range 8 {
		state.Entries[fmt.Sprint("p", p)] = map[string][]kubelet.Block{"c": {{NUMAAffinity: []int{2}, Type: "memory", Size: 1 << 20}}}
	}
	in := startup.Input{Releases: []string{"1.37"}, Machine: m, Only: kubelet.Memory, Config: config.OfFields(config.Config{
		MemoryManagerPolicy: "Static", EvictionHard: map[string]string{}, SystemReserved: map[string]string{"memory": "1Mi"},
		ReservedMemory: []startup.MemoryReservation{{Limits: map[string]string{"memory": "1Mi"}}}})}
	rebuilt, err := startup.RebuildMemoryState(in, &state)
	if err != nil {
		t.Fatal(err)
	}
	rebuilt.MachineState[0].NumberOfAssignments++
	rebuilt.Entries["large"]["c0"][0].NUMAAffinity = []int{1, 0} // the orders are walked only if the blocks differ in their nodes
	in.Files = startup.Files{startup.MemoryManagerState: memoryFile(t, rebuilt)}
	if a := startOne(t, in); a.Starts || a.Stage != startup.StageMemoryStart {
		t.Errorf("starts %t, stage %s; want a wrong count to stop the memory manager", a.Starts, a.Stage)
	}
}

// The totals are not rebuilt from a sample of the orders, because an order that was not tried may give other totals.
func TestRebuildNeedsAllOrders(t *testing.T) {
	m := machine.Machine{MemoryCapacity: 3 << 30}
	for n := range 3 {
		m.Nodes = append(m.Nodes, machine.Node{ID: n, Memory: 1 << 30})
	}
	// The first of these two containers fills NUMA node 1. The rest of the other one goes to node 0 or to node 2.
	containers := map[string][]kubelet.Block{
		"a": {{NUMAAffinity: []int{1, 0}, Type: "memory", Size: 600 << 20}},
		"b": {{NUMAAffinity: []int{1, 2}, Type: "memory", Size: 600 << 20}},
	}
	for c := range 19 { // too many containers to try all orders
		containers[fmt.Sprint("c", c)] = []kubelet.Block{{NUMAAffinity: []int{0}, Type: "memory", Size: 1 << 20}}
	}
	state := kubelet.MemoryState{PolicyName: "Static", Entries: kubelet.ContainerMemory{"large": containers}}
	in := startup.Input{Releases: []string{"1.37"}, Machine: m, Files: startup.Files{startup.MemoryManagerState: memoryFile(t, &state)},
		Config: config.OfFields(config.Config{MemoryManagerPolicy: "Static", EvictionHard: map[string]string{}, SystemReserved: map[string]string{"memory": "1Mi"},
			ReservedMemory: []startup.MemoryReservation{{Limits: map[string]string{"memory": "1Mi"}}}})}
	if _, err := startup.RebuildMemoryState(in, &state); err == nil || !strings.Contains(err.Error(), "overlapping groups") {
		t.Errorf("got the error %v, want one about overlapping groups", err)
	}
}

// memoryFile is a state as kubelet 1.37 writes it.
func memoryFile(t testing.TB, state *kubelet.MemoryState) []byte {
	t.Helper()
	blob, err := kubelet.Encode(state, "1.37", nil)
	if err != nil {
		t.Fatal(err)
	}
	return blob
}

// TestNeverEnds: five nodes of three cores with three, two and two threads make
// kubelet 1.37 hand out the rest of 28 CPUs for ever.
func TestNeverEnds(t *testing.T) {
	m := machine.Machine{Sockets: 1, CPUs: 35, MemoryCapacity: 1 << 30}
	for n := range 5 {
		first := n * 7
		m.Nodes = append(m.Nodes, machine.Node{ID: n, Cores: []machine.Core{
			{ID: 0, Threads: []int{first, first + 1, first + 2}}, {ID: 1, Threads: []int{first + 3, first + 4}}, {ID: 2, Threads: []int{first + 5, first + 6}}}})
	}
	a := startOne(t, startup.Input{Releases: []string{"1.37"}, Machine: m, Only: kubelet.CPU,
		Config: config.OfFields(static(map[string]string{"full-pcpus-only": "true", "distribute-cpus-across-numa": "true"}, "28"))})
	if a.Starts || !strings.Contains(a.Undecided, "hangs") || a.Stage != startup.StageCPUNew {
		t.Errorf("got stage %s, undecided %q, error %q; want an undecided start in cpu-new that never ends", a.Stage, a.Undecided, a.Error)
	}
}
