package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// generatesConfig makes the node one of a distribution that writes the kubelet's configuration at each boot.
func generatesConfig(distribution string) []factChange {
	return []factChange{func(n *node.Snapshot) {
		n.Distribution, n.Generated, n.GeneratedFrom = distribution, []string{node.ConfigFile}, "the machine configuration"
	}}
}

func TestEditsUseTheDistributionsSettings(t *testing.T) {
	const options = "settings.kubernetes.cpu-manager-policy-options"
	for _, c := range []struct{ distribution, setting, want string }{
		{"Bottlerocket", "cpuManagerPolicyOptions.full-pcpus-only=true", `with apiclient add "full-pcpus-only" to the list ` + options},
		{"Bottlerocket", "cpuManagerPolicyOptions.full-pcpus-only=false", `with apiclient take "full-pcpus-only" out of the list ` + options},
		{"Bottlerocket", "evictionHard.memory.available=1Gi", `with apiclient set settings.kubernetes.eviction-hard."memory.available" to "1Gi"`},
		{"Talos", "kubeReserved.memory=1Gi", "in the machine configuration under kubeReserved set memory: 1Gi"},
		{"Talos", "systemReserved.memory=1Gi", "in the machine configuration under systemReserved set memory: 1Gi, " +
			"and list the other keys of systemReserved with their current values, or Talos drops its defaults for them"},
	} {
		s := scenarioOfPods()
		s.Settings, s.Node.Origin = []string{c.setting}, node.Presumed
		generatesConfig(c.distribution)[0](s.Node)
		if got := inOneLine(editor{s}.settingActions(nil)); got != c.want {
			t.Errorf("%s on %s: got %q, want %q", c.setting, c.distribution, got, c.want)
		}
	}
}

func TestReservationsThatAreAdvised(t *testing.T) {
	usesReservedCgroup := func(n *fakenode.Node) {
		delete(n.Config, "reservedSystemCPUs")
		n.Config["kubeReservedCgroup"], n.Config["kubeReserved"] = "/kube", map[string]string{"cpu": "4", "memory": "1948Mi"}
	}
	badEntry := fakenode.ReservedMemory(5, "1Gi")
	wantAdvice(t, map[string]adviceCase{
		"the CPU that was meant, and not its core": {want: []string{`set reservedSystemCPUs: "0"`},
			tree: []treeChange{func(n *fakenode.Node) { n.SMT = true }, configured("reservedSystemCPUs", "“0”")}},
		"a free CPU if the cores are unknown": {tree: []treeChange{copyLacksSys, configured("reservedSystemCPUs", "2")},
			want: []string{`set reservedSystemCPUs: "0"`}},
		"fewer CPUs beside a reserved cgroup": {tree: []treeChange{usesReservedCgroup}, want: []string{"under kubeReserved set cpu: "},
			omits: []string{"--allow-loss"}},
		"the valid entries of reservedMemory": {want: []string{"set reservedMemory: [{numaNode: 1, limits: {memory: 2Gi}}]"},
			tree: []treeChange{(*fakenode.Node).MakeIdle, configured("reservedMemory", []any{fakenode.ReservedMemory(1, "2Gi"), badEntry})}},
		"less memory than another NUMA node has": {tree: []treeChange{containersRun, deleted(fakenode.MemoryFile), lessKubeReserved},
			want: []string{"set reservedMemory: [{numaNode: 0, limits: {memory: 600Mi}}]"}},
		"Bottlerocket cannot delete a setting": {tree: []treeChange{misspeltGate}, facts: generatesConfig("Bottlerocket"),
			want: []string{"NodeSwop is unknown"}, omits: []string{"remove NodeSwop"}},
	})
}

// An argument may hold a secret, so the instruction gives only its position.
func TestRefusedArgumentIsNamedByPosition(t *testing.T) {
	for want, c := range map[string]struct {
		line []string
		problem.Problem
	}{
		"--v":                        {[]string{"--v=x"}, problem.Problem{Field: "--v"}},
		"the kubelet's 1st argument": {[]string{"x", "--v=2"}, problem.Problem{Arg: "x"}},
		"the argument after --v":     {[]string{"--v=2", "x"}, problem.Problem{Arg: "x"}},
		"the argument after --v, the 2nd argument after --v, the 3rd argument after --v and 2 more like them": {
			[]string{"--v=2", "x", "x", "x", "x", "x"}, problem.Problem{Arg: "x"}},
	} {
		s := scenarioOfPods()
		s.Node.Source.Line, c.Cause = config.NewLine(c.line), problem.BadArgument
		if got := (editor{s}).manualCorrection(c.Problem).Text; got != "in the kubelet's command line correct "+want {
			t.Errorf("%q: got %q, want %q", c.line, got, want)
		}
	}
}

// The other steps need kubectl, and so the control plane's static pods.
func TestStaticPodsStopLastAndReturnFirst(t *testing.T) {
	static := []Pod{{Static: true}}
	got := inOneLine(inOrder([]Action{
		{Kind: RestartPods, Text: "delete pod"}, {Kind: ResumePods, Text: "resume daemon"}, {Kind: ResumePods, Text: "resume static", Pods: static},
		{Kind: StopPods, Text: "stop static", Pods: static}, {Kind: StopPods, Text: "stop daemon"},
	}))
	if want := "stop daemon; then stop static; then resume static; then delete pod; then resume daemon"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStepsThatEndPods(t *testing.T) {
	pod := func(uid, controller string) *inventory.Pod {
		return &inventory.Pod{UID: uid, Presence: inventory.Exists, Spec: &inventory.Spec{Controller: controller, ControllerID: uid}}
	}
	s := scenarioOfPods(pod("bare", inventory.NoController), pod("web", "ReplicaSet"))
	s.Node.Pods = map[string]node.Pod{"bare": {Namespace: "prod", Name: "bare"}, "web": {Namespace: "prod", Name: "web"}}
	s.Node.Distribution = "Talos"
	ev, pods := evictor{s}, func(uids ...string) []startup.Holder { return holdersOf(uids) }
	for name, c := range map[string]struct {
		actions []Action
		want    string
		omits   []string
	}{
		"Talos has no crictl": {ev.stopSandboxes(pods("web")), "stop the sandbox of prod/web in the container runtime", []string{"crictl"}},
		"one stake":           {ev.recreateIfUnpinned(pods("bare")), "nothing replaces a pod that has no controller", nil},
		"different stakes":    {ev.recreateIfUnpinned(pods("bare", "web")), "one pod at a time", nil},
		"a rejected pod":      {ev.removeRejected(pods("web")), "status.phase=Failed,metadata.name=web", []string{"to list them"}},
		"one without a name":  {ev.removeRejected(pods("other")), "to list them", []string{"kubectl delete"}},
		"any pod":             {ev.removeRejected(nil), "to list them", []string{"kubectl delete"}},
	} {
		t.Run(name, func(t *testing.T) { wantInOrder(t, inOneLine(c.actions), []string{c.want}, c.omits) })
	}
}

// Without cgroups, the list of pods is the only sign that a pod of a state file has left.
func TestSimulatedDrainRevivesNoPod(t *testing.T) {
	s := scenarioOfPods(&inventory.Pod{UID: "gone", Presence: inventory.Gone}, &inventory.Pod{UID: "stays", Presence: inventory.Exists})
	s.Node.Running = nil
	evictor{s}.removePods(s.Node, func(string) bool { return false })
	if got := s.Node.Running.AllPods(); len(got) != 1 || got[0].UID != "stays" {
		t.Errorf("got %+v, want only the pod that stays", got)
	}
}

func TestCommandsWorkWhereTheyAreRun(t *testing.T) {
	const list = "kubectl get pods -A --field-selector spec.nodeName=n1 -o json | "
	at := func(o Options, change factChange) commands {
		s := scenarioOfPods()
		s.Options, s.Node.Name, s.Node.Running = o, "n1", &holdings.Observed{}
		s.Node.Root, s.Node.Dir, s.Node.HostDir = "/mnt", node.StateDir, "/mnt"+node.StateDir
		change(s.Node)
		return commands{s}
	}
	plain := func(*node.Snapshot) {}
	hasLink := func(n *node.Snapshot) { n.LinkedPaths = map[string]string{node.StateDir + "/b": "/mnt/data/b"} }
	hasRootDir := func(n *node.Snapshot) { n.Dir, n.HostDir = "/data/kubelet", "/mnt/data/kubelet" }
	hasStaleList := func(n *node.Snapshot) { n.Specs.ListFault = "it lacks a pod" }
	isServer := func(n *node.Snapshot) { hasStaleList(n); n.Service = "k3s.service" }
	inDir := Options{Dir: &NamedDir{}}
	for name, c := range map[string]struct{ got, want string }{
		"the targets of a copy":    {at(Options{}, hasLink).copyCommand("cp", "a", "b"), "sudo cp /mnt/var/lib/kubelet/a /mnt/data/b"},
		"a link to remove":         {at(Options{}, hasLink).statePath("b"), "/mnt/var/lib/kubelet/b"},
		"a file below --root":      {at(Options{}, plain).statePath(startup.CPUManagerState), "/mnt/var/lib/kubelet/cpu_manager_state"},
		"a file of a copy":         {at(Options{Copied: true}, plain).statePath(startup.CPUManagerState), "/var/lib/kubelet/cpu_manager_state"},
		"the device file":          {at(Options{}, plain).statePath(startup.DeviceCheckpoint), "/mnt/var/lib/kubelet/" + fakenode.DeviceFile},
		"the same with --root-dir": {at(Options{}, hasRootDir).statePath(startup.DeviceCheckpoint), "/mnt/var/lib/kubelet/" + fakenode.DeviceFile},
		"a pipe on a worker":       {at(Options{PodList: "-"}, hasStaleList).fix(atFiles, "").Text, list + "sudo ckpt fix --pods -"},
		"a pipe on a dead server":  {at(Options{PodList: "-"}, isServer).fix(atFiles, "").Text, "sudo ckpt fix"},
		"a file on a dead server":  {at(Options{PodList: "saved"}, isServer).fix(atFiles, "").Text, "sudo ckpt fix --pods saved"},
		"a copy of a worker":       {at(Options{Copied: true}, hasStaleList).fix(atFiles, "").Text, onNode + list + "sudo ckpt fix --pods -"},
		"a copy of a dead server":  {at(Options{Copied: true}, isServer).fix(atFiles, "").Text, onNode + "sudo ckpt fix"},
		"one of several nodes":     {at(Options{Several: true}, plain).fix(atFiles, "").Text, "sudo ckpt fix"},
		"a directory that we own":  {at(inDir, plain).fix(atFiles, "").inNamedDir("my node").Text, "ckpt fix 'my node'"},
		"the command for programs": {at(Options{}, plain).fix(atFiles, "").allowingLoss().Command, "ckpt fix --allow-loss"},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}
