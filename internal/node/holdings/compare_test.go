package holdings_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

var online = cpuset.New(0, 1, 2, 3, 4, 5, 6, 7)

// node has the pinned pods a and b, and a pod in the shared pool. Nothing has changed for a day.
type node struct {
	holdings.Recorded
	holdings.Observed
	a, web *running.Container
}

func (n *node) pin(uid string, cpus cpuset.CPUSet) {
	n.CPU.Entries[uid] = map[string]string{"app": cpus.String()}
	n.Memory.Entries[uid] = map[string][]kubelet.Block{"app": {{NUMAAffinity: []int{0}, Type: "memory", Size: 100}}}
	n.Pods = append(n.Pods, running.Pod{UID: uid, Containers: []running.Container{{Name: "app", Runs: true, Created: n.At, Asked: cpus.Size(),
		CPUs: cpus, InitialCPUs: cpus, NUMANodes: []int{0}, EffectiveMems: cpuset.New(0), Memory: map[string]uint64{"memory": 100}}}})
	n.Changed = n.At
}

func newNode() *node {
	n := &node{Observed: holdings.Observed{Alive: true, KubeletRuns: true, At: time.Unix(1e9, 0),
		Shared: []running.Pod{{UID: "web", Containers: []running.Container{{Name: "app", Runs: true, Asked: 1, CPUs: cpuset.New(0, 5, 6, 7)}}}}}}
	n.CPU = &kubelet.CPUState{PolicyName: "static", Entries: map[string]map[string]string{}}
	n.Memory = &kubelet.MemoryState{PolicyName: "Static", Entries: kubelet.ContainerMemory{}}
	n.pin("a", cpuset.New(1, 2))
	n.pin("b", cpuset.New(3, 4))
	n.a, n.web, n.At = &n.Pods[0].Containers[0], &n.Shared[0].Containers[0], n.At.Add(24*time.Hour)
	return n
}

func (n *node) compare() (kinds []holdings.Kind, victims []string) {
	for _, m := range holdings.Compare(n.Recorded, &n.Observed, online) {
		kinds, victims = append(kinds, m.Kind), append(victims, m.Victims...)
	}
	return kinds, victims
}

func TestCompare(t *testing.T) {
	type kinds = []holdings.Kind
	unpin := func(n *node) { delete(n.CPU.Entries, "a"); n.a.CPUs, n.a.InitialCPUs = n.web.CPUs, n.web.CPUs }
	initUnbound := func(n *node) {
		entries := n.Memory.Entries["a"]
		entries["later"], entries["app"] = entries["app"], []kubelet.Block{{NUMAAffinity: []int{0}, Type: "memory"}}
		n.a.EffectiveMems = cpuset.New(0, 1)
	}
	for _, tt := range []struct {
		name    string
		change  func(*node)
		want    kinds
		victims []string
	}{
		{"healthy", func(*node) {}, nil, nil},
		{"moved", func(n *node) { n.a.CPUs = cpuset.New(3, 4) }, kinds{holdings.OtherCPUs}, []string{"b"}},
		{"no cpuset", func(n *node) { n.a.CPUs = cpuset.New() }, kinds{holdings.OtherCPUs}, []string{"b"}},
		{"restricted by a parent", func(n *node) { n.a.EffectiveCPUs = cpuset.New(1) }, kinds{holdings.OtherCPUs}, nil},
		{"intruder", func(n *node) { n.web.CPUs = online }, kinds{holdings.Intruder}, []string{"a", "b"}},
		{"kept out by a partition", func(n *node) { n.web.CPUs, n.web.EffectiveCPUs = online, n.web.CPUs }, nil, nil},
		{"a slow reconciler", func(n *node) { n.web.CPUs, n.ReconcilePeriod = online, 20*time.Hour }, nil, nil},
		{"policy none", func(n *node) { n.CPU = &kubelet.CPUState{PolicyName: "none"} }, nil, nil},
		{"no CPU entry", unpin, kinds{holdings.NoCPUEntry}, nil},
		{"pod-level resources", func(n *node) {
			unpin(n)
			n.Allocated = map[string]kubelet.PodResources{"a": {PodLevelResources: &kubelet.Requirements{}}}
		}, nil, nil},
		{"no memory entry", func(n *node) { delete(n.Memory.Entries, "a"); n.a.NUMANodes = nil }, kinds{holdings.NoMemoryEntry}, nil},
		{"resized", func(n *node) { n.a.Asked, n.a.Memory["memory"] = 3, 200 }, kinds{holdings.OtherCPUCount, holdings.OtherMemorySize}, nil},
		{"a running init container", func(n *node) {
			n.Memory.Entries["a"]["later"], n.a.Memory["memory"] = n.Memory.Entries["a"]["app"], 200
		}, nil, nil},
		{"not bound", func(n *node) { n.a.EffectiveMems = cpuset.New(0, 1) }, kinds{holdings.OtherNUMANodes}, nil},
		{"an init container from before the policy", func(n *node) { initUnbound(n); n.a.NUMANodes = nil }, nil, nil},
		{"an init container that has lost its binding", initUnbound, kinds{holdings.OtherNUMANodes}, nil},
		{"an app container from before the policy", func(n *node) {
			n.a.EffectiveMems, n.a.NUMANodes = cpuset.New(0, 1), nil
		}, kinds{holdings.OtherNUMANodes}, nil},
		{"cpuset.mems unknown", func(n *node) { n.a.EffectiveMems = cpuset.New() }, nil, nil},
		{"just created", func(n *node) { n.a.CPUs, n.a.Created = online, n.At }, nil, nil},
	} {
		n := newNode()
		tt.change(n)
		for _, n.Changed = range []time.Time{n.Changed, n.At} { // other pods that come and go hide nothing
			if got, victims := n.compare(); !slices.Equal(got, tt.want) || !slices.Equal(victims, tt.victims) {
				t.Errorf("%s, changed %v ago: %v, victims %v", tt.name, n.At.Sub(n.Changed), got, victims)
			}
		}
	}
}

// Pods come and go. The kubelet updates shared containers every 10 seconds, and a deleted pod
// loses its entries some seconds before its container ends.
func TestBusyNode(t *testing.T) {
	n, r := newNode(), rand.New(rand.NewPCG(1, 2))
	free, ends, lagged := n.web.CPUs, map[string]int{}, 0
	for second := range 5000 {
		n.At = n.At.Add(time.Second)
		n.Pods = slices.DeleteFunc(n.Pods, func(p running.Pod) bool { return ends[p.UID] > 0 && ends[p.UID] <= second })
		switch event := r.IntN(30); {
		case event == 0 && free.Size() > 1:
			cpus := cpuset.New(free.List()[1])
			n.pin(fmt.Sprint(second), cpus)
			free = free.Difference(cpus)
		case event == 1 && len(n.Pods) > 0 && ends[n.Pods[0].UID] == 0:
			p := n.Pods[0]
			delete(n.CPU.Entries, p.UID)
			delete(n.Memory.Entries, p.UID)
			free, ends[p.UID], n.Changed = free.Union(p.Containers[0].CPUs), second+1+r.IntN(30), n.At
		}
		if second%10 == 0 {
			n.web.CPUs = free
		}
		if !n.web.CPUs.IsSubsetOf(free) {
			lagged++
		}
		if kinds, _ := n.compare(); kinds != nil {
			t.Fatalf("second %d: %v", second, kinds)
		}
	}
	if lagged < 100 {
		t.Errorf("the shared container lagged only %d times", lagged)
	}
}

func TestCovers(t *testing.T) {
	n := newNode()
	n.Memory, n.Allocated = nil, map[string]kubelet.PodResources{}
	for _, cpus := range []string{"500m", "2"} {
		amount, _ := kubelet.ParseQuantity(cpus)
		list := kubelet.ResourceList{"cpu": amount, "memory": amount}
		n.Allocated[cpus] = kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{"app": {Requests: list, Limits: list}}}
	}
	for pod, want := range map[string]bool{"a": true, "500m": true, "2": false, "unknown": false} {
		if n.Covers(pod) != want {
			t.Errorf("pod %s: want %t", pod, want)
		}
	}
}
