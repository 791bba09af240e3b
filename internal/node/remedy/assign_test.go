package remedy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

type requests = map[string]kubelet.Requirements

func guaranteed(cpus, gib int64) kubelet.Requirements {
	l := kubelet.ResourceList{"cpu": quantity.New(cpus, false, quantity.DecimalSI), "memory": quantity.New(gib<<30, false, quantity.BinarySI)}
	return kubelet.Requirements{Limits: l, Requests: l}
}

func onNUMA1(c running.Container) running.Container {
	c.NUMANodes = []int{1}
	return c
}

// waitingNode has lost its CPU and memory files. Pod a runs on CPUs 2-5, so that NUMA node 0 has
// CPUs 6-7 free, and node 1 has 8-15. Pod b is admitted with the given requests.
func waitingNode(t *testing.T, release string, b running.Pod, admitted requests) startup.Input {
	q := healthy(t)
	q.Releases, q.Files = []string{release}, startup.Files{cpu: {}, memory: {}}
	q.Config.SetFields(func(c *config.Config) { c.TopologyManagerPolicy = "single-numa-node" })
	b.UID = "b"
	q.Running = &startup.Running{Alive: true, Pods: []running.Pod{{UID: "a", Containers: []running.Container{container("app", 4, "2-5", "2-5")}}, b}}
	if admitted != nil {
		encode(t, &q, allocated, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{
			"a": {ContainerResources: requests{"app": guaranteed(4, 1)}}, "b": {ContainerResources: admitted}}})
	}
	return q
}

func entriesOfB(files startup.Files) string {
	var all []string
	for _, name := range []string{"init", "app", "log"} {
		cpus, blocks := has(files[cpu], cpu, "b", name), has(files[memory], memory, "b", name)
		if cpus+blocks != "" {
			all = append(all, strings.TrimSpace(name+" "+cpus+" "+blocks))
		}
	}
	return strings.Join(all, "; ")
}

func TestAssignWaiting(t *testing.T) {
	on := func(node int, gib uint64) string { return fmt.Sprintf("[{[%d] memory %d}]", node, gib<<30) }
	inInit := running.Pod{Containers: []running.Container{onNUMA1(container("init", 2, "8-9", "8-9"))}}
	weighed := inInit
	weighed.MinMilliCPU, weighed.MaxMilliCPU = 3950, 4050
	for _, tt := range []struct {
		name, release string
		b             running.Pod
		admitted      requests
		change        func(*testing.T, *startup.Input)
		want, loses   string
	}{
		{name: "no image", release: "1.34", admitted: requests{"app": guaranteed(2, 1)}, want: "app 6-7 " + on(0, 1)},
		{name: "aligned where both fit", release: "1.37", admitted: requests{"app": guaranteed(3, 1)}, want: "app 8-10 " + on(1, 1)},
		{name: "reuses its init container", release: "1.34", b: inInit, admitted: requests{"app": guaranteed(4, 2)},
			want: "init 8-9 " + on(1, 0) + "; app 8-11 " + on(1, 2)},
		{name: "an init container by its weight", release: "1.37", b: weighed, admitted: requests{"init": guaranteed(2, 1), "app": guaranteed(4, 2)},
			want: "init 8-9 " + on(1, 0) + "; app 8-11 " + on(1, 2)},
		{name: "perhaps a sidecar", release: "1.37", b: inInit, admitted: requests{"init": guaranteed(2, 1), "app": guaranteed(2, 1)},
			want: "init 8-9 " + on(1, 1) + "; app 6-7 " + on(0, 1)},
		{name: "pod scope", release: "1.37", admitted: requests{"app": guaranteed(2, 1), "log": guaranteed(1, 1)},
			change: func(_ *testing.T, q *startup.Input) {
				q.Config.SetFields(func(c *config.Config) { c.TopologyManagerScope = "pod" })
			},
			want: "app 8-9 " + on(1, 1) + "; log 10 " + on(1, 1)},
		{name: "near the memory of an intact file", release: "1.34", admitted: requests{"app": guaranteed(2, 1)},
			change: func(t *testing.T, q *startup.Input) {
				entry := func(node int) map[string][]kubelet.Block {
					return map[string][]kubelet.Block{"app": {{NUMAAffinity: []int{node}, Type: "memory", Size: 1 << 30}}}
				}
				st, err := startup.RebuildMemoryState(*q, &kubelet.MemoryState{PolicyName: "Static", Entries: kubelet.ContainerMemory{"a": entry(0), "b": entry(1)}})
				if err != nil {
					t.Fatal(err)
				}
				encode(t, q, memory, st)
			}, want: "app 8-9 " + on(1, 1)},
		{name: "by its spec", release: "1.32", b: inInit, change: func(_ *testing.T, q *startup.Input) {
			q.Specs.ByUID = map[string]*inventory.Spec{"b": {UID: "b", Containers: []inventory.ContainerSpec{
				{Name: "init", Role: inventory.Init, Resources: guaranteed(2, 1)}, {Name: "app", Role: inventory.App, Resources: guaranteed(2, 1)}}}}
		}, want: "init 8-9 " + on(1, 0) + "; app 8-9 " + on(1, 1)},
		{name: "never had an allocation file", release: "1.34", b: inInit, want: "init 8-9 " + on(1, 1)},
		{name: "lost its allocation file", release: "1.34", b: inInit, want: "init 8-9 " + on(1, 1), loses: "no file on the node lists them",
			change: func(t *testing.T, q *startup.Input) { encode(t, q, startup.ActuatedPods, &kubelet.AllocatedState{}) }},
		{name: "no requests", release: "1.32", loses: "no file on the node lists them"},
		{name: "more weight than its containers", release: "1.32", b: weighed, want: "init 8-9 " + on(1, 1), loses: "no file on the node lists them"},
		{name: "no room", release: "1.37", admitted: requests{"app": guaranteed(9, 1)}, loses: "no room is left for the pod's containers"},
		{name: "no room for an init container", release: "1.34", admitted: requests{"app": guaranteed(8, 40)},
			change: func(t *testing.T, q *startup.Input) {
				setMachine(t, q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[4294967296,68719476736]}`)
			}, want: "app 8-15 " + on(1, 40), loses: "init containers that nothing lists"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			q := waitingNode(t, tt.release, tt.b, tt.admitted)
			if tt.change != nil {
				tt.change(t, &q)
			}
			plan, err := remedy.Find(t.Context(), q)
			if err != nil || !plan.After.Starts {
				t.Fatalf("got %v, %s; want a plan with which the kubelet starts", err, plan.After.Error)
			}
			if got := entriesOfB(plan.Input.Files); got != tt.want {
				t.Errorf("pod b has %q; want %q", got, tt.want)
			}
			for _, c := range plan.Changes {
				if c.Lossy() != (tt.loses != "") || !strings.Contains(fmt.Sprint(c.Loses), tt.loses) || len(c.Waiting) != len(c.Loses) {
					t.Errorf("%s: %v lose, and %v wait; want the reason %q", c.File, c.Loses, c.Waiting, tt.loses)
				}
				evidence := c.Steps[len(c.Steps)-1].Evidence
				want := remedy.Evidence{Pod: "b", Container: "app", By: "simulated admission"}
				if strings.Contains(tt.want, "app") && !slices.Contains(evidence, want) {
					t.Errorf("%s: the evidence is %v; want %v among it", c.File, evidence, want)
				}
			}
		})
	}
}

// A missing file costs a pod that has not started something only if the kubelet reads its request as zero.
func TestMissingFileHurtsWaitingPod(t *testing.T) {
	for release, want := range map[string]int{"1.33": 2, "1.34": 2, "1.35": 0} {
		q := waitingNode(t, release, running.Pod{}, requests{"app": guaranteed(2, 1)})
		delete(q.Files, cpu)
		delete(q.Files, memory)
		starts, err := startup.Start(q)
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		for _, p := range problem.Find(q, starts[0]) {
			if slices.Contains(p.Waiting, "b") {
				got++
			}
		}
		if got != want {
			t.Errorf("kubelet %s: %d problems name pod b; want %d", release, got, want)
		}
	}
}
