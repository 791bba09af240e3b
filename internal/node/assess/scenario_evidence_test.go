package assess

import (
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestAPIServerMayDependOnTheKubelet(t *testing.T) {
	apiServer := func(state inventory.State) *inventory.Pod {
		return &inventory.Pod{UID: "a", Presence: inventory.Exists, Spec: &inventory.Spec{Name: "kube-apiserver", Static: true},
			Containers: []inventory.Container{{State: state}}}
	}
	plain := func(*node.Snapshot) {}
	for name, c := range map[string]struct {
		pod    *inventory.Pod
		change factChange
		want   bool
	}{
		"its pod is down":     {apiServer(inventory.NotRunning), plain, true},
		"its pod runs":        {apiServer(inventory.Running), plain, false},
		"the kubelet works":   {apiServer(inventory.NotRunning), kubeletWorks, false},
		"another has replied": {apiServer(inventory.NotRunning), func(n *node.Snapshot) { n.Specs.Listed = true }, false},
		"a worker":            {&inventory.Pod{UID: "a"}, plain, false},
		"a k3s server":        {&inventory.Pod{UID: "a"}, func(n *node.Snapshot) { n.Service = "k3s.service" }, true},
	} {
		s := scenarioOfPods(c.pod)
		c.change(s.Node)
		if got := s.mayLackAPIServer(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestLatePluginIsOnlyAWarningForAPodWithoutApp(t *testing.T) {
	const warns, counts, passes = "a warning", "a risk", "nothing"
	for name, c := range map[string]struct {
		state                    inventory.State
		cause                    admission.Cause
		terminating, kubeletRuns bool
		want                     string
	}{
		"no container runs":              {inventory.NotStarted, admission.PluginLate, false, true, warns},
		"an app runs":                    {inventory.Running, admission.PluginLate, false, true, counts},
		"another reason":                 {inventory.NotStarted, admission.Overcommitted, false, true, counts},
		"the pod is being removed":       {inventory.Running, admission.PluginLate, true, true, passes},
		"no kubelet removes it":          {inventory.Running, admission.PluginLate, true, false, counts},
		"its app is still shutting down": {inventory.Running, admission.Overcommitted, true, true, counts},
	} {
		s := scenarioOfPods(&inventory.Pod{UID: "a", Presence: inventory.Exists, Spec: &inventory.Spec{Terminating: c.terminating},
			Containers: []inventory.Container{{State: c.state}}})
		s.Node.Running.KubeletRuns = c.kubeletRuns
		rejection := &admission.Rejection{Cause: c.cause}
		for kind, out := range map[string]admission.Outcome{
			"loss":  {Losses: []admission.Loss{{Pod: "a", Rejection: rejection}}},
			"doubt": {Unknown: []admission.UnknownOutcome{{Pod: "a", Rejection: rejection}}},
		} {
			got := passes
			switch routine := s.takeRoutineRisks(&out); {
			case len(out.Losses)+len(out.Unknown) > 0:
				got = counts
			case routine != nil:
				got = warns
			}
			if got != c.want {
				t.Errorf("%s, as a %s: got %s, want %s", name, kind, got, c.want)
			}
		}
	}
}

func TestOnlyAStartingPodIsWorthAWait(t *testing.T) {
	now := time.Now()
	longAgo := now.Add(-time.Hour)
	for name, c := range map[string]struct {
		uid, needsDevice  string
		created, prepared time.Time
		hasNoCgroups      bool
		want              bool
	}{
		"its other container is new":     {uid: "a", needsDevice: "late", created: now, prepared: longAgo, want: true},
		"its directory is new":           {uid: "a", needsDevice: "late", prepared: now, want: true},
		"it is stuck":                    {uid: "a", needsDevice: "late", created: longAgo, prepared: now},
		"the container in question runs": {uid: "a", needsDevice: "app", created: now},
		"nothing was observed":           {uid: "a", needsDevice: "late", hasNoCgroups: true},
		"a doubt about all pods":         {},
	} {
		app := inventory.Container{Name: "app", State: inventory.Running}
		app.Observed.Created = c.created
		s := scenarioOfPods(&inventory.Pod{UID: "a", Containers: []inventory.Container{app, {Name: "late", State: inventory.NotStarted}}})
		s.Node.Running = &holdings.Observed{KubeletRuns: true, At: now, Prepared: map[string]time.Time{"a": c.prepared}}
		if c.hasNoCgroups {
			s.Node.Running = nil
		}
		if got := s.isPassingRejection(c.uid, &admission.Rejection{Cause: admission.PluginLate, Container: c.needsDevice}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestWhichFilesTalosDeletes(t *testing.T) {
	const strictly = "cpuManagerPolicy: static\ncpuManagerPolicyOptions: {strict-cpu-reservation: 'true'}\n"
	const shares, pinsMemory = "cpuManagerPolicy: static\nreservedSystemCPUs: '0'", "memoryManagerPolicy: Static"
	cpus := func(shared string) string {
		return `{"policyName":"static","defaultCpuSet":"` + shared + `","checksum":1}`
	}
	memory := func(nodes string) string {
		return `{"policyName":"Static","machineState":{` + nodes + `},"checksum":1}`
	}
	for name, c := range map[string]struct {
		config, content string
		want            deletionReason
	}{
		"all CPUs":                {shares, cpus("0-3"), ""},
		"a CPU is gone":           {shares, cpus("0-4"), otherMachine},
		"a CPU is new":            {shares, cpus("0-2"), otherMachine},
		"strictly reserved":       {strictly + "reservedSystemCPUs: '0'", cpus("1-3"), ""},
		"fewer strictly reserved": {strictly + "reservedSystemCPUs: '0'", cpus("2-3"), otherReservation},
		"reserved by number":      {strictly + "kubeReserved: {cpu: 1500m}", cpus("2-3"), ""},
		"a bad configuration":     {"a: b: c", cpus("0-3"), ""},
		"another memory policy":   {"memoryManagerPolicy: None", memory(""), otherPolicy},
		"no memory state yet":     {pinsMemory, memory(""), ""},
		"a NUMA node is gone":     {pinsMemory, memory(`"0":{},"1":{}`), otherMachine},
		"a NUMA node is null":     {pinsMemory, memory(`"0":null`), ""},
	} {
		n, file := testNode(config.Config{}, 4), startup.CPUManagerState
		n.Source = config.Source{Main: &config.File{Name: node.ConfigFile,
			Bytes: []byte("apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n" + c.config)}}
		if strings.Contains(c.content, "machineState") {
			file = startup.MemoryManagerState
		}
		n.Files[file] = []byte(c.content)
		if got := talosDeletionReason(n, &n.Input, node.Deletion{Name: file, When: node.IfUnfit}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestScriptThatMayDeleteAFile(t *testing.T) {
	deletes := func(file string, when node.When) []factChange {
		return []factChange{func(n *node.Snapshot) { n.Deleted = []node.Deletion{{Name: file, By: "ExecStartPre", When: when}} }}
	}
	mayDeleteCPUs := deletes(fakenode.CPUFile, node.Maybe)
	wantAdvice(t, map[string]adviceCase{
		"the file no longer fits": {tree: []treeChange{podCPUsReserved}, facts: mayDeleteCPUs, want: []string{"unknown: ", "may delete the file first"}},
		// Such a script looks for a changed setting, and not for damage.
		"the file is broken": {tree: []treeChange{emptied(fakenode.CPUFile)}, facts: mayDeleteCPUs, want: []string{"bad: kubelet will not start"}},
	})
}

// Checks tell a file that the node will delete from one that is missing already.
func TestOnlyAnExistingFileIsDiscarded(t *testing.T) {
	n := testNode(staticPolicy, 4)
	n.Files[startup.CPUManagerState], n.Deleted = nil, []node.Deletion{{Name: node.AnyStateFile, When: node.Always}}
	discarded := withoutDeletedFiles(n, false /* isReconfigured */).Discarded
	if discarded[startup.CPUManagerState] == nil || discarded[startup.DeviceCheckpoint] != nil {
		t.Errorf("got %#v, want content only for the empty cpu_manager_state", discarded)
	}
}

func TestCostsOfAChange(t *testing.T) {
	change := remedy.Change{File: startup.CPUManagerState, Loses: []startup.Holder{{Pod: "a"}}}
	waiting, explained, gone, many := change, change, change, change
	waiting.Waiting = []string{"a"}
	explained.Loses = []startup.Holder{{Pod: "a", Why: "its record is gone"}}
	gone.Loses, many.Loses = holdersOf([]string{"a", "gone"}), nil
	for name, c := range map[string]struct {
		change  remedy.Change
		policy  string
		evicted bool
		want    string
	}{
		"the static policy": {change, config.CPUPolicyStatic, false, "a " + problem.Loss(change.File)},
		"the policy none":   {change, config.CPUPolicyNone, false, "a will no longer have exclusive CPUs"},
		"a waiting pod":     {waiting, config.CPUPolicyStatic, false, "a " + problem.WaitingLoss},
		"a known reason":    {explained, config.CPUPolicyStatic, false, "because its record is gone"},
		"unknown pods":      {many, config.CPUPolicyStatic, false, "pods with exclusive CPUs may"},
		// The answer names the same pods as the plan of ckpt fix, unless one of its own steps evicts them.
		"no eviction": {gone, config.CPUPolicyStatic, false, "a and gone may"},
		"an eviction": {gone, config.CPUPolicyStatic, true, "a may"},
	} {
		s := scenarioOfPods(&inventory.Pod{UID: "a", Presence: inventory.Exists})
		s.Node.Config, s.evicted = config.OfFields(config.Config{CPUManagerPolicy: c.policy}), c.evicted
		if got := s.costsOf(&c.change); len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// A removal supplies no value, so the refused value comes from the node's own files.
func TestRemovalIsNotBlamedForAValue(t *testing.T) {
	refused := problem.Problem{Field: "maxPods"}
	if !isCause("maxPods=-1", refused) || isCause("maxPods=null", refused) {
		t.Error("want only the setting with a value to be the cause")
	}
}

// Each correction costs a simulation, and a configuration can have any number of misspelt fields.
func TestCorrectionsOfSpellingAreSimulatedOnce(t *testing.T) {
	var c adviceCase
	for _, field := range []string{"maxPodz", "systemReservd", "topologyManagerPolcy", "topologyManagerScop", "featureGatez", "podsPerCor"} {
		c.tree = append(c.tree, configured(field, 1))
	}
	s := resultOf(t, c.snapshot(t), c.Options).Main.scenario
	before := s.Node.Cache.Starts
	s.respellings()
	s.respellings()
	if got := s.Node.Cache.Starts - before; got != maxMisspellings {
		t.Errorf("%d starts were simulated, want %d", got, maxMisspellings)
	}
}

// An archive can list so many offline CPUs that the machine is too large to simulate once they are online.
func TestStepThatCannotBeSimulatedIsNotAdvised(t *testing.T) {
	n := withPinnedPod(t, testNode(staticPolicy, 3))
	n.Machine.Offline, n.Machine.NoSMT = []int{3}, true
	s := resultOf(t, n, Options{}).Main.scenario
	tooLarge := Action{Text: "grow", effect: func(n *node.Snapshot) { n.Machine.CPUs = machine.MaxCPUs + 1 }}
	x := newSearch(s)
	best := x.cheapestFrom(plan{})
	if got := x.alternativeTo(best, 0, changing(tooLarge)); got != nil {
		t.Errorf("got the alternative %+v, want none", got)
	}
	if best.mayStartAtRisk([]Action{tooLarge}, nil) {
		t.Error("a start that was not simulated counts as a risk")
	}
	in := s.startInput()
	started := admission.New(&in, &s.Start)
	tooLarge.effect(s.Node)
	tooLarge.effect(s.beforeDeletion())
	if withoutPods(s) != nil {
		t.Error("got a drained node, want none")
	}
	s.Settings = []string{"maxPods=2"}
	if why := s.doubtAboutRequests(started); why != "" {
		t.Errorf("got the doubt %q, want none", why)
	}
}
