package startup_test

import (
	"maps"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// node is a start that works: two NUMA nodes, both managers static, pods that
// hold CPUs, memory and hugepages. Tests change one thing of it.
type node struct {
	t       *testing.T
	machine string
	config  startup.Config
	gates   map[string]bool
	cpu     *kubelet.CPUState
	memory  *kubelet.MemoryState
	files   startup.Files // in place of the states
	release string
}

const gib = 1 << 30

func newNode(t *testing.T) *node {
	return &node{
		t:       t,
		machine: `{"sockets":2,"coresPerNuma":4,"threadsPerCore":2,"memoryPerNuma":[8589934592],"hugepages":[[{"pageSizeKiB":2048,"numPages":512}]]}`,
		config: startup.Config{
			CPUManagerPolicy: "static", MemoryManagerPolicy: "Static", EvictionHard: map[string]string{},
			SystemReserved: map[string]string{"cpu": "2", "memory": "1Gi"},
			ReservedMemory: []startup.MemoryReservation{{NUMANode: 0, Limits: map[string]string{"memory": "1Gi"}}},
		},
		gates: map[string]bool{"CPUManagerPolicyAlphaOptions": true},
		cpu: &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0,2-8,10-15",
			Entries: map[string]map[string]string{"p1": {"a": "1,9"}}},
		memory: &kubelet.MemoryState{PolicyName: "Static",
			Entries: kubelet.ContainerMemory{"p1": {"a": {
				{NUMAAffinity: []int{0}, Type: "memory", Size: 2 * gib},
				{NUMAAffinity: []int{0}, Type: "hugepages-2Mi", Size: gib / 2},
			}}},
			MachineState: kubelet.NUMANodes{
				0: {NumberOfAssignments: 2, Cells: []int{0}, MemoryMap: map[kubelet.ResourceName]*kubelet.MemoryTable{
					"memory":        {TotalMemSize: 8 * gib, SystemReserved: gib, Allocatable: 6 * gib, Reserved: 2 * gib, Free: 4 * gib},
					"hugepages-2Mi": {TotalMemSize: gib, Allocatable: gib, Reserved: gib / 2, Free: gib / 2}}},
				1: {Cells: []int{1}, MemoryMap: map[kubelet.ResourceName]*kubelet.MemoryTable{
					"memory":        {TotalMemSize: 8 * gib, Allocatable: 7 * gib, Free: 7 * gib},
					"hugepages-2Mi": {TotalMemSize: gib, Allocatable: gib, Free: gib}}},
			}},
		files:   startup.Files{},
		release: "1.37",
	}
}

func (n *node) input() startup.Input {
	n.t.Helper()
	m, err := machine.Parse([]byte(n.machine))
	if err != nil {
		n.t.Fatal(err)
	}
	files := startup.Files{}
	for name, content := range map[string]any{startup.CPUManagerState: n.cpu, startup.MemoryManagerState: n.memory} {
		if files[name], err = kubelet.Encode(content, n.release, n.gates); err != nil {
			n.t.Fatal(err)
		}
	}
	maps.Copy(files, n.files)
	return startup.Input{Releases: []string{n.release}, Machine: m, Config: config.OfFields(n.config), Files: files, Gates: n.gates}
}

func (n *node) option(name string) {
	n.config.CPUManagerPolicyOptions = map[string]string{name: "true"}
}

// online describes one NUMA node of eight cores with two threads each, of which
// some CPUs are off, beside a second one of none.
func (n *node) online(offline string) {
	n.machine = `{"sockets":2,"coresPerNuma":4,"threadsPerCore":2,"memoryPerNuma":[8589934592],` +
		`"hugepages":[[{"pageSizeKiB":2048,"numPages":512}]],"offlineSet":"` + offline + `"}`
}

// sizes gives both NUMA nodes their bytes, and pages of 2 MiB.
func (n *node) sizes(memory, pages string) {
	n.machine = `{"sockets":2,"coresPerNuma":4,"threadsPerCore":2,"memoryPerNuma":[` + memory + `],"hugepages":[[{"pageSizeKiB":2048,"numPages":` + pages + `}]]}`
}
