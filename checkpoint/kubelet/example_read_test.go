package kubelet_test

import (
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// A monitoring agent lists the exclusive CPUs of each container.
func ExampleReadCPU() {
	blob, err := os.ReadFile("testdata/node/cpu_manager_state")
	if err != nil {
		fmt.Println(err)
		return
	}
	state, _, err := kubelet.ReadCPU(blob)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("policy:", state.PolicyName)
	fmt.Println("shared CPUs:", state.DefaultCPUSet)
	for _, pod := range slices.Sorted(maps.Keys(state.Entries)) {
		for _, container := range slices.Sorted(maps.Keys(state.Entries[pod])) {
			fmt.Println(pod, container, state.Entries[pod][container])
		}
	}
	// Output:
	// policy: static
	// shared CPUs: 0-1,9,11,13-15
	// 34d71b70-25aa-5fc4-b806-a44c2e0ddc49 init 5-6
	// 34d71b70-25aa-5fc4-b806-a44c2e0ddc49 log 7
	// 34d71b70-25aa-5fc4-b806-a44c2e0ddc49 main 5-6
	// 39e8f42e-c31c-5523-b94a-280a7aa13c19 worker 8,10,12
	// 922acc1f-d886-5cc8-b44f-9ca08bae216a app 2-3
	// 922acc1f-d886-5cc8-b44f-9ca08bae216a sidecar 4
}

// A monitoring agent shows the free memory of each NUMA node, and the memory of one container.
func ExampleReadMemory() {
	blob, err := os.ReadFile("testdata/node/memory_manager_state")
	if err != nil {
		fmt.Println(err)
		return
	}
	state, _, err := kubelet.ReadMemory(blob)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("policy:", state.PolicyName)
	for _, id := range slices.Sorted(maps.Keys(state.MachineState)) {
		table := state.MachineState[id].MemoryMap["memory"]
		fmt.Printf("NUMA node %d: %d of %d GiB are free\n", id, table.Free>>30, table.Allocatable>>30)
	}
	for _, block := range state.Entries["922acc1f-d886-5cc8-b44f-9ca08bae216a"]["app"] {
		fmt.Printf("app: %d MiB of %s on NUMA nodes %v\n", block.Size>>20, block.Type, block.NUMAAffinity)
	}
	// Output:
	// policy: Static
	// NUMA node 0: 55 of 63 GiB are free
	// NUMA node 1: 59 of 63 GiB are free
	// app: 2048 MiB of hugepages-1Gi on NUMA nodes [0]
	// app: 256 MiB of hugepages-2Mi on NUMA nodes [0]
	// app: 4096 MiB of memory on NUMA nodes [0]
}
