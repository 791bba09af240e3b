package startup_test

import (
	"fmt"
	"log"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A thread was switched off, and the CPUs that the kubelet reserves moved.
func ExampleStart() {
	machine, err := machine.Parse([]byte(`{"sockets": 1, "coresPerNuma": 8, "threadsPerCore": 2, "memoryPerNuma": [33554432000], "offline": [7]}`))
	if err != nil {
		log.Fatal(err)
	}
	config := config.OfFields(config.Config{CPUManagerPolicy: "static", SystemReserved: map[string]string{"cpu": "1"}})
	answers, err := startup.Start(startup.Input{
		Releases: []string{"1.35"},
		Machine:  machine,
		Config:   config,
		Files: startup.Files{startup.CPUManagerState: []byte(
			`{"policyName":"static","defaultCpuSet":"0-1,3,6-9,11-15","entries":{"p1":{"a":"2,10"},"p2":{"b":"4-5"}},"checksum":1579966141}`)},
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, a := range answers {
		fmt.Println("kubelet", a.Release, "starts:", a.Starts, "reserved:", a.ReservedCPUs)
		for _, s := range a.Steps {
			if !s.OK {
				fmt.Printf("%s: %s\n", s.Stage, s.Error)
			}
		}
	}
	// Output:
	// kubelet 1.35 starts: false reserved: 15
	// cpu-start: current set of available CPUs "0-6,8-15" doesn't match with CPUs in state "0-15"
}
