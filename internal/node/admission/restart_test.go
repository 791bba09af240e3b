package admission

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// busyNode has 64 CPUs and 64 GiB on each NUMA node, and a pod for each size of a completed
// init container. As far as CPUs last, each pod has a core.
func busyNode(t testing.TB, numa int, policy string, initMiB []uint64) *startup.Input {
	const release = "1.36"
	q := &startup.Input{
		Releases: []string{release}, Running: &startup.Running{Alive: true}, Files: startup.Files{},
		Machine: hardware{NUMA: numa, Cores: 32, Threads: 2, MemoryKiB: slices.Repeat([]uint64{64 << 20}, numa), Huge2M: make([]uint64, numa)}.machine(),
		Config: config.OfFields(config.Config{
			CPUManagerPolicy: "static", ReservedSystemCPUs: "0", MemoryManagerPolicy: "Static", SystemReserved: map[string]string{"memory": "924Mi"},
			ReservedMemory:        []config.MemoryReservation{{Limits: map[string]string{"memory": "1Gi"}}},
			MaxPods:               5000,
			TopologyManagerPolicy: policy, TopologyManagerPolicyOptions: map[string]string{"max-allowable-numa-nodes": "64"},
		}),
	}
	shared := cpuset.New(q.Machine.Online()...)
	cpus := &kubelet.CPUState{PolicyName: "static", Entries: map[string]map[string]string{}}
	mem := &kubelet.MemoryState{PolicyName: "Static", Entries: kubelet.ContainerMemory{}}
	for i, size := range initMiB {
		uid, node := fmt.Sprintf("%08d", i), (i+1)%numa
		if core := 31 - i/numa; core > 0 {
			own := cpuset.New(q.Machine.Nodes[node].Cores[core].Threads...)
			cpus.Entries[uid], shared = map[string]string{"init": own.String(), "app": own.String()}, shared.Difference(own)
		}
		mem.Entries[uid] = map[string][]kubelet.Block{"app": {{NUMAAffinity: []int{node}, Type: memory, Size: 64 << 20}}}
		q.Running.Pods = append(q.Running.Pods, running.Pod{UID: uid, Containers: []running.Container{
			{Name: "app", Runs: true}, {Name: "init", Memory: map[string]uint64{"memory": size << 20}},
		}})
	}
	cpus.DefaultCPUSet = shared.String()
	mem, err := startup.RebuildMemoryState(*q, mem)
	if err == nil {
		q.Files[startup.CPUManagerState], err = kubelet.Encode(cpus, release, nil)
	}
	if err == nil {
		q.Files[startup.MemoryManagerState], err = kubelet.Encode(mem, release, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// The shortcut and the sample of orders find a loss whenever some order has one.
func TestOrders(t *testing.T) {
	random, lossy := rand.New(rand.NewPCG(7, 7)), 0
	const nodes = 20
	for range nodes {
		sizes := make([]uint64, 3+random.IntN(allOrders-1))
		for i := range sizes {
			sizes[i] = 1 + random.Uint64N(240<<10/uint64(len(sizes)))
		}
		k := started(t, busyNode(t, 2, "none", sizes))
		var all []*podResult
		for _, r := range k.residents {
			all = append(all, &podResult{resident: r})
		}
		for _, order := range sorted.Permutations(all, math.MaxInt) {
			free := k.freeAtStart
			for _, one := range order {
				free = k.readmitPod(one, free, 0)
			}
		}
		want := slices.ContainsFunc(all, (*podResult).isRejectedOrMoved)
		if got := slices.ContainsFunc(k.readmitAll(k.residents), (*podResult).isRejectedOrMoved); got != want || k.err != nil {
			t.Errorf("init containers of %v MiB: loss %v, but %v over all orders (%v)", sizes, got, want, k.err)
		}
		if want {
			lossy++
		}
	}
	if lossy == 0 || lossy == nodes {
		t.Errorf("%d of %d nodes have a loss", lossy, nodes)
	}
}

func TestFullNode(t *testing.T) {
	for mib, lossy := range effort.FewOf(1, map[uint64]bool{64: false, 1800: false, 2020: true}) {
		out := started(t, busyNode(t, 8, "single-numa-node", slices.Repeat([]uint64{mib}, 250))).Restart()
		if out.Unknown != nil || (out.Losses != nil) != lossy || (out.Placeholders != nil) != lossy {
			t.Errorf("init containers of %d MiB: %d losses, unknown: %v", mib, len(out.Losses), out.Unknown)
		}
	}
}

func TestUnknownRequests(t *testing.T) {
	q := busyNode(t, 2, "none", []uint64{0})
	if out := started(t, q).Restart(); out.Losses != nil || out.Unknown != nil {
		t.Errorf("a record without a memory limit: %+v", out)
	}
	// With an unused NUMA node for each, the size of init containers does not matter.
	for pods, unknown := range map[int]int{1: 0, 2: 2} {
		q = busyNode(t, 3, "none", make([]uint64, pods))
		forgetEnded(q)
		if out := started(t, q).Restart(); out.Losses != nil || len(out.Unknown) != unknown {
			t.Errorf("%d pods without records: %+v", pods, out)
		}
	}
}

func TestNUMALimit(t *testing.T) {
	spec, err := inventory.ParseRequests("cpu=100,memory=100Gi")
	if err != nil {
		t.Fatal(err)
	}
	pod := NewPod(spec)
	k := started(t, busyNode(t, MaxNUMANodes, "restricted", []uint64{64}))
	if out, fit := k.Restart(), k.Fit(pod); out.Unknown != nil || fit.Containers == nil {
		t.Errorf("at the limit: %+v, %+v", out, fit)
	}
	for _, numa := range []int{MaxNUMANodes + 1, 34} {
		for _, policy := range []string{"none", "best-effort", "restricted", "single-numa-node"} {
			k = started(t, busyNode(t, numa, policy, []uint64{64}))
			out, fit := k.Restart(), k.Fit(pod)
			if why := errTooManyNodes.Error(); !slices.Equal(out.Unknown, []UnknownOutcome{{Why: why}}) || fit.Why != why || k.subsets[k.allNodes()] != nil {
				t.Errorf("%d NUMA nodes, %s: %+v, %+v", numa, policy, out, fit)
			}
		}
		// Pods that need no hint are judged on any machine.
		q := busyNode(t, numa, "best-effort", []uint64{64})
		q.Running.Pods[0].Containers = q.Running.Pods[0].Containers[:1]
		if out := started(t, q).Restart(); out.Unknown != nil || out.Losses != nil {
			t.Errorf("%d NUMA nodes, no hints: %+v", numa, out)
		}
	}
}

// BenchmarkRestart has 512 CPUs on 8 NUMA nodes, and an init container in every pod.
func BenchmarkRestart(b *testing.B) {
	var nodes [2]*startup.Input
	for i, pods := range []int{250, 2500} {
		nodes[i] = busyNode(b, 8, "single-numa-node", slices.Repeat([]uint64{8}, pods))
	}
	var start, admit [2]time.Duration
	for b.Loop() {
		for i, q := range nodes {
			began := time.Now()
			answers, err := startup.Start(*q)
			if err != nil || !answers[0].Starts {
				b.Fatal(err, answers)
			}
			start[i], began = start[i]+time.Since(began), time.Now()
			if out := New(q, &answers[0]).Restart(); out.Losses != nil || out.Unknown != nil {
				b.Fatal(out)
			}
			admit[i] += time.Since(began)
		}
	}
	b.ReportMetric(float64(admit[0])/float64(start[0]), "admission/start")
	b.ReportMetric(float64(admit[1])/float64(admit[0]), "2500pods/250pods")
}

// Two pods with 300Mi of hugepages each do not fit one NUMA node that has 512Mi.
func TestFirstMemoryAssignmentNeedsHugePagesOnRecord(t *testing.T) {
	const pages, size = "hugepages-2Mi", 300 << 20
	for name, c := range map[string]struct {
		machinePages        uint64
		podLimit, container map[string]uint64
		unknown, losses     int
	}{
		"a machine without hugepages": {},
		"pods without hugepages":      {machinePages: 256, podLimit: map[string]uint64{pages: 0}},
		"no hugetlb cgroup":           {machinePages: 256, unknown: 2},
		"only in the pod's cgroup":    {machinePages: 256, podLimit: map[string]uint64{pages: size}, unknown: 2},
		"no memory to assign":         {machinePages: 256, container: map[string]uint64{"memory": 0}},
		"in the runtime's record":     {256, map[string]uint64{pages: size}, map[string]uint64{pages: size}, 0, 2},
	} {
		t.Run(name, func(t *testing.T) {
			q := &startup.Input{
				Releases: []string{"1.31"}, Running: &startup.Running{Alive: true},
				Machine: hardware{NUMA: 1, Cores: 4, Threads: 1, MemoryKiB: []uint64{8 << 20}, Huge2M: []uint64{c.machinePages}}.machine(),
				Config: config.OfFields(config.Config{
					MemoryManagerPolicy: "Static", SystemReserved: map[string]string{"memory": "924Mi"},
					ReservedMemory: []config.MemoryReservation{{Limits: map[string]string{"memory": "1Gi"}}},
				}),
			}
			limits := map[string]uint64{"memory": 64 << 20}
			maps.Copy(limits, c.container)
			for _, uid := range []string{"a", "b"} {
				q.Running.Pods = append(q.Running.Pods, running.Pod{UID: uid, HugePages: c.podLimit,
					Containers: []running.Container{{Name: "app", Runs: true, Memory: limits}}})
			}
			starts, err := startup.Start(*q)
			if err != nil {
				t.Fatal(err)
			}
			if out := New(q, &starts[0]).Restart(); len(out.Unknown) != c.unknown || len(out.Losses) != c.losses {
				t.Errorf("got %+v, want %d unknown pods and %d losses", out, c.unknown, c.losses)
			}
		})
	}
}

// A manifest that was written again may have its old content, and then the pod keeps its UID and its CPUs.
func TestRejectionOfRewrittenStaticPodIsUncertain(t *testing.T) {
	const uid, release = "c143d0896faf43250c087b005a211970", "1.33"
	twoCPUs := kubelet.ResourceList{}
	twoCPUs[cpu], _ = kubelet.ParseQuantity("2")
	twoCPUs[memory], _ = kubelet.ParseQuantity("64Mi")
	state, err := kubelet.Encode(&kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0,3", Entries: map[string]map[string]string{uid: {"app": "1-2"}}}, release, nil)
	if err != nil {
		t.Fatal(err)
	}
	for manifest, want := range map[inventory.ManifestState]bool{inventory.Rewritten: false, inventory.Edited: true} {
		spec := &inventory.Spec{UID: uid, Static: true, Manifest: manifest,
			Containers: []inventory.ContainerSpec{{Name: "app", Role: inventory.App, Resources: kubelet.Requirements{Requests: twoCPUs, Limits: twoCPUs}}}}
		q := &startup.Input{
			Releases: []string{release}, Files: startup.Files{startup.CPUManagerState: state},
			Machine: hardware{NUMA: 1, Cores: 4, Threads: 1, MemoryKiB: []uint64{8 << 20}, Huge2M: []uint64{0}}.machine(),
			Config:  config.OfFields(config.Config{CPUManagerPolicy: "static", ReservedSystemCPUs: "0"}),
			Running: &startup.Running{Alive: true, Pods: []running.Pod{{UID: uid, Containers: []running.Container{{Name: "app", Runs: true}}}}},
			Specs:   inventory.Specs{ByUID: map[string]*inventory.Spec{uid: spec}},
		}
		starts, err := startup.Start(*q)
		if err != nil {
			t.Fatal(err)
		}
		if losses := New(q, &starts[0]).Restart().Losses; len(losses) != 1 || losses[0].Rejection == nil || losses[0].Certain != want {
			t.Errorf("%s: got %+v, want one rejection whose certainty is %v", manifest, losses, want)
		}
	}
}
