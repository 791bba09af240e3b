package remedy_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

func TestRebuildOnlyWhatPodsNeed(t *testing.T) {
	missing := func(_ *testing.T, q *startup.Input) { runBurstable(q) }
	checkPlans(t, []planCase{
		{name: "no CPU file, and no pod is pinned", file: cpu, happen: missing},
		{name: "no memory file, and no pod is pinned", file: memory, happen: missing},
		{name: "an empty file", file: cpu, steps: "rebuild", says: "1 assignment is read from cgroups", omits: "effect:",
			happen: func(_ *testing.T, q *startup.Input) { runOnly(q, pinned(app, "2-3")); q.Files[cpu] = []byte{} }},
		{name: "the file that a kubelet has made anew", file: cpu, steps: "rebuild", omits: "effect:",
			happen: func(t *testing.T, q *startup.Input) { runOnly(q, pinned(app, "2-3")); cpuFile(t, q, "0-15", nil) }},
		{name: "a waiting pod's entry does not fit", file: memory, steps: "rebuild assign", says: "left out: large\neffect:", omits: "rules; these pods",
			happen: func(t *testing.T, q *startup.Input) {
				*q = waitingNode(t, "1.37", running.Pod{}, requests{"app": guaranteed(2, 1)})
				q.Running.Waiting = []string{"large"}
				memoryFile(t, q, kubelet.ContainerMemory{"large": memoryOnNode0(63)})
				q.Specs.ByUID = map[string]*inventory.Spec{"large": {UID: "large", Terminating: true}}
				q.Releases = []string{"1.34"}
			}},
	})
}

// The cgroups do not show the CPUs of a whole pod, so a rebuild takes them from the intact file.
func TestRebuildKeepsPodLevelCPUs(t *testing.T) {
	q := healthy(t)
	runOnly(&q, pinned("new", "12-13"))
	q.Files[cpu] = written(t, "cpu/1.37/static-pod-level+PLRM.json")
	q.Gates = map[string]bool{"PodLevelResourceManagers": true}
	files := planFor(t, q).Input.Files
	st := kubelet.Judge(files[cpu], kubelet.Options{FileName: cpu}).Content.(*kubelet.CPUState)
	if st.Entries["new"]["app"] != "12-13" || st.PodEntries[worker] != "10-11" {
		t.Errorf("got %s, want the new pod and the pod-level entries", files[cpu])
	}

	q.Gates = nil // the format now has no place for these entries
	for _, step := range planFor(t, q).Change(cpu).Steps {
		if step.Does == remedy.Rebuild && len(step.Changes) == 0 {
			t.Errorf("the plan has a rebuild without a result: %+v", step)
		}
	}
}

// A rebuilt memory file gives running pods their room first, and lists no pod without entries.
func TestRebuildPrefersRunningPods(t *testing.T) {
	q := healthy(t)
	runOnly(&q, pinned("a", "2-3"), running.Pod{UID: "large", Stopped: true}, running.Pod{UID: "unseen", Unknown: "no record"})
	memoryFile(t, &q, kubelet.ContainerMemory{"large": memoryOnNode0(63)})
	blob := planFor(t, q).Input.Files[memory]
	st := kubelet.Judge(blob, kubelet.Options{FileName: memory}).Content.(*kubelet.MemoryState)
	if pods := sorted.Keys(st.Entries); !slices.Equal(pods, []string{"a", "large"}) {
		t.Fatalf("the file lists the pods %v, want a and large", pods)
	}
	if ofA, ofLarge := st.Entries["a"]["app"][0], st.Entries["large"]["app"][0]; ofA.NUMAAffinity[0] != 0 || ofLarge.NUMAAffinity[0] != 1 {
		t.Errorf("got the blocks %v and %v, want the running pod to stay on NUMA node 0, and the stopped pod to move", ofA, ofLarge)
	}
}

// A container that has yet to start keeps its entry of a truncated memory file, if that entry matches its request.
func TestWaitingContainerKeepsReadableMemory(t *testing.T) {
	for name, tt := range map[string]struct {
		oldGiB uint64
		by     string
	}{
		"the requested size": {1, "old entry"},
		"another size":       {3, "simulated admission"},
	} {
		q := waitingNode(t, "1.34", running.Pod{}, requests{"app": guaranteed(2, 1)})
		memoryFile(t, &q, kubelet.ContainerMemory{"b": memoryOnNode0(tt.oldGiB), "z": memoryOnNode0(1)})
		cutAfter(&q, memory, `"z":{"app":[{"numaAffinity":[0]`)
		c := planFor(t, q).Change(memory)
		want := []remedy.Evidence{{Pod: "b", Container: "app", By: tt.by}}
		if got := c.Steps[len(c.Steps)-1].Evidence; !slices.Equal(got, want) || c.Lossy() {
			t.Errorf("%s: got the evidence %v and the losers %v, want %v and none", name, got, c.Loses, want)
		}
		if got := has(c.New, memory, "b", "app"); got != "[{[0] memory 1073741824}]" {
			t.Errorf("%s: the container has %s, want 1 GiB on NUMA node 0", name, got)
		}
	}
}

// addWaitingPod adds a Guaranteed pod that has a spec, but no cgroup yet.
func addWaitingPod(q *startup.Input, uid string, isStatic bool, resources kubelet.Requirements) {
	if q.Specs.ByUID == nil {
		q.Specs.ByUID = map[string]*inventory.Spec{}
	}
	q.Specs.ByUID[uid] = &inventory.Spec{UID: uid, Static: isStatic,
		Containers: []inventory.ContainerSpec{{Name: "app", Role: inventory.App, Resources: resources}}}
	q.Running.Waiting = append(q.Running.Waiting, uid)
}

// The entries of pods without a cgroup are dropped if the kubelet then rejects fewer pods. Static pods count first.
func TestUnusedEntriesMakeRoom(t *testing.T) {
	const api = "0123456789abcdef0123456789abcdef"
	// The static pod api needs 8 CPUs, and 6 are free.
	crowded := func(t *testing.T, q *startup.Input) {
		runOnly(q, pinned("a", "2-3"))
		cpuFile(t, q, "0-1,10-15", map[string]string{"a": "2-3", "old": "4-9"})
		memoryFile(t, q, kubelet.ContainerMemory{"a": memoryOnNode0(1)})
		addWaitingPod(q, api, true, guaranteed(8, 1))
	}
	finished := func(t *testing.T, q *startup.Input) { crowded(t, q); q.Running.Finished = []string{"old"} }
	checkPlans(t, []planCase{
		{name: "CPUs of a finished pod", file: cpu, happen: finished, steps: "adapt", says: "drop the entries of old"},
		{name: "the file without such entries", file: memory, happen: func(t *testing.T, q *startup.Input) {
			finished(t, q)
			q.Files[memory] = append(q.Files[memory], '\n') // a rewrite would show
		}},
		{name: "memory of a finished pod", file: memory, steps: "adapt", says: "reject " + api, happen: func(t *testing.T, q *startup.Input) {
			finished(t, q)
			cpuFile(t, q, "0-1,4-15", map[string]string{"a": "2-3"})
			all := map[string][]kubelet.Block{"app": {{NUMAAffinity: []int{1}, Type: "memory", Size: 63 << 30}}, "log": memoryOnNode0(62)["app"]}
			memoryFile(t, q, kubelet.ContainerMemory{"a": memoryOnNode0(1), "old": all})
		}},
		{name: "all pods fit", file: cpu, happen: func(t *testing.T, q *startup.Input) {
			finished(t, q)
			q.Specs.ByUID[api].Containers[0].Resources = guaranteed(6, 1)
		}},
	})

	// The three pods request more CPUs than the node has, and it is not known whether a or old is admitted first.
	q := healthy(t)
	crowded(t, &q)
	addWaitingPod(&q, "old", false, guaranteed(6, 1))
	c := planFor(t, q).Change(cpu)
	if c == nil || losersOf(*c) != "a old" || !slices.Equal(c.Waiting, []string{"old"}) {
		t.Errorf("got %+v, want room for the static pod at a risk to the running pod a and the waiting pod old", c)
	}
}

// The rebuilt allocated_pods_state lists the containers that the kubelet has given resources, and no others.
func TestRebuiltAllocationListsStartedContainers(t *testing.T) {
	q := withSpec(t, resizedNode(t, "1.37"), `{"requests":{"cpu":"9"}}`)
	spec := q.Specs.ByUID[app]
	spec.Containers = append(spec.Containers, inventory.ContainerSpec{Name: "late", Role: inventory.App, Resources: guaranteed(1, 1)})
	given := requests{"app": guaranteed(2, 1)}
	encode(t, &q, actuated, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{
		app: {ContainerResources: requests{"app": guaranteed(2, 1), "debugger": {}}}, "finished": {ContainerResources: given}}})
	q.Running.Finished = []string{"finished"}
	c := planFor(t, q).Change(allocated)
	if c == nil || !strings.Contains(c.What(), "resources that the containers were last given") {
		t.Fatalf("got %+v, want a rebuild from actuated_pods_state", c)
	}
	pods := kubelet.Judge(c.New, kubelet.Options{FileName: allocated}).Content.(*kubelet.AllocatedState).ByPod()
	if len(pods) != 1 || !slices.Equal(sorted.Keys(pods[app].ContainerResources), []string{"app"}) {
		t.Errorf("got %s, want only the container app of the running pod", c.New)
	}
}

func TestWhenAllocationsAreRebuilt(t *testing.T) {
	// A resize has left only CPU and memory in the entry of the pod worker.
	withHugePages := func(cgroupLimits map[string]uint64) func(*testing.T, *startup.Input) {
		return func(t *testing.T, q *startup.Input) {
			*q = withSpec(t, resizedNode(t, "1.37"), `{"requests":{"cpu":"9"}}`)
			setMachine(t, q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736],"hugepages":[[{"pageSizeKiB":2048,"numPages":512}]]}`)
			q.Running.Pods = []running.Pod{pinned(worker, "0-15")}
			q.Running.Pods[0].HugePages = cgroupLimits
			given := kubelet.PodResources{ContainerResources: requests{"app": guaranteed(2, 1)}}
			encode(t, q, actuated, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{app: given, worker: given}})
		}
	}
	checkPlans(t, []planCase{
		{name: "no pending resize", file: allocated,
			happen: func(t *testing.T, q *startup.Input) {
				*q = withSpec(t, resizedNode(t, "1.37"), `{"requests":{"cpu":"2"}}`)
			}},
		{name: "the release stores whole pods", file: allocated, happen: func(t *testing.T, q *startup.Input) { *q = resizedNode(t, "1.38") }},
		{name: "the cgroup allows no hugepages", file: allocated, happen: withHugePages(map[string]uint64{"hugepages-2Mi": 0}), steps: "rebuild"},
		{name: "the cgroup allows hugepages", file: allocated, happen: withHugePages(map[string]uint64{"hugepages-2Mi": 4 << 20}),
			steps: "rebuild", loses: worker},
		{name: "the cgroup does not show hugepages", file: allocated, happen: withHugePages(nil), steps: "rebuild", loses: worker},
	})
}
