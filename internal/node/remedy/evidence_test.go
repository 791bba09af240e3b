package remedy_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// container was created on the CPUs initial, with 1 GiB on NUMA node 0. It runs on now; "": it
// has ended.
func container(name string, asked int, initial, now string) running.Container {
	c := running.Container{Name: name, Asked: asked, Runs: now != "", NUMANodes: []int{0}, Memory: map[string]uint64{"memory": 1 << 30}}
	if c.CPUs, _ = cpuset.Parse(initial); c.Runs {
		c.InitialCPUs = c.CPUs
		c.CPUs, _ = cpuset.Parse(now)
	}
	return c
}

func crashing(c running.Container, gib uint64) running.Container {
	c.Crashes, c.Memory["memory"] = true, gib<<30
	return c
}

// Beside pod a on CPUs 2-3, pod b keeps what it has in a rebuilt file, or is named. CPUs 0-1 are
// reserved.
func TestRebuildEvidence(t *testing.T) {
	type containers = []running.Container
	app := container("app", 2, "4-5", "4-5")
	for _, tt := range []struct {
		name, file string
		b          containers
		shared     string // where a Burstable pod runs
		strict     bool
		entry      string // of b's first container
		loses      string // part of the reason; "": b loses nothing
	}{
		{name: "widened", file: cpu, b: containers{container("app", 2, "4-5", "0-15")}, loses: "runs on CPUs 0-15, but its CPU request is 2"},
		{name: "widened to the shared pool", file: cpu, b: containers{container("app", 2, "4-5", "0-1,4-15")}, loses: "but its CPU request is 2"},
		{name: "widened, with its memory", file: memory, b: containers{container("app", 2, "4-5", "0-15")}, entry: "[{[0] memory 1073741824}]"},
		{name: "never pinned", file: cpu, b: containers{container("app", 2, "0-15", "0-1,4-15")}},
		{name: "a pool as large as the request", file: cpu, b: containers{container("app", 2, "0-15", "0-1")}, shared: "0-1"},
		{name: "the same without a witness", file: cpu, b: containers{container("app", 2, "0-15", "0-1")}, loses: "its exclusive CPUs or the shared pool"},
		{name: "a strict pool of one CPU", file: cpu, b: containers{container("app", 1, "9", "9")}, shared: "9", strict: true, loses: "its exclusive CPUs or the shared pool"},
		{name: "an intruder", file: cpu, b: containers{app}, shared: "4-5", entry: "4-5"},
		{name: "a stranded CPU", file: cpu, b: containers{container("init", 1, "6", ""), app}, shared: "0-1,7-15", entry: "6"},
		{name: "a stale record", file: cpu, b: containers{container("init", 1, "6", ""), app}, shared: "0-1,6-15", entry: "4"},
		{name: "a stale shared cpuset", file: cpu, b: containers{container("init", 1, "6", ""), app}, shared: "0-1,4-15", entry: "6"},
		{name: "an offline CPU", file: cpu, b: containers{container("init", 1, "16", ""), app}, entry: "4"},
		{name: "another pod's CPU", file: cpu, b: containers{container("init", 1, "2", ""), app}, entry: "4"},
		{name: "more CPUs than its pod has", file: cpu, b: containers{container("init", 3, "3-5", ""), app}, loses: "another pod has its CPUs now"},
		{name: "a restart on an offline CPU", file: cpu, b: containers{crashing(container("log", 1, "16", ""), 1), app}, loses: "its CPU 16 is offline"},
		{name: "a restart on another pod's CPU", file: cpu, b: containers{crashing(container("log", 1, "2", ""), 1), app}, loses: "another pod has its CPUs now"},
		{name: "between two starts", file: cpu, b: containers{crashing(container("app", 2, "4-5", ""), 1)}, entry: "4-5"},
		{name: "the same without a record", file: memory, b: containers{{Name: "app", Crashes: true}}, loses: "the runtime has no record"},
		{name: "an init container that ran twice", file: memory, b: containers{app, crashing(container("init", 2, "4-5", ""), 1000)}, entry: "[{[0] memory 1073741824}]"},
		{name: "not started yet", file: cpu, loses: "no file on the node lists them"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			q := healthy(t)
			q.Files = startup.Files{tt.file: {}}
			if tt.strict {
				q.Config.SetFields(func(c *config.Config) {
					c.CPUManagerPolicyOptions = map[string]string{"strict-cpu-reservation": "true"}
				})
			}
			q.Running = &startup.Running{Alive: true, Pods: []running.Pod{
				{UID: "a", Containers: containers{container("app", 2, "2-3", "2-3")}}, {UID: "b", Containers: tt.b}}}
			if tt.shared != "" {
				q.Running.Shared = []running.Pod{{UID: "c", Containers: containers{container("app", 0, "", tt.shared)}}}
			}
			plan, err := remedy.Find(t.Context(), q)
			c := plan.Change(tt.file)
			if err != nil || c == nil || !plan.After.Starts || has(c.New, tt.file, "a", "app") == "" {
				t.Fatalf("got %+v, %v; want a plan with which the kubelet starts and a/app has an entry", plan, err)
			}
			if c.Lossy() != (tt.loses != "") || !strings.Contains(fmt.Sprint(c.Loses), tt.loses) {
				t.Errorf("loses: %v", c.Loses)
			}
			if tt.b != nil && has(c.New, tt.file, "b", tt.b[0].Name) != tt.entry {
				t.Errorf("got the file %s; want the entry %q for b", c.New, tt.entry)
			}
		})
	}
}

// A memory file that lacks a running pod keeps those without a process, as far as they fit.
func TestRebuildKeepsWaitingPods(t *testing.T) {
	q := healthy(t)
	book := func(entries kubelet.ContainerMemory) *kubelet.MemoryState {
		st, err := startup.RebuildMemoryState(q, &kubelet.MemoryState{PolicyName: "Static", Entries: entries})
		if err != nil {
			t.Fatal(err)
		}
		return st
	}
	entry := func(numa int, size uint64) map[string][]kubelet.Block {
		return map[string][]kubelet.Block{"app": {{NUMAAffinity: []int{numa}, Type: "memory", Size: size}}}
	}
	q.Files = startup.Files{}
	encode(t, &q, memory, book(kubelet.ContainerMemory{"pulling": entry(1, 1), "rebooted": entry(1, 1), "deleted": entry(1, 1),
		"large": entry(0, book(nil).MachineState[0].MemoryMap["memory"].Free)}))
	q.Running = &startup.Running{Alive: true, Waiting: []string{"large", "rebooted"}, Pods: []running.Pod{
		{UID: "a", Containers: []running.Container{container("app", 2, "2-3", "2-3")}}, {UID: "pulling", Stopped: true}}}
	plan, err := remedy.Find(t.Context(), q)
	c := plan.Change(memory)
	if err != nil || c == nil || !strings.HasSuffix(c.Basis(), ": large") {
		t.Fatalf("got %+v, %v; want a change whose basis ends with the pod large", c, err)
	}
	for pod, want := range map[string]bool{"a": true, "pulling": true, "rebooted": true, "deleted": false, "large": false} {
		if kept := strings.Contains(string(c.New), `"`+pod+`":`); kept != want {
			t.Errorf("%s is kept: %t", pod, kept)
		}
	}
}
