package assess

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// useRemovedGate sets a feature gate that kubelet 1.32 knows, and that later kubelets refuse.
func (n resultNode) useRemovedGate() {
	n.configure(func(c *config.Config) { c.FeatureGates = map[string]bool{"CPUManager": true} })
}

// dependOnOrder gives one pod memory on a NUMA node, and another pod memory on a group with that node. The kubelet accepts
// the file only if it happens to meet the group last.
func (n resultNode) dependOnOrder() {
	n.reboot()
	second := machine.Node{ID: 1, Memory: 1 << 40, Cores: n.Machine.Nodes[0].Cores[2:]}
	n.Machine.Nodes[0].Cores = n.Machine.Nodes[0].Cores[:2]
	n.Machine.Nodes, n.Machine.MemoryCapacity = append(n.Machine.Nodes, second), 2<<40
	n.useStaticMemory()
	table := func(system, used uint64) map[kubelet.ResourceName]*kubelet.MemoryTable {
		return map[kubelet.ResourceName]*kubelet.MemoryTable{"memory": {TotalMemSize: 1 << 40, SystemReserved: system,
			Allocatable: 1<<40 - system, Reserved: used, Free: 1<<40 - system - used}}
	}
	n.encode(startup.MemoryManagerState, &kubelet.MemoryState{PolicyName: config.MemoryPolicyStatic,
		MachineState: kubelet.NUMANodes{
			0: {Cells: []int{0, 1}, NumberOfAssignments: 2, MemoryMap: table(100<<20, 2<<30)},
			1: {Cells: []int{0, 1}, NumberOfAssignments: 1, MemoryMap: table(0, 0)}},
		Entries: map[string]map[string][]kubelet.Block{
			"pod":   {"app": {{NUMAAffinity: []int{0}, Type: "memory", Size: 1 << 30}}},
			"other": {"app": {{NUMAAffinity: []int{0, 1}, Type: "memory", Size: 1 << 30}}}}})
}

func (n resultNode) useStaticMemory() {
	n.configure(func(c *config.Config) {
		c.MemoryManagerPolicy = config.MemoryPolicyStatic
		c.ReservedMemory = []config.MemoryReservation{{Limits: map[string]string{"memory": "100Mi"}}}
	})
}

func TestMainAnswerAmongSeveralReleases(t *testing.T) {
	for name, c := range map[string]struct {
		change   resultChange
		releases []string
		want     string
	}{
		"the node's own": {resultNode.addCPUs, []string{"1.35", "1.36", "1.37"}, "1.36"},
		"the newest":     {resultNode.addCPUs, []string{"1.34", "1.35"}, "1.35"},
		"an older one that fails": {func(n resultNode) {
			n.configure(func(c *config.Config) { c.FeatureGates = map[string]bool{kubelet.GatePodLevelResourceManagers: false} })
		}, []string{"1.35", "1.36"}, "1.35"},
	} {
		n := newResultNode(t, c.change)
		n.Releases = c.releases
		r := n.assess(Options{})
		if r.Main.Release != c.want || len(r.Risks()) > 0 {
			t.Errorf("%s: the main answer is for %s, with the risks %v; want %s, and none", name, r.Main.Release, r.Risks(), c.want)
		}
		wantResultText(t, name, r.InOneLine(), r.Main.Problems[0].Message())
	}
}

func TestAnswerInOneLine(t *testing.T) {
	for name, c := range map[string]struct {
		change resultChange
		want   string // the beginning
	}{
		"good":   {resultNode.asItIs, "the kubelet will start"},
		"a stop": {resultNode.addCPUs, "the kubelet will not start: cpu_manager_state does not mention CPUs 4-5"},
		"a loss": {resultNode.loseCPUFile, "once it starts, the kubelet"},
	} {
		if got := newResultNode(t, c.change).assess(Options{}).InOneLine(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFailedStartOutweighsARunningKubelet(t *testing.T) {
	n := newResultNode(t, resultNode.runKubelet)
	n.Kubelet.StartedAsConfigured = true
	r := n.assess(Options{})
	if doubted := r.BySimulationAlone(); r.Main.Basis != ByRunningKubelet || doubted.Main.Basis != BySimulation {
		t.Errorf("the basis is %q, and %q after a failed start", r.Main.Basis, doubted.Main.Basis)
	}
}

func TestFindingsForPrograms(t *testing.T) {
	droppedClaim := func(n resultNode) {
		claim := dradriver.Claim{UID: "c1", Name: "prod/accel", State: dradriver.Prepared, Devices: []string{"pool/gpu-0"}}
		n.Drivers = map[string]dradriver.Checkpoint{"checkpoint.json": {Driver: "gpu.example.com", Claims: []dradriver.Claim{claim}}}
	}
	gateThatWillGo := func(n resultNode) {
		n.Kubelet.Release = "1.37"
		n.configure(func(c *config.Config) { c.FeatureGates = map[string]bool{"AggregatedDiscoveryRemoveBetaType": true} })
	}
	for name, c := range map[string]struct {
		changes  []resultChange
		row      finding.Row
		severity kubelet.Severity
		want     string // in the message or the hint
	}{
		"only some releases stop": {[]resultChange{resultNode.useRemovedGate, resultNode.hideRelease}, finding.ConfigRefused, kubelet.SeverityWarning, "CPUManager"},
		"the advice is the hint":  {[]resultChange{resultNode.addCPUs}, finding.CPUsChanged, kubelet.SeverityError, "sudo ckpt fix"},
		"the order decides":       {[]resultChange{resultNode.dependOnOrder}, finding.ByChance, kubelet.SeverityError, testRelease},
		"no directory":            {[]resultChange{func(n resultNode) { n.NoDir, n.Dir = true, "/data" }}, finding.NoDirectory, kubelet.SeverityWarning, "/data"},
		"a gate that will go":     {[]resultChange{gateThatWillGo}, finding.Announced, kubelet.SeverityInfo, "1.38"},
		"a dropped claim":         {[]resultChange{droppedClaim}, finding.ClaimDropped, finding.ClaimDropped.Severity, "pool/gpu-0"},
	} {
		findings := newResultNode(t, c.changes...).assess(Options{}).Findings
		if !slices.ContainsFunc(findings, func(f kubelet.Finding) bool {
			return f.Code == c.row.Code && f.Severity == c.severity && strings.Contains(f.Message+f.Hint, c.want)
		}) {
			t.Errorf("%s: got %+v, want %s as %v with %q", name, findings, c.row.Code, c.severity, c.want)
		}
	}
}

func TestAnswerOnOneFileListsNoAdmissions(t *testing.T) {
	for file, want := range map[string]int{"": 1, startup.MemoryManagerState: 0} {
		if got := newResultNode(t, resultNode.leaveNoRoom).assess(Options{File: file}).Admission; len(got) != want {
			t.Errorf("asked about %q: got %+v, want %d pods", file, got, want)
		}
	}
}

func TestNotesOfAResult(t *testing.T) {
	withClaim := func(devices ...kubelet.ClaimDevice) resultChange {
		return func(n resultNode) {
			n.Kubelet.Release, n.Kubelet.Version = "1.34", "v1.34.1"
			n.addClaim("gpu.example.com", devices...)
			n.ClaimEvidence.Sockets = map[string]dradriver.Socket{"gpu.example.com": dradriver.SocketListening}
		}
	}
	for name, c := range map[string]struct {
		change resultChange
		want   string
	}{
		"an sos report":    {func(n resultNode) { n.SOS = true }, "sos does not collect them"},
		"a waiting claim":  {withClaim(), "claim prod/accel is not prepared yet"},
		"a prepared claim": {withClaim(kubelet.ClaimDevice{PoolName: "pool", DeviceName: "gpu-0"}), ""},
	} {
		wantResultText(t, name, strings.Join(newResultNode(t, c.change).assess(Options{}).Notes, "\n"), c.want)
	}
}

func TestAdviceForPrograms(t *testing.T) {
	emptyMemory := func(n resultNode) {
		n.encode(startup.MemoryManagerState, &kubelet.MemoryState{PolicyName: config.MemoryPolicyStatic})
		n.hidePods()
	}
	do := func(a Advice) string { return a.Do }
	instead := func(a Advice) string { return strings.Join(a.Instead, "\n") }
	for name, c := range map[string]struct {
		change resultChange
		part   func(Advice) string
		want   string
	}{
		"a warning":            {func(n resultNode) { n.addClaim(dradriver.CPUDriver) }, do, finding.CPUDriverConflict.Hint},
		"an alternative":       {resultNode.removePinnedCPU, instead, "if the machine gets these CPUs back"},
		"deleting a used file": {resultNode.addCPUs, func(a Advice) string { return a.Deleting }, "CPUs"},
		"a file without pods":  {emptyMemory, func(a Advice) string { return a.Deleting }, "has guaranteed memory"},
	} {
		got := ""
		for _, advice := range newResultNode(t, c.change).assess(Options{}).Advice {
			got += c.part(advice)
		}
		wantResultText(t, name, got, c.want)
	}
}

func TestEmptyNodeIsUnknownIfReleasesDisagree(t *testing.T) {
	rejected := func(onEmptyNode admission.Verdict) Fit {
		return Fit{Fit: admission.Fit{Verdict: admission.Rejected}, OnEmptyNode: admission.Fit{Verdict: onEmptyNode}}
	}
	got, agree := commonFit([]Fit{rejected(admission.Rejected), rejected(admission.Admitted)})
	if !agree || got.Verdict != admission.Rejected || got.OnEmptyNode.Verdict != admission.Unknown {
		t.Errorf("got %+v, %t; want a rejection, and no verdict for an empty node", got, agree)
	}
}

// From 1.37 on, the API server gives a pod the limits of its containers, which makes this pod Guaranteed.
func TestNewPodGetsPodLevelLimits(t *testing.T) {
	n := newResultNode(t)
	n.Kubelet.Release = "1.37"
	n.configure(func(c *config.Config) { c.FeatureGates = map[string]bool{kubelet.GatePodLevelResourceManagers: true} })
	spec := &inventory.Spec{Name: "new", Resources: &kubelet.Requirements{Requests: n.guaranteed("1").Requests},
		Containers: []inventory.ContainerSpec{{Name: "app", Resources: n.guaranteed("1")}}}
	fit := n.assess(Options{}).Fits(spec, "")
	if len(fit.Containers) != 1 || fit.Containers[0].CPUs == "" {
		t.Errorf("got %+v, want an exclusive CPU", fit.Fit)
	}
}

// The checks of the file report a CPU that two pods have, so the problem has no finding of its own.
func TestEveryFindingHasACode(t *testing.T) {
	n := newResultNode(t, resultNode.hidePods)
	n.assignCPUs("0-2", map[string]map[string]string{"pod": {"app": "3"}, "other": {"app": "3"}})
	findings := n.assess(Options{}).Findings
	if len(findings) == 0 || slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Code == "" }) {
		t.Errorf("got %+v, want only findings with a code", findings)
	}
}
