package assess

import (
	"os"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// BenchmarkAdvice assesses a node with 110 pods: good, and bad with an edit, a repair and a drain as its advice.
func BenchmarkAdvice(b *testing.B) {
	blob, err := os.ReadFile("../../../testdata/kubelets/cpu/1.29/static-110pods.json")
	if err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct {
		name, reserved string
		cpus           int
		want           Outcome
	}{{"good", "0", 768, Good}, {"edit", "0-99", 768, Bad}, {"repair", "0", 770, Bad}, {"drain", "0", 8, Bad}} {
		b.Run(c.name, func(b *testing.B) {
			source := config.SourceOf(config.Config{CPUManagerPolicy: config.CPUPolicyStatic, ReservedSystemCPUs: c.reserved})
			numa := machine.Node{Memory: 1 << 40}
			for cpu := range c.cpus {
				numa.Cores = append(numa.Cores, machine.Core{ID: cpu, Threads: []int{cpu}})
			}
			for b.Loop() {
				snap := &node.Snapshot{Source: source, Configured: source.Config(), Kubelet: node.Kubelet{Release: "1.36", Running: true}}
				snap.Input = startup.Input{Config: snap.Configured, Files: startup.Files{startup.CPUManagerState: blob}, Cache: new(startup.Cache),
					Machine: machine.Machine{Nodes: []machine.Node{numa}, Sockets: 1, CPUs: c.cpus, MemoryCapacity: numa.Memory}}
				if r, err := Node(b.Context(), snap, Options{}); err != nil || r.Outcome != c.want {
					b.Fatalf("got %+v and error %v, want outcome %s", r.Main.Wording, err, c.want)
				}
			}
		})
	}
}
