package remedy_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

const (
	devices, claims, actuated = startup.DeviceCheckpoint, startup.DRAManagerState, startup.ActuatedPods

	twoMoreCPUs = `{"sockets":2,"coresPerNuma":9,"memoryPerNuma":[68719476736]}`
)

// planCase is something that happens to a healthy node, and what the plan must then do with one file.
type planCase struct {
	name, file string
	happen     func(t *testing.T, q *startup.Input)
	steps      string // the remedies in order; "": the file stays as it is
	loses      string // the sorted UIDs of the pods that may lose something; "?" stands for pods that cannot be named
	says       string // a part of the plan's text
	omits      string // what the plan's text must not contain
}

func checkPlans(t *testing.T, cases []planCase) {
	for _, tt := range cases {
		t.Run(tt.name, func(t *testing.T) {
			q := healthy(t)
			tt.happen(t, &q)
			var c remedy.Change
			if planned := planFor(t, q).Change(tt.file); planned != nil {
				c = *planned
			}
			text := textOf(c)
			if got := stepsOf(c); got != tt.steps || losersOf(c) != tt.loses {
				t.Errorf("got the steps %q and the losers %q, want %q and %q:\n%s", got, losersOf(c), tt.steps, tt.loses, text)
			}
			if !strings.Contains(text, tt.says) || (tt.omits != "" && strings.Contains(text, tt.omits)) {
				t.Errorf("want %q and not %q in:\n%s", tt.says, tt.omits, text)
			}
		})
	}
}

func planFor(t *testing.T, q startup.Input) *remedy.Plan {
	t.Helper()
	plan, err := remedy.Find(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return &plan
}

func stepsOf(c remedy.Change) string {
	var steps []string
	for _, step := range c.Steps {
		steps = append(steps, step.Does)
	}
	return strings.Join(steps, " ")
}

func losersOf(c remedy.Change) string {
	if !c.Lossy() {
		return ""
	}
	var pods []string
	for _, h := range c.Loses {
		pods = append(pods, h.Pod)
	}
	if c.Unread {
		pods = append(pods, "?")
	}
	return strings.Join(sorted.Unique(pods), " ")
}

// textOf returns all that a plan says about a change, with a label before each line.
func textOf(c remedy.Change) string {
	var text strings.Builder
	for _, step := range remedy.WithAccounts(c).Steps {
		fmt.Fprintf(&text, "%s: %s\nbasis: %s\n", step.Does, step.What, step.Basis)
		for _, line := range step.Edit {
			fmt.Fprintln(&text, "edit:", line)
		}
		for _, line := range step.Effect {
			fmt.Fprintln(&text, "effect:", line)
		}
	}
	return text.String()
}

// pinned returns a pod whose container app runs on two exclusive CPUs.
func pinned(uid, cpus string) running.Pod {
	return running.Pod{UID: uid, Containers: []running.Container{container("app", 2, cpus, cpus)}}
}

// runOnly lets only these Guaranteed pods run, and removes all state files.
func runOnly(q *startup.Input, pods ...running.Pod) {
	q.Files, q.Running = startup.Files{}, &startup.Running{Alive: true, Pods: pods}
}

// runBurstable lets only the Burstable pod app run.
func runBurstable(q *startup.Input) {
	runOnly(q)
	q.Running.Shared = []running.Pod{{UID: app, Containers: []running.Container{container("app", 0, "", "0-15")}}}
}

// cpuFile writes a CPU file in which each pod has one container, app.
func cpuFile(t *testing.T, q *startup.Input, shared string, cpusByPod map[string]string) {
	t.Helper()
	st := &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: shared, Entries: map[string]map[string]string{}}
	for pod, cpus := range cpusByPod {
		st.Entries[pod] = map[string]string{"app": cpus}
	}
	encode(t, q, cpu, st)
}

// memoryOnNode0 returns the entries of a pod whose container app has this much memory on NUMA node 0.
func memoryOnNode0(gib uint64) map[string][]kubelet.Block {
	return map[string][]kubelet.Block{"app": {{NUMAAffinity: []int{0}, Type: "memory", Size: gib << 30}}}
}

// memoryFile writes a memory file with these entries, and the totals that follow from them.
func memoryFile(t *testing.T, q *startup.Input, entries kubelet.ContainerMemory) {
	t.Helper()
	st, err := startup.RebuildMemoryState(*q, &kubelet.MemoryState{PolicyName: "Static", Entries: entries})
	if err != nil {
		t.Fatal(err)
	}
	encode(t, q, memory, st)
}

// cutAfter truncates a file after the first occurrence of text.
func cutAfter(q *startup.Input, file, text string) {
	at := bytes.Index(q.Files[file], []byte(text))
	if at < 0 {
		panic(file + " has no " + text)
	}
	q.Files[file] = q.Files[file][:at+len(text)]
}

// editBeyondRestoring gives two pods other CPUs and renames a container. No search can undo that many edits.
func editBeyondRestoring(q *startup.Input) {
	edit(q, cpu, "8,10,12", "8,10,13")
	edit(q, cpu, "11,13-15", "11-12,14-15")
	edit(q, cpu, "sidecar", "proxy")
	edit(q, cpu, "log", "audit")
}

// CPUs that the file does not name join the shared pool without consent only if nothing suggests that a pod has them.
func TestUnlistedCPUs(t *testing.T) {
	withBackup := func(file, shared, cpusOfApp string) func(*testing.T, *startup.Input) {
		return func(t *testing.T, q *startup.Input) {
			cpuFile(t, q, shared, map[string]string{app: cpusOfApp})
			q.Backups, q.Files = startup.Files{file + ".old": q.Files[file]}, startup.Files{}
			cpuFile(t, q, "0-13", nil)
		}
	}
	checkPlans(t, []planCase{
		{name: "the highest CPUs", file: cpu, steps: "adapt", says: "add CPUs 14-15 to the shared pool",
			happen: func(t *testing.T, q *startup.Input) { q.Files = startup.Files{}; cpuFile(t, q, "0-13", nil) }},
		{name: "CPUs in the middle", file: cpu, steps: "adapt", loses: "?",
			happen: func(t *testing.T, q *startup.Input) { q.Files = startup.Files{}; cpuFile(t, q, "0-3,6-15", nil) }},
		{name: "a backup assigns them", file: cpu, happen: withBackup(cpu, "0-13", "14-15"), steps: "adapt", loses: app},
		{name: "a backup assigns other CPUs", file: cpu, happen: withBackup(cpu, "0-1,4-13", "2-3"), steps: "adapt"},
		{name: "a backup of the memory file", file: cpu, happen: withBackup(memory, "0-13", "14-15"), steps: "adapt"},
	})
}

func TestAdaptation(t *testing.T) {
	checkPlans(t, []planCase{
		{name: "a pod's CPU is offline", file: cpu, steps: "adapt", loses: worker, says: "bringing them back online",
			happen: func(t *testing.T, q *startup.Input) {
				setMachine(t, q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736],"offline":[12]}`)
			}},
		{name: "a pod's CPU is reserved", file: cpu, steps: "adapt", loses: app, omits: "online",
			happen: func(_ *testing.T, q *startup.Input) {
				q.Config.SetFields(func(c *config.Config) { c.ReservedSystemCPUs = "0-2" })
			}},
		{name: "a conversion alone would not help", file: cpu, steps: "adapt", happen: func(t *testing.T, q *startup.Input) {
			q.Files[cpu] = written(t, "cpu/1.29/static-3pods.json")
			setMachine(t, q, twoMoreCPUs)
		}},
		{name: "the memory file has lost a pod", file: memory, steps: "adapt", loses: main + " " + worker, says: "no owner for some used memory",
			happen: func(t *testing.T, q *startup.Input) {
				memoryFile(t, q, kubelet.ContainerMemory{app: memoryOnNode0(4), worker: memoryOnNode0(3)})
				st := kubelet.Judge(q.Files[memory], kubelet.Options{FileName: memory}).Content.(*kubelet.MemoryState)
				delete(st.Entries, worker)
				encode(t, q, memory, st)
			}},
	})
}

// An empty file needs consent exactly if a pod may need what the old file had, and the plan gives the reason.
func TestRenewal(t *testing.T) {
	const unavoidable = "cannot be repaired without a loss"
	checkPlans(t, []planCase{
		{name: "policy turned off", file: cpu, steps: "renew", loses: main + " " + worker + " " + app, says: unavoidable,
			happen: func(_ *testing.T, q *startup.Input) {
				q.Config.SetFields(func(c *config.Config) { c.CPUManagerPolicy = "none" })
			}},
		{name: "no pod was admitted", file: cpu, steps: "renew", says: "no pod has exclusive CPUs", happen: func(t *testing.T, q *startup.Input) {
			q.Files = startup.Files{cpu: {}}
			encode(t, q, allocated, new(kubelet.AllocatedState))
		}},
		{name: "only the CPU policy is static", file: memory, steps: "renew", says: "assigns nothing", happen: func(_ *testing.T, q *startup.Input) {
			q.Files[memory] = []byte{}
			q.Config.SetFields(func(c *config.Config) { c.MemoryManagerPolicy, c.ReservedMemory = "None", nil })
		}},
		{name: "only the memory policy is static", file: memory, steps: "renew", loses: "?", happen: func(_ *testing.T, q *startup.Input) {
			q.Files = startup.Files{memory: {}}
			q.Config.SetFields(func(c *config.Config) { c.CPUManagerPolicy = "none" })
		}},
		{name: "no pod is pinned", file: cpu, steps: "renew", says: "no running container is affected",
			happen: func(_ *testing.T, q *startup.Input) { runBurstable(q); q.Files[cpu] = []byte{} }},
		{name: "no DRA driver", file: claims, steps: "renew", says: "no DRA driver",
			happen: func(_ *testing.T, q *startup.Input) { q.Files[claims], q.DRADrivers = []byte{}, startup.DriversAbsent }},
		{name: "no container restarts for a resize", file: actuated, steps: "renew", says: "no running container has resizePolicy RestartContainer",
			happen: func(t *testing.T, q *startup.Input) {
				*q = withSpec(t, resizedNode(t, "1.37"), `{"requests":{"cpu":"2"}}`)
				q.Files[actuated] = []byte{}
			}},
		{name: "allocations lost in a power cut", file: allocated, steps: "renew", says: "effect: if a pod has a pending resize",
			happen: func(_ *testing.T, q *startup.Input) { q.Files[allocated], q.Running = []byte{}, new(startup.Running) }},
	})
}

// A device file cannot be rebuilt, so it is emptied only if the node shows that no pod has a device.
func TestDamagedDeviceFile(t *testing.T) {
	node := func(resources, owner string) func(*testing.T, *startup.Input) {
		return func(t *testing.T, q *startup.Input) {
			*q = withSpec(t, resizedNode(t, "1.37"), resources)
			if owner == "" {
				q.Files[devices] = []byte{}
				return
			}
			entry := kubelet.DeviceEntry{PodUID: owner, ContainerName: "app", ResourceName: "example.com/gpu", DeviceIDs: map[int64][]string{0: {"a"}}}
			encode(t, q, devices, &kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{entry}})
			cutAfter(q, devices, `"AllocResp":null}`)
		}
	}
	const plain, withGPU = `{"requests":{"cpu":"2"}}`, `{"requests":{"cpu":"2","example.com/gpu":"1"}}`
	checkPlans(t, []planCase{
		{name: "empty, and no pod requests a device", file: devices, happen: node(plain, ""), steps: "renew", says: "no pod requests a device"},
		{name: "empty, and a pod requests a device", file: devices, happen: node(withGPU, "")},
		{name: "it names a pod that has left", file: devices, happen: node(plain, worker), steps: "renew"},
		{name: "it names a running pod", file: devices, happen: node(plain, app), steps: "renew", loses: "?"},
	})
}

func TestSalvage(t *testing.T) {
	pasted := func(before, after string) func(*testing.T, *startup.Input) {
		return func(_ *testing.T, q *startup.Input) {
			editBeyondRestoring(q)
			q.Files[cpu] = slices.Concat([]byte(before), q.Files[cpu], []byte(after))
		}
	}
	const keepsEdit = "edit: no checksum confirms these entries"
	checkPlans(t, []planCase{
		{name: "edited", file: cpu, happen: pasted("", ""), steps: "salvage", loses: "?", says: keepsEdit},
		{name: "pasted with a prompt", file: cpu, happen: pasted("$ cat cpu_manager_state\n", ""), steps: "salvage", loses: "?", says: "without a loss"},
		{name: "two different states", file: cpu, steps: "renew", loses: main + " " + worker + " " + app,
			happen: pasted("", string(written(t, "cpu/1.37/static-1pod-1ctr.json")))},
		{name: "no checksum, and pods may run", file: cpu, steps: "salvage", loses: "?", happen: func(t *testing.T, q *startup.Input) {
			q.Files = startup.Files{cpu: []byte(`{"policyName":"static","defaultCpuSet":"0-1,4-15","entries":{"a":{"app":"2-3"}}}`)}
			setMachine(t, q, twoMoreCPUs)
		}},
		{name: "truncated, and one pod has a claim", file: claims, steps: "salvage", loses: app, happen: func(t *testing.T, q *startup.Input) {
			runBurstable(q)
			*q = withSpec(t, *q, "{}")
			q.Releases, q.Specs.Listed, q.Specs.ByUID[app].Claims = []string{"1.30"}, true, 1
			q.Config.SetFields(func(c *config.Config) { c.FeatureGates = map[string]bool{"DynamicResourceAllocation": true} })
			q.Files[claims] = written(t, "dra/1.30/2claims.json")
			cutAfter(q, claims, "}]")
		}},
	})
}

func TestRestorationNamesWhatItUndoes(t *testing.T) {
	editOlderCopy := func(q *startup.Input) { edit(q, cpu, `"worker":"8,10,12"`, `"worker":"8,10,13"`) }
	checkPlans(t, []planCase{
		{name: "a value in the copy for older kubelets", file: cpu, steps: "restore", says: "8,10,12", omits: "undo this damage",
			happen: func(_ *testing.T, q *startup.Input) { q.Releases = []string{"1.36"}; editOlderCopy(q) }},
		{name: "an edit beside a syntax error", file: cpu, steps: "restore",
			says: "effect: in the copy for older kubelets, change the CPUs of container worker",
			happen: func(_ *testing.T, q *startup.Input) {
				editOlderCopy(q)
				edit(q, cpu, `,"data"`, `;"data"`)
			}},
	})
}

// Plans go to logs and the journal, so they must not quote what a device plugin has returned.
func TestRestorationHidesPluginData(t *testing.T) {
	q := healthy(t)
	encode(t, &q, devices, &kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{
		{PodUID: app, ContainerName: "app", ResourceName: "example.com/gpu", AllocResp: []byte("\n\x0f\n\x05TOKEN\x12\x06s3cr3t")}}})
	edit(&q, devices, "Cg8KBVRP", "Cg8KBVRQ")
	c := planFor(t, q).Change(devices)
	if c == nil || !c.OnlyRestores() {
		t.Fatalf("got %+v, want a restoration", c)
	}
	if undone := c.Steps[0].Undone; undone.Old != secret.Hidden || undone.New != secret.Hidden {
		t.Errorf("the plan shows the values %q and %q, want both to be hidden", undone.Old, undone.New)
	}
}

func TestFindRestoresDoesNotConvert(t *testing.T) {
	q := healthy(t)
	q.Files = startup.Files{cpu: written(t, "cpu/1.36/none-empty+PLRM.json")}
	q.Releases = []string{"1.35"}
	q.Config.SetFields(func(c *config.Config) { c.CPUManagerPolicy = "none" })
	if plan, err := remedy.FindRestores(t.Context(), q); err != nil || len(plan.Changes) > 0 {
		t.Errorf("got %+v, %v; want no change of an intact file", plan.Changes, err)
	}
}

func TestRestoredNodeKeepsIntactFiles(t *testing.T) {
	q := healthy(t)
	q.Files[cpu] = written(t, "cpu/1.29/static-3pods.json")
	if got := planFor(t, q).Restored.Files[cpu]; !bytes.Equal(got, q.Files[cpu]) {
		t.Errorf("got %s, want the file as it is", got)
	}
}

func TestFilesAreChangedForOneRelease(t *testing.T) {
	q := healthy(t)
	q.Releases = []string{"1.36", "1.37"}
	if _, err := remedy.Find(t.Context(), q); err == nil {
		t.Error("Find accepts two releases")
	}
}
