package remedy_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

const (
	cpu, memory, allocated = startup.CPUManagerState, startup.MemoryManagerState, startup.AllocatedPods

	app    = "922acc1f-d886-5cc8-b44f-9ca08bae216a" // CPUs 2-4, 4 GiB on both NUMA nodes
	worker = "39e8f42e-c31c-5523-b94a-280a7aa13c19" // CPUs 8, 10 and 12
	main   = "34d71b70-25aa-5fc4-b806-a44c2e0ddc49" // CPUs 5-7
)

// healthy is a node with files of kubelet 1.37: 16 CPUs on two NUMA nodes.
func healthy(t *testing.T) startup.Input {
	t.Helper()
	q := startup.Input{Releases: []string{"1.37"}, Lenient: true, Files: startup.Files{}, Config: config.OfFields(config.Config{
		CPUManagerPolicy: "static", ReservedSystemCPUs: "0-1", MemoryManagerPolicy: "Static",
		KubeReserved: map[string]string{"memory": "1948Mi"}, EvictionHard: map[string]string{"memory.available": "100Mi"},
		ReservedMemory: []startup.MemoryReservation{{NUMANode: 0, Limits: map[string]string{"memory": "1Gi"}}, {NUMANode: 1, Limits: map[string]string{"memory": "1Gi"}}},
	})}
	setMachine(t, &q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736]}`)
	q.Files[cpu] = written(t, "cpu/1.37/static-3pods.json")
	has := func(cpus int64) kubelet.Requirements {
		l := kubelet.ResourceList{"cpu": quantity.New(cpus, false, quantity.DecimalSI), "memory": quantity.New(2<<30, false, quantity.BinarySI)}
		return kubelet.Requirements{Limits: l, Requests: l}
	}
	encode(t, &q, allocated, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{
		app:    {ContainerResources: map[string]kubelet.Requirements{"app": has(2), "sidecar": has(1)}},
		worker: {ContainerResources: map[string]kubelet.Requirements{"worker": has(3)}},
		main:   {ContainerResources: map[string]kubelet.Requirements{"init": has(2), "log": has(1), "main": has(2)}},
	}})
	block := func(node int) []kubelet.Block {
		return []kubelet.Block{{NUMAAffinity: []int{node}, Type: "memory", Size: 4 << 30}}
	}
	booked, err := startup.RebuildMemoryState(q, &kubelet.MemoryState{PolicyName: "Static", Entries: kubelet.ContainerMemory{app: {"app": block(0), "sidecar": block(1)}}})
	if err != nil {
		t.Fatal(err)
	}
	encode(t, &q, memory, booked)
	return q
}

func setMachine(t *testing.T, q *startup.Input, description string) {
	t.Helper()
	m, err := machine.Parse([]byte(description))
	if err != nil {
		t.Fatal(err)
	}
	q.Machine = m
}

func encode(t *testing.T, q *startup.Input, name string, content any) {
	t.Helper()
	blob, err := kubelet.Encode(content, q.Releases[0], nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Files[name] = blob
}

// remove removes a pod from the CPU file, with checksums that match again.
func remove(t *testing.T, q *startup.Input, pod string) {
	t.Helper()
	st := kubelet.Judge(q.Files[cpu], kubelet.Options{FileName: cpu}).Content.(*kubelet.CPUState)
	delete(st.Entries, pod)
	encode(t, q, cpu, st)
}

func edit(q *startup.Input, name, old, new string) {
	if !strings.Contains(string(q.Files[name]), old) {
		panic(name + " has no " + old)
	}
	q.Files[name] = []byte(strings.ReplaceAll(string(q.Files[name]), old, new))
}

// situations are what happens to a healthy node, the remedies, and who may lose
// something; "?": the file does not tell.
var situations = []struct {
	name   string
	happen func(t *testing.T, q *startup.Input)
	want   string
	loses  string
}{
	{"nothing", func(*testing.T, *startup.Input) {}, "", ""},
	{"no files", func(_ *testing.T, q *startup.Input) { q.Files = nil }, "", ""},
	{"a CPU number changed", func(_ *testing.T, q *startup.Input) { edit(q, cpu, "8,10,12", "8,10,13") }, "cpu: restore", ""},
	{"the end of an older file", func(_ *testing.T, q *startup.Input) { q.Files[cpu] = append(q.Files[cpu], `"}`...) }, "cpu: restore", ""},
	{"a limit changed", func(_ *testing.T, q *startup.Input) {
		edit(q, allocated, `limits\":{\"cpu\":\"3`, `limits\":{\"cpu\":\"4`)
	}, "allocated: restore", ""},
	{"the half of newer kubelets truncated", func(_ *testing.T, q *startup.Input) { q.Files[cpu] = q.Files[cpu][:len(q.Files[cpu])-40] }, "cpu: restore", ""},
	{"truncated", func(_ *testing.T, q *startup.Input) { q.Files[cpu] = q.Files[cpu][:150] }, "cpu: salvage", worker + " " + app},
	{"truncated in the checksum", func(_ *testing.T, q *startup.Input) {
		q.Files[allocated] = q.Files[allocated][:len(q.Files[allocated])-5]
	}, "allocated: salvage", ""},
	{"truncated before the first pod", func(_ *testing.T, q *startup.Input) { q.Files[cpu] = q.Files[cpu][:50] }, "cpu: salvage", main + " " + worker + " " + app},
	{"truncated behind the last pod", func(t *testing.T, q *startup.Input) {
		q.Files[cpu] = written(t, "cpu/1.29/static-3pods.json")
		q.Files[cpu] = q.Files[cpu][:strings.Index(string(q.Files[cpu]), "checksum")]
	}, "cpu: salvage", ""},
	{"three edits", func(_ *testing.T, q *startup.Input) {
		edit(q, cpu, "8,10,12", "8,10,13")
		edit(q, cpu, `2-3`, "2,9")
		edit(q, cpu, "log", "logs")
	}, "cpu: salvage", "? " + main},
	{"empty", func(_ *testing.T, q *startup.Input) { q.Files[memory] = []byte{} }, "memory: renew", "?"},
	{"an empty file, and no pod with CPUs", func(t *testing.T, q *startup.Input) {
		q.Files = startup.Files{cpu: []byte{}}
		encode(t, q, allocated, new(kubelet.AllocatedState))
	}, "cpu: renew", ""},
	{"a pod of one container removed", func(t *testing.T, q *startup.Input) { remove(t, q, worker) }, "cpu: adapt", ""}, // as a kill leaves it
	{"a pod of two containers removed", func(t *testing.T, q *startup.Input) { remove(t, q, app) }, "cpu: adapt", app},
	{"CPUs added", func(t *testing.T, q *startup.Input) {
		setMachine(t, q, `{"sockets":2,"coresPerNuma":9,"memoryPerNuma":[68719476736]}`)
	}, "cpu: adapt", ""},
	{"a free CPU gone", func(t *testing.T, q *startup.Input) {
		setMachine(t, q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736],"offline":[15]}`)
	}, "cpu: adapt", ""},
	{"a CPU of a pod gone", func(t *testing.T, q *startup.Input) {
		setMachine(t, q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736],"offline":[12]}`)
	}, "cpu: adapt", worker},
	{"a page less memory", func(t *testing.T, q *startup.Input) {
		setMachine(t, q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736,68719472640]}`)
	}, "memory: adapt", ""},
	{"less memory than pods hold", func(t *testing.T, q *startup.Input) {
		setMachine(t, q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736,4294967296]}`)
	}, "memory: renew", app},
	{"reserved memory moved", func(_ *testing.T, q *startup.Input) {
		q.Config.SetFields(func(c *config.Config) {
			c.ReservedMemory = []startup.MemoryReservation{{NUMANode: 0, Limits: map[string]string{"memory": "2Gi"}}}
		})
	}, "memory: adapt", ""},
	{"reserved memory of another sum", func(_ *testing.T, q *startup.Input) {
		q.Config.SetFields(func(c *config.Config) { c.ReservedMemory = c.ReservedMemory[:1] })
	}, "", ""},
	{"CPUs of a pod reserved", func(_ *testing.T, q *startup.Input) {
		q.Config.SetFields(func(c *config.Config) { c.ReservedSystemCPUs = "0-2" })
	}, "cpu: adapt", app},
	{"reserved strictly", func(_ *testing.T, q *startup.Input) {
		q.Config.SetFields(func(c *config.Config) {
			c.CPUManagerPolicyOptions = map[string]string{"strict-cpu-reservation": "true"}
		})
	}, "cpu: adapt", ""},
	{"strictly reserved CPUs moved, and no file tells of pods", func(t *testing.T, q *startup.Input) {
		q.Files = startup.Files{}
		q.Config.SetFields(func(c *config.Config) { c.ReservedSystemCPUs = "14-15" })
		q.Config.SetFields(func(c *config.Config) {
			c.CPUManagerPolicyOptions = map[string]string{"strict-cpu-reservation": "true"}
		})
		encode(t, q, cpu, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "2-15"})
	}, "cpu: adapt", ""},
	{"policy turned off", func(_ *testing.T, q *startup.Input) {
		q.Config.SetFields(func(c *config.Config) { c.CPUManagerPolicy = "none" })
	}, "cpu: renew", main + " " + worker + " " + app},
	{"policy turned on", func(t *testing.T, q *startup.Input) { encode(t, q, cpu, &kubelet.CPUState{PolicyName: "none"}) }, "cpu: renew", ""},
	{"written by an early 1.36", func(t *testing.T, q *startup.Input) {
		blob, err := os.ReadFile("../../../testdata/kubelets/cpu/1.36/none-empty+PLRM.json")
		if err != nil {
			t.Fatal(err)
		}
		q.Files[cpu], q.Releases = blob, []string{"1.35"}
		q.Config.SetFields(func(c *config.Config) { c.CPUManagerPolicy = "none" })
	}, "cpu: convert", ""},
	{"two faults", func(t *testing.T, q *startup.Input) {
		edit(q, cpu, "8,10,12", "8,10,13")
		setMachine(t, q, `{"sockets":2,"coresPerNuma":9,"memoryPerNuma":[68719476736,68719472640]}`)
	}, "cpu: restore adapt, memory: adapt", ""},
}

func TestFind(t *testing.T) {
	for _, s := range situations {
		t.Run(s.name, func(t *testing.T) {
			q := healthy(t)
			before := held(q)
			if s.happen(t, &q); !strings.Contains(s.want, "restore") && !strings.Contains(s.want, "salvage") {
				before = held(q)
			}
			plan, err := remedy.Find(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			var did []string
			loses := map[string]bool{}
			for _, c := range plan.Changes {
				does := strings.TrimSuffix(strings.TrimSuffix(c.File, "_manager_state"), "_pods_state") + ":"
				for _, step := range c.Steps {
					does += " " + step.Does
				}
				did = append(did, does)
				for _, h := range c.Loses {
					loses[h.Pod] = true
				}
				loses["?"] = loses["?"] || c.Unread
			}
			if got := strings.Join(did, ", "); got != s.want {
				t.Errorf("remedies %q, want %q", got, s.want)
			}
			if !plan.After.Starts && s.want != "" {
				t.Errorf("does not start: %s", plan.After.Error)
			}
			for _, pod := range []string{app, worker, main, "?"} {
				if loses[pod] != strings.Contains(s.loses, pod) {
					t.Errorf("%s loses: %t", pod, loses[pod])
				}
			}
			if q.Files == nil || loses["?"] {
				return
			}
			after := held(plan.Input)
			for pod, has := range before {
				if !loses[pod] && after[pod] != has {
					t.Errorf("%s had %s, and has %s", pod, has, after[pod])
				}
			}
		})
	}
}

// held is what each pod holds.
func held(q startup.Input) map[string]string {
	all := map[string]string{}
	for _, name := range []string{cpu, memory, allocated} {
		holders, _ := q.Holders(name)
		for _, h := range holders {
			all[h.Pod] += fmt.Sprint(h)
		}
	}
	return all
}

// Nodes whose kubelet was killed between two writes, and did not start again.
func TestKilled(t *testing.T) {
	f, err := os.Open("../../../testdata/moments/killed.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	nodes := 0
	for d := json.NewDecoder(f); d.More(); nodes++ {
		var node struct {
			Name, Release string
			Machine       json.RawMessage
			Files         map[string]string
		}
		if err := d.Decode(&node); err != nil {
			t.Fatal(err)
		}
		q := startup.Input{Releases: []string{node.Release}, Files: startup.Files{}, Config: config.OfFields(config.Config{
			CPUManagerPolicy: "static", ReservedSystemCPUs: "0", MemoryManagerPolicy: "Static", SystemReserved: map[string]string{"memory": "924Mi"},
			ReservedMemory: []startup.MemoryReservation{{Limits: map[string]string{"memory": "1Gi"}}},
		})}
		setMachine(t, &q, string(node.Machine))
		for name, content := range node.Files {
			q.Files[name] = []byte(content)
		}
		before := held(q)
		plan, err := remedy.Find(t.Context(), q)
		if err != nil || len(plan.Changes) != 1 || !plan.After.Starts || plan.Lossy() {
			t.Errorf("%s: got %+v, %v; want one change without a loss, with which the kubelet starts", node.Name, plan.Changes, err)
		}
		if after := held(plan.Input); fmt.Sprint(after) != fmt.Sprint(before) {
			t.Errorf("%s: pods had %v, and have %v", node.Name, before, after)
		}
	}
	if nodes < 4 {
		t.Errorf("only %d nodes", nodes)
	}
}

// Wherever a file of a node is truncated, and whichever of its bytes changes: a pod that
// is not said to lose anything keeps what it had, and the kubelet starts.
func TestFindNeverWrong(t *testing.T) {
	safe, all := 0, 0
	for _, file := range []string{cpu, memory} {
		good := healthy(t).Files[file]
		r := rand.New(rand.NewPCG(3, uint64(len(good))))
		for i := range effort.Times(30) {
			q := healthy(t)
			before := held(q)
			at := r.IntN(len(good))
			damage := fmt.Sprintf("%s cut at byte %d", file, at)
			if q.Files[file] = good[:at]; i%2 == 0 {
				blob := slices.Clone(good)
				blob[at] = byte(r.IntN(256))
				q.Files[file], damage = blob, fmt.Sprintf("%s, byte %d is %q", file, at, blob[at])
			}
			plan, err := remedy.Find(t.Context(), q)
			if err != nil || !plan.After.Starts {
				t.Errorf("%s: got error %v and start error %q, want the kubelet to start", damage, err, plan.After.Error)
				continue
			}
			all++
			c := plan.Change(file)
			if c != nil && c.Unread {
				continue
			}
			if c == nil || !c.Lossy() {
				safe++
			}
			after := held(plan.Input)
			for pod, has := range before {
				if after[pod] != has && (c == nil || !slices.ContainsFunc(c.Loses, func(h startup.Holder) bool { return h.Pod == pod })) {
					t.Errorf("%s: %s had %s, and has %s", damage, pod, has, after[pod])
				}
			}
		}
	}
	if t.Logf("%d of %d without a loss", safe, all); safe < all/3 {
		t.Errorf("only %d of %d without a loss", safe, all)
	}
}

func written(t *testing.T, name string) []byte {
	t.Helper()
	blob, err := os.ReadFile(filepath.Join("../../../testdata/kubelets", name))
	if err != nil {
		t.Fatal(err)
	}
	return blob
}
