package holdings

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

func TestStrandedCPUsDoNotDependOnTheOrderOfPods(t *testing.T) {
	// With strict-cpu-reservation, the cpusets of shared containers do not even have the reserved CPUs in common.
	setup := Setup{CPUs: "1-7", Reserved: "0"}
	tests := []struct {
		name    string
		cpusets []string // of the containers in the shared pool
		want    string
	}{
		{"some CPUs in common", []string{"1-4", "3-4", "3-5"}, "1-2,5-7"},
		{"no CPU in common", []string{"1-2", "3-4", "3-5"}, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			const allOrders = 6
			for _, order := range sorted.Permutations(test.cpusets, allOrders) {
				observed := &Observed{Alive: true}
				for _, cpus := range order {
					container := running.Container{Name: "main", Runs: true, CPUs: cpulist.Set(cpus)}
					observed.Shared = append(observed.Shared, running.Pod{UID: "pod-on-" + cpus, Containers: []running.Container{container}})
				}
				if got := Infer(observed, setup).Stranded().String(); got != test.want {
					t.Errorf("with shared containers on %q, the stranded CPUs are %q; want %q", order, got, test.want)
				}
			}
		})
	}
}
