package remedy_test

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Adopt has no way to ask for consent, so it refuses every change by which a pod may lose something.
func TestAdopt(t *testing.T) {
	becomes := func(description string) func(*testing.T, *startup.Input) {
		return func(t *testing.T, q *startup.Input) { setMachine(t, q, description) }
	}
	// The machine has four cores with two threads each. The second threads, CPUs 4-7, were offline.
	smtTurnedOn := func(shared string, cpusByPod map[string]string) func(*testing.T, *startup.Input) {
		return func(t *testing.T, q *startup.Input) {
			setMachine(t, q, `{"numa":[{"id":0,"memory":68719476736,"cores":[
				{"id":0,"threads":[0,4]},{"id":1,"threads":[1,5]},{"id":2,"threads":[2,6]},{"id":3,"threads":[3,7]}]}]}`)
			q.Files, q.Config = startup.Files{}, config.OfFields(config.Config{CPUManagerPolicy: "static", ReservedSystemCPUs: "0"})
			cpuFile(t, q, shared, cpusByPod)
		}
	}
	hugePagesAdded := func(entries kubelet.ContainerMemory) func(*testing.T, *startup.Input) {
		return func(t *testing.T, q *startup.Input) {
			const machine = `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736],"hugepages":[[{"pageSizeKiB":2048,"numPages":`
			setMachine(t, q, machine+`512}]]}`)
			memoryFile(t, q, entries)
			setMachine(t, q, machine+`1024}]]}`)
		}
	}
	for _, tt := range []struct {
		name, file      string
		happen          func(*testing.T, *startup.Input)
		change, refusal string
	}{
		{name: "policy turned on", file: cpu, change: remedy.AdoptPolicy,
			happen: func(t *testing.T, q *startup.Input) { encode(t, q, cpu, &kubelet.CPUState{PolicyName: "none"}) }},
		{name: "policy turned off", file: cpu, refusal: "no change that keeps all assignments",
			happen: func(_ *testing.T, q *startup.Input) {
				q.Config.SetFields(func(c *config.Config) { c.CPUManagerPolicy = "none" })
			}},
		{name: "a pod's CPU is offline", file: cpu, refusal: "offline CPUs",
			happen: becomes(`{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736],"offline":[12]}`)},
		{name: "threads of shared cores", file: cpu, happen: smtTurnedOn("0-3", nil), change: remedy.AdoptCPUs},
		{name: "a thread of a pod's core", file: cpu, happen: smtTurnedOn("0-2", map[string]string{app: "3"}), refusal: "CPU 7 was added on a core"},
		{name: "more unused hugepages", file: memory, happen: hugePagesAdded(nil), change: remedy.AdoptMemory},
		{name: "more hugepages of a size in use", file: memory, refusal: "more than the totals",
			happen: hugePagesAdded(kubelet.ContainerMemory{app: {"app": {{NUMAAffinity: []int{0}, Type: "hugepages-2Mi", Size: 4 << 20}}}})},
		{name: "a NUMA node is null", file: memory, refusal: "contradicts itself", happen: func(t *testing.T, q *startup.Input) {
			memoryFile(t, q, nil)
			st := kubelet.Judge(q.Files[memory], kubelet.Options{FileName: memory}).Content.(*kubelet.MemoryState)
			st.MachineState[1] = nil
			encode(t, q, memory, st)
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			q := healthy(t)
			tt.happen(t, &q)
			a, err := remedy.Adopt(q, tt.file)
			if err != nil || !strings.Contains(a.Refusal, tt.refusal) || (a.Bytes == nil) != (tt.refusal != "") {
				t.Fatalf("got the refusal %q and the error %v, want the refusal %q", a.Refusal, err, tt.refusal)
			}
			if tt.refusal == "" && (a.Change != tt.change || !a.After.Starts) {
				t.Errorf("got the change %q and the start error %q, want %q and none", a.Change, a.After.Error, tt.change)
			}
		})
	}
}

func TestAdoptTakesOnlyCPUAndMemoryFiles(t *testing.T) {
	if _, err := remedy.Adopt(healthy(t), "cpu_manager_state.old"); err == nil {
		t.Error("Adopt accepts a file that the kubelet does not read")
	}
}
