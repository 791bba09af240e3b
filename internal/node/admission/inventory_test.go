package admission

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

const staticUID = "0123456789abcdef0123456789abcdef"

// testNode has CPUs 0-7 on one NUMA node, of which CPU 0 is reserved.
type testNode struct {
	*testing.T
	*startup.Input
}

func newTestNode(t *testing.T, release string) testNode {
	return testNode{t, &startup.Input{
		Releases: []string{release}, Previous: release, Running: &startup.Running{Alive: true}, Files: startup.Files{},
		Specs:   inventory.Specs{ByUID: map[string]*inventory.Spec{}},
		Machine: hardware{NUMA: 1, Cores: 8, Threads: 1, MemoryKiB: []uint64{16 << 20}, Huge2M: []uint64{0}}.machine(),
		Config:  config.OfFields(config.Config{CPUManagerPolicy: "static", ReservedSystemCPUs: "0"}),
	}}
}

func (n testNode) write(file string, content any) {
	blob, err := kubelet.Encode(content, n.Releases[0], nil)
	if err != nil {
		n.Fatal(err)
	}
	n.Files[file] = blob
}

func (n testNode) assignCPUs(uid, shared string, byContainer map[string]string) {
	n.write(startup.CPUManagerState, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: shared, Entries: map[string]map[string]string{uid: byContainer}})
}

func (n testNode) assignDevice(uid, container string) {
	n.write(startup.DeviceCheckpoint, &kubelet.DeviceState{
		PodDeviceEntries:  []kubelet.DeviceEntry{{PodUID: uid, ContainerName: container, ResourceName: "a.b/gpu", DeviceIDs: map[int64][]string{0: {"gpu-0"}}}},
		RegisteredDevices: map[string][]string{"a.b/gpu": {"gpu-0"}},
	})
}

func (n testNode) addSpec(uid, text string) *inventory.Spec {
	spec, err := inventory.ParseManifest([]byte("spec: {" + text + "}"))
	if err != nil {
		n.Fatal(err)
	}
	n.Specs.ByUID[uid] = spec
	return spec
}

func limited(name string, cpus int) string {
	return fmt.Sprintf("{name: %s, resources: {limits: {cpu: %d, memory: 1Gi}}}", name, cpus)
}

// expect compares the outcome of a restart, as "will UID REASON" and the like.
func (n testNode) expect(want ...string) {
	n.Helper()
	k := started(n.T, n.Input)
	if k == nil {
		n.Fatal("the kubelet does not start")
	}
	out := k.Restart()
	var got []string
	for _, l := range out.Losses {
		word, what := "may", "moved"
		if l.Certain {
			word = "will"
		}
		if l.Rejection != nil {
			what = l.Rejection.Reason
		} else if l.Unpinned {
			what = "unpinned"
		}
		got = append(got, word+" "+l.Pod+" "+what)
	}
	for _, u := range out.Unknown {
		got = append(got, "unknown "+u.Why)
	}
	for _, uid := range out.Replaced {
		got = append(got, "replaced "+uid)
	}
	if !slices.Equal(got, want) {
		n.Errorf("%s to %s %s: got %q, want %q", n.Previous, n.Releases[0], n.Settings().Version, got, want)
	}
}

func TestEmptyStatus(t *testing.T) {
	for release, readsUnstartedAsZero := range map[string]bool{"1.32": false, "1.33": true, "1.34": true, "1.35": false, "1.37": false} {
		ifZero := func(loss string) []string {
			if readsUnstartedAsZero {
				return []string{loss}
			}
			return nil
		}
		n := newTestNode(t, release)
		n.Running.Pods = []running.Pod{{UID: "db", Containers: []running.Container{{Name: "main", Runs: true}}}}
		n.assignCPUs("db", "0,4-7", map[string]string{"main": "1-2", "waits": "3"})
		n.expect()
		n.Config.SetFields(func(c *config.Config) { c.TopologyManagerPolicy, c.TopologyManagerScope = "single-numa-node", "pod" })
		n.expect(ifZero("will db TopologyAffinityError")...)

		// Nothing runs yet, and the file has no entry.
		n = newTestNode(t, release)
		n.Running.Pods = []running.Pod{{UID: "db"}}
		n.addSpec("db", "containers: ["+limited("waits", 1)+"]")
		n.expect(ifZero("will db unpinned")...)
		n.Config.SetFields(func(c *config.Config) {
			c.MemoryManagerPolicy, c.SystemReserved = "Static", map[string]string{"memory": "924Mi"}
		})
		n.Config.SetFields(func(c *config.Config) {
			c.ReservedMemory = []config.MemoryReservation{{Limits: map[string]string{"memory": "1Gi"}}}
		})
		n.expect(ifZero("will db UnexpectedAdmissionError")...)
	}
}

func TestEmptyStatusAfterUpgrade(t *testing.T) {
	n := newTestNode(t, "1.33")
	n.Config.SetFields(func(c *config.Config) { c.TopologyManagerPolicy, c.TopologyManagerScope = "single-numa-node", "pod" })
	n.Running.Pods = []running.Pod{{UID: "db", Containers: []running.Container{{Name: "main", Runs: true}, {Name: "init"}}}}
	n.assignCPUs("db", "0,3-7", map[string]string{"init": "1-2", "main": "1-2"})
	n.expect()
	n.Previous = "1.32"
	n.expect("will db TopologyAffinityError")
	// Without reuse of its CPUs, the container that has completed may be an app container.
	n.assignCPUs("db", "0,4-7", map[string]string{"init": "3", "main": "1-2"})
	n.expect("may db TopologyAffinityError")
	n.addSpec("db", "containers: ["+limited("init", 1)+", "+limited("main", 2)+"]")
	n.expect()
}

func TestStoppedContainerNeedsPlugin(t *testing.T) {
	for _, release := range []string{"1.31", "1.34", "1.37"} {
		n := newTestNode(t, release)
		n.assignDevice("gpu", "app")
		n.Running.Shared = []running.Pod{{UID: "gpu", Containers: []running.Container{{Name: "app", Runs: true}}}}
		n.expect()
		n.Running.Shared[0].Containers[0].Name = "download"
		n.expect("may gpu UnexpectedAdmissionError")
		n.Running.Shared[0].Containers = nil
		n.expect("may gpu UnexpectedAdmissionError")
	}
}

// Up to 1.35 a container that the allocation lacks may be an init container; later it is not in the pod.
func TestDeviceEntryOfUnlistedContainer(t *testing.T) {
	for release, want := range map[string][]string{"1.35": {"may gpu UnexpectedAdmissionError"}, "1.36": nil} {
		n := newTestNode(t, release)
		n.assignDevice("gpu", "unlisted")
		n.write(startup.AllocatedPods, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{
			"gpu": {ContainerResources: map[string]kubelet.Requirements{"app": {}}}}})
		n.Running.Shared = []running.Pod{{UID: "gpu", Containers: []running.Container{{Name: "app", Runs: true}}}}
		n.expect(want...)
	}
}

func TestRestartedContainerByPatch(t *testing.T) {
	for version, affected := range map[string]bool{"1.33.13": true, "1.34": true, "1.34.6": true, "1.34.7": false, "1.35.3": true, "1.35.4": false, "1.36": false} {
		n := newTestNode(t, version[:4])
		n.Config.SetFields(func(c *config.Config) { c.Version = version })
		n.assignDevice("gpu", "app")
		n.Running.Shared = []running.Pod{{UID: "gpu", Containers: []running.Container{{Name: "app", Runs: true, Starts: 2}}}}
		if affected {
			n.expect("may gpu UnexpectedAdmissionError")
		} else {
			n.expect()
		}
	}
}

// weighted has pods a, b, … without a running container, whose cgroups show these CPU requests.
func weighted(t *testing.T, cpus ...int) testNode {
	n := newTestNode(t, "1.32")
	for i, count := range cpus {
		milli := int64(count) * 1000
		n.Running.Shared = append(n.Running.Shared, running.Pod{UID: string(rune('a' + i)), MinMilliCPU: milli, MaxMilliCPU: milli})
	}
	return n
}

func TestTotals(t *testing.T) {
	cpus := []int{3, 3, 1}
	n := weighted(t, cpus...)
	n.expect()
	n.Config.SetFields(func(c *config.Config) { c.ReservedSystemCPUs = "0-2" })
	n.expect("may a OutOfcpu", "may b OutOfcpu", "may c OutOfcpu")
	// With creation times, b is the one too many, and c fits in its place.
	for i, pod := range n.Running.Shared {
		n.addSpec(pod.UID, fmt.Sprintf("containers: [{name: c, resources: {requests: {cpu: %d}}}]", cpus[i])).Created = time.Unix(int64(i+1), 0)
	}
	n.expect("may b OutOfcpu")
	n.Specs.ByUID["a"].Created = n.Specs.ByUID["b"].Created
	n.expect("may a OutOfcpu", "may b OutOfcpu", "may c OutOfcpu")
}

func TestOrderOfAdmissionFrom138(t *testing.T) {
	for _, c := range []struct {
		release, allocated string
		created            []int64
		want               []string
	}{
		{"1.37", "b", []int64{1, 2}, []string{"may b OutOfcpu"}},
		{"1.38", "b", []int64{1, 2}, []string{"may a OutOfcpu"}},
		{"1.37", "gone", []int64{1, 1}, []string{"may a OutOfcpu", "may b OutOfcpu"}},
		{"1.38", "gone", []int64{1, 1}, []string{"may b OutOfcpu"}},
	} {
		n := newTestNode(t, "1.37")
		for i, uid := range []string{"a", "b"} {
			n.Running.Shared = append(n.Running.Shared, running.Pod{UID: uid})
			n.addSpec(uid, "containers: [{name: c, resources: {requests: {cpu: 4}}}]").Created = time.Unix(c.created[i], 0)
		}
		entry := kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{"c": n.Specs.ByUID["a"].Containers[0].Resources}}
		n.write(startup.AllocatedPods, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{c.allocated: entry}})
		n.Releases = []string{c.release}
		n.expect(c.want...)
	}
}

func TestPodLimit(t *testing.T) {
	spec, err := inventory.ParseRequests("cpu=100m,memory=1Mi")
	if err != nil {
		t.Fatal(err)
	}
	n := weighted(t, 0, 0)
	n.Config.SetFields(func(c *config.Config) { c.MaxPods = 2 })
	n.expect()
	if fit := started(t, n.Input).Fit(NewPod(spec)); fit.Verdict != Rejected || fit.Rejection.Reason != "OutOfpods" {
		t.Errorf("a third pod: got %+v, want OutOfpods", fit)
	}
	n.Config.SetFields(func(c *config.Config) { c.MaxPods = 1 })
	n.expect("may a OutOfpods", "may b OutOfpods")

	n = weighted(t, make([]int, 9)...)
	n.Config.SetFields(func(c *config.Config) { c.PodsPerCore = 1 })
	if got := len(started(t, n.Input).Restart().Losses); got != 9 {
		t.Errorf("9 pods with one for each of 8 CPUs: %d are at risk, want 9", got)
	}
}

func TestShrinkingRoom(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*config.Config)
		want   string // without specs
	}{
		{"nothing", func(*config.Config) {}, ""},
		{"CPUs, which the weights bound", func(c *config.Config) { c.ReservedSystemCPUs = "0-1" }, ""},
		{"memory", func(c *config.Config) { c.KubeReserved = map[string]string{"memory": "1Gi"} }, "does not record"},
		{"storage, which is not simulated", func(c *config.Config) { c.KubeReserved = map[string]string{"ephemeral-storage": "1Gi"} }, ""},
	} {
		n := weighted(t, 1)
		before := Room{allocatable: started(t, n.Input).allocatable}
		n.Config.SetFields(c.change)
		if got := started(t, n.Input).UnknownAfterShrinking(before); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("less of %s: got %q, want %q", c.name, got, c.want)
		}
		n.addSpec("a", "containers: ["+limited("c", 1)+"]")
		if got := started(t, n.Input).UnknownAfterShrinking(before); got != "" {
			t.Errorf("less of %s, with specs: got %q, want a certain answer", c.name, got)
		}
	}
}

// The weight of a BestEffort pod leaves out its overhead, which admission counts.
func TestBestEffortPodMayHaveOverhead(t *testing.T) {
	n := weighted(t, 6, 0)
	n.Running.Shared[1].MaxMilliCPU = 2
	before := Room{allocatable: started(t, n.Input).allocatable}
	n.Config.SetFields(func(c *config.Config) { c.ReservedSystemCPUs = "0-1" })
	if got := started(t, n.Input).UnknownAfterShrinking(before); got == "" {
		t.Error("no CPU is left for overhead: got a certain answer, want an unknown one")
	}
	n.Config.SetFields(func(c *config.Config) { c.ReservedSystemCPUs = "0-2" })
	n.expect("may a OutOfcpu", "may b OutOfcpu")
}

func TestStaticPodGetsNewUID(t *testing.T) {
	n := newTestNode(t, "1.36")
	n.Running.Pods = []running.Pod{{UID: staticUID, Containers: []running.Container{{Name: "app", Runs: true}}}}
	n.expect()
	n.Previous = "1.37"
	n.assignCPUs("gone", "0-6", map[string]string{"app": "7"})
	n.expect("replaced " + staticUID)
	for last, want := range map[int]string{3: "moved", 4: "UnexpectedAdmissionError"} {
		all := cpuset.New(n.Machine.Online()...)
		own := cpuset.New(all.List()[1 : last+1]...)
		n.assignCPUs(staticUID, all.Difference(own).String(), map[string]string{"app": own.String()})
		n.expect("will " + staticUID + " " + want)
	}
}

func TestInventoryIsBuiltOnce(t *testing.T) {
	n := newTestNode(t, "1.36")
	n.Cache = new(startup.Cache)
	first := n.Inventory()
	if n.Inventory() != first {
		t.Error("the same evidence gives a new inventory, want the cached one")
	}
	n.assignCPUs("db", "0-6", map[string]string{"app": "7"})
	if n.Inventory().Pod("db") == nil {
		t.Error("the inventory lacks the pod of a changed file")
	}
}
