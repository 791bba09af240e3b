package assess

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// awaitTrainer gives the pod a container with a device that has not started. The node does not show whether the
// running container is an init container.
func (n resultNode) awaitTrainer() { n.giveGPU("trainer") }

// justStarted makes the pod's container a new one.
func (n resultNode) justStarted() { n.app().Created = n.Running.At }

func TestKindsOfRisksOfAStart(t *testing.T) {
	podsUnknown := func(n resultNode) { n.hidePods(); n.Gaps.Add(gap.Pods, "", errors.New("no cgroups")) }
	for name, c := range map[string]struct {
		changes []resultChange
		want    []string
	}{
		"a healthy node":             {nil, nil},
		"a lost file":                {[]resultChange{resultNode.loseCPUFile}, []string{"assignments cpu_manager_state"}},
		"a kubelet that fails":       {[]resultChange{resultNode.emptyMemoryFile}, nil},
		"a pod that may be rejected": {[]resultChange{resultNode.awaitTrainer}, []string{"admission"}},
		"unknown pods":               {[]resultChange{podsUnknown}, []string{"evidence " + string(gap.Pods)}},
	} {
		var got []string
		for _, risk := range newResultNode(t, c.changes...).assess(Options{}).Risks() {
			got = append(got, strings.TrimSpace(string(risk.Kind)+" "+risk.File+string(risk.Part)))
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestConsentCoversOnlyTheSameRisk(t *testing.T) {
	accepted := []Risk{{Kind: LostAssignments, File: startup.CPUManagerState}, {Kind: MissingEvidence, Part: gap.Pods}}
	for _, c := range []struct {
		risk  Risk
		isNew bool
	}{
		{Risk{Kind: LostAssignments, File: startup.CPUManagerState, Pods: []string{"pod"}}, false},
		{Risk{Kind: LostAssignments, File: startup.MemoryManagerState}, true},
		{Risk{Kind: MissingEvidence, Part: gap.Machine}, true},
		{Risk{Kind: AtAdmission}, true},
	} {
		if isNew := len(NewRisks([]Risk{c.risk}, accepted)) > 0; isNew != c.isNew {
			t.Errorf("%+v is new: %t, want %t", c.risk, isNew, c.isNew)
		}
	}
}

func TestEditThatDisagreesWithAContainerIsOneRisk(t *testing.T) {
	for name, edit := range map[string]resultChange{
		"other CPUs": func(n resultNode) { n.assignCPUs("0-1,3", map[string]map[string]string{"pod": {"app": "2"}}) },
		"an exclusive CPU for a fractional request": func(n resultNode) {
			n.admit(map[string]kubelet.Requirements{"app": n.guaranteed("1500m")})
			n.app().Asked = 0
		},
	} {
		n := newResultNode(t, edit)
		risks := RisksOfEdit(n.assess(Options{File: startup.CPUManagerState}), n.assess(Options{}))
		if len(risks) != 1 || risks[0].Kind != LostAssignments || !slices.Equal(risks[0].Pods, []string{"pod"}) {
			t.Errorf("%s: got %+v, want one lost assignment", name, risks)
		}
	}
}

func TestEditThatDropsACPUIsNotBlamedOnTheMachine(t *testing.T) {
	n := newResultNode(t)
	n.assignCPUs("0-1", map[string]map[string]string{"pod": {"app": "3"}})
	wantResultText(t, "fault", n.assess(Options{File: startup.CPUManagerState}).FaultOfEdit(), "add CPU 2 to defaultCpuSet")
}

func TestAdviceToKeepAnEditIsAboutTheAskedFile(t *testing.T) {
	n := newResultNode(t, resultNode.reboot)
	edit := strings.NewReplacer(`"0-2"`, `"0-1,3"`, `"3"`, `"2"`)
	n.Files[startup.CPUManagerState] = []byte(edit.Replace(string(n.Files[startup.CPUManagerState])))
	for file, want := range map[string]string{startup.CPUManagerState: "--reseal", startup.AllocatedPods: ""} {
		wantResultText(t, file, AdviceToKeepEdit(n.Snapshot, Options{File: file}), want)
	}
}

func TestMismatchesOfARunningContainer(t *testing.T) {
	for name, c := range map[string]struct {
		change resultChange
		want   string
	}{
		"a lost entry":          {resultNode.loseCPUEntry, "has no"},
		"only one file is read": {func(n resultNode) { n.loseCPUEntry(); n.Only = kubelet.CPU }, ""},
		"pod-level resources": {func(n resultNode) {
			n.loseCPUEntry()
			n.Specs.ByUID = map[string]*inventory.Spec{"pod": {UID: "pod", Resources: new(n.guaranteed("1"))}}
		}, ""},
		"on the CPU of another pod": {func(n resultNode) {
			n.assignCPUs("0-1", map[string]map[string]string{"pod": {"app": "2"}, "other": {"app": "3"}})
			other := running.Container{Name: "app", Runs: true, CPUs: cpuset.New(3), Asked: 1}
			n.Running.Pods = append(n.Running.Pods, running.Pod{UID: "other", Containers: []running.Container{other}})
		}, "shares the exclusive CPUs of"},
		"a fractional request": {func(n resultNode) {
			n.admit(map[string]kubelet.Requirements{"app": n.guaranteed("1500m")})
			n.app().Asked = 0
		}, "a fractional number of CPUs"},
	} {
		got := ""
		for _, m := range newResultNode(t, c.change).assess(Options{}).Mismatches {
			got += m.Finding.Message
		}
		wantResultText(t, name, got, c.want)
	}
}

func TestWhichPodsAreWorthAWait(t *testing.T) {
	inInit := func(n resultNode) {
		n.awaitTrainer()
		n.Running.RegularContainers = map[string][]string{"pod": {"trainer"}}
	}
	inFlux := func(n resultNode) {
		n.Running, n.PodsInFlux = nil, true
		n.Gaps.Add(gap.Pods, "", errors.New("a container has no record"))
	}
	noCgroupYet := func(n resultNode) {
		n.Running.Pods[0].Unknown, n.PodsInFlux = "its cgroup was not found", true
		n.Gaps.Add(gap.Pods, "", errors.New("a container has no cgroup"))
	}
	ending := func(n resultNode) {
		n.app().Runs = false
		n.leaveNoRoom()
	}
	pod := []string{"pod"}
	for name, c := range map[string]struct {
		changes []resultChange
		want    []string
	}{
		"a container is being created":        {[]resultChange{inFlux}, []string{""}},
		"a known pod lacks a cgroup":          {[]resultChange{noCgroupYet}, pod},
		"a new init container":                {[]resultChange{inInit, resultNode.justStarted}, pod},
		"an old init container":               {[]resultChange{inInit}, nil},
		"a new container of an unknown role":  {[]resultChange{resultNode.awaitTrainer, resultNode.justStarted}, pod},
		"an old container of an unknown role": {[]resultChange{resultNode.awaitTrainer}, nil},
		"a rejected pod that may be ending":   {[]resultChange{ending}, pod},
	} {
		n := newResultNode(t, append([]resultChange{resultNode.runKubelet}, c.changes...)...)
		if got := slices.Compact(n.assess(Options{}).PassingObjectionsToRestart()); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
