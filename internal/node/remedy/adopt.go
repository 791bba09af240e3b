package remedy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// The changes of a node that [Adopt] follows.
const (
	AdoptPolicy   = "policy-turned-on"
	AdoptCPUs     = "cpus-added"
	AdoptReserved = "reserved-moved"
	AdoptMemory   = "memory-drifted"
)

// Adoption is a state file rewritten for a changed node.
type Adoption struct {
	Change  string           `json:"change"`
	File    string           `json:"file"`
	Release string           `json:"release"`
	Bytes   []byte           `json:"-"`
	Changes []kubelet.Change `json:"changes"`
	Before  startup.Result   `json:"before"`
	After   startup.Result   `json:"after"`
	// Refusal says why the file stays as it is. Then only File, Release and Before count.
	Refusal string `json:"-"`
}

// Adopt rewrites an intact CPU or memory file for a changed node, or says in Refusal why it does not. It serves
// deprecated callers, and does less than [Find]. It handles only four changes of the node: the static policy was turned
// on, CPUs were added, the reserved CPUs moved, or the memory totals drifted. It refuses if a pod would lose anything.
func Adopt(in startup.Input, file string) (a Adoption, err error) {
	if len(in.Releases) != 1 {
		return a, fmt.Errorf("a file is adopted for one release, not for %d", len(in.Releases))
	}
	if file != startup.CPUManagerState && file != startup.MemoryManagerState {
		return a, fmt.Errorf("%q is not a file that is adopted, only %q and %q", file, startup.CPUManagerState, startup.MemoryManagerState)
	}
	in.Only = kubelet.KindOfName(file)
	a = Adoption{File: file, Release: in.Releases[0]}
	a.Before, err = simulateStart(in)
	if err != nil {
		return a, err
	}
	p := planner{input: in}
	if refusal := p.adopt(&a); refusal != nil {
		a.Refusal = refusal.Error()
	}
	return a, nil
}

// checkAdoptable returns an error that says why Adopt must leave a.File alone, or nil if it may go on. The file has to
// be intact, and has to be the reason why the kubelet does not start. verdict is the verdict on that file.
func (p *planner) checkAdoptable(a *Adoption, verdict *kubelet.Verdict) error {
	_, exists := p.input.Files[a.File]
	// Any warning or error means that the file contradicts itself. The exception is a warning about CPUs that the file
	// does not mention, because only the machine can show whether that is a fault.
	contradiction := slices.IndexFunc(verdict.Findings, func(f kubelet.Finding) bool {
		return f.Severity != kubelet.SeverityInfo && f.Code != finding.CPUsUnassigned.Code
	})
	switch {
	case a.Before.Undecided != "":
		return fmt.Errorf("it is not known whether kubelet %s starts with it: %s", a.Release, a.Before.Undecided)
	case !exists:
		return errors.New("there is no such file; the kubelet creates one")
	case verdict.State != kubelet.StateOK:
		return fmt.Errorf("the file itself is not good (%s)", verdict.State)
	case len(verdict.Kubelets) != 1 || verdict.Kubelets[0].Verdict != kubelet.Accepted:
		return fmt.Errorf("kubelet %s does not read all of this file, whatever the machine", a.Release)
	case contradiction >= 0:
		return fmt.Errorf("the file contradicts itself: %s", verdict.Findings[contradiction].Message)
	case a.Before.Starts:
		return fmt.Errorf("kubelet %s starts with it as it is", a.Release)
	case slices.Contains(a.Before.Possible, ""): // among the possible errors, "" stands for a start that succeeds
		return fmt.Errorf("kubelet %s sometimes starts with it: try again", a.Release)
	case !hasUsableConfig(a.Before):
		return fmt.Errorf("kubelet %s stops before it reads the file: %s", a.Release, a.Before.Error)
	}
	return nil
}

// adopt adapts a.File to the node, and stores in a the new bytes, the kind of change and the simulated start with them.
// If the file has to stay as it is, the error says why.
func (p *planner) adopt(a *Adoption) error {
	old := p.input.Files[a.File]
	verdict := p.verdictOf(a.File, old)
	if err := p.checkAdoptable(a, &verdict); err != nil {
		return err
	}
	// If the file was written under the policy none (None for memory), the operator has since turned on the static
	// policy. Such a file cannot be adapted, so it is replaced by the one that the static policy starts with.
	policyTurnedOn := strings.EqualFold(verdict.Policy, "none")
	var step *Step
	if policyTurnedOn {
		step = p.replaceWithEmpty(a.File)
		a.Change = AdoptPolicy
	} else {
		step = p.adaptToNode(a.File)
	}
	if step == nil {
		return fmt.Errorf("no change that keeps all assignments helps: %s", a.Before.Error)
	}
	if step.lossUnknown || len(step.losers) > 0 {
		return errors.New(step.Basis) // it says why pods may lose assignments
	}
	files := maps.Clone(p.input.Files)
	files[a.File] = step.newBytes
	var err error
	a.After, err = p.simulateWith(files)
	if err != nil {
		return err
	}
	if !a.After.Starts {
		return fmt.Errorf("kubelet %s would refuse the new file as well: %s", a.Release, cmp.Or(a.After.Error, a.After.Undecided))
	}
	if !policyTurnedOn {
		a.Change, err = p.classifyChange(&verdict, &a.After)
		if err != nil {
			return err
		}
	}
	a.Bytes = step.newBytes
	a.Changes = p.diffContents(a.File, old, step.newBytes)
	return nil
}

// classifyChange returns how the node has changed since a CPU or memory file was written, such as AdoptCPUs. It compares
// old, the verdict on that file, with after, the simulated start with the adapted file. It returns an error for a
// change that Adopt does not handle.
func (p *planner) classifyChange(old *kubelet.Verdict, after *startup.Result) (string, error) {
	if old.Kind != kubelet.CPU {
		return AdoptMemory, checkOnlyTotalsDrifted(old.Content.(*kubelet.MemoryState), after.Memory)
	}
	oldState := old.Kubelets[0].State().(*kubelet.CPUState) // what the one selected release reads of the file
	shared, reserved := cpulist.Set(after.CPU.DefaultCPUSet), cpulist.Set(after.ReservedCPUs)
	return p.classifyCPUChange(oldState, shared, reserved)
}

// classifyCPUChange says why the shared pool of the old state has to become newShared: CPUs were added (AdoptCPUs), or
// the reservation has moved (AdoptReserved). reserved are the CPUs that are reserved now.
//
// Any other change is an error. It is also an error if an added CPU may belong to a pod, or is on the same core as a
// pod's exclusive CPU.
func (p *planner) classifyCPUChange(old *kubelet.CPUState, newShared, reserved cpuset.CPUSet) (string, error) {
	oldShared := cpulist.Set(old.DefaultCPUSet)
	added, removed := newShared.Difference(oldShared), oldShared.Difference(newShared)
	unassigned := newShared.Union(reserved)
	if err := p.checkNotOnPodCores(added, unassigned); err != nil {
		return "", err
	}
	if gone := removed.Difference(reserved); !gone.IsEmpty() {
		return "", fmt.Errorf("CPUs of the default set are no longer there: %s", gone)
	}
	// From here on, only reserved CPUs have left the shared pool. Turning on the option strict-cpu-reservation takes all reserved
	// CPUs out of the pool. Turning it off puts them back, although they are not new to the machine. Adopt follows neither change.
	strictTurnedOn := added.IsEmpty() && reserved.IsSubsetOf(oldShared)
	strictTurnedOff := reserved.IsSubsetOf(added)
	switch {
	case strictTurnedOn || strictTurnedOff:
		return "", errors.New("no CPUs were added; perhaps strict-cpu-reservation was turned on or off")
	// CPUs also look added if the file has lost the entry of the pod that has them, as after an interrupted write.
	case !added.IsEmpty() && len(p.evidence().UnlistedPods(old).Pods) > 0:
		return "", errors.New("pods that the file does not list may be using these CPUs")
	case removed.IsEmpty():
		return AdoptCPUs, nil
	}
	return AdoptReserved, nil
}

// checkNotOnPodCores returns an error if one of the added CPUs is on the same core as a pod's exclusive CPU. Any CPU that
// is not in unassigned counts as a pod's.
func (p *planner) checkNotOnPodCores(added, unassigned cpuset.CPUSet) error {
	for _, numaNode := range p.input.Machine.Nodes {
		for _, core := range numaNode.Cores {
			threads := cpuset.New(core.Threads...)
			addedThreads := threads.Intersection(added)
			if !addedThreads.IsEmpty() && !threads.IsSubsetOf(unassigned) {
				return fmt.Errorf("CPU %s was added on a core that a pod has for itself", addedThreads)
			}
		}
	}
	return nil
}

// checkOnlyTotalsDrifted returns an error unless two memory states differ only in the totals of their NUMA nodes. The
// total of hugepages may only differ where no pod has any.
func checkOnlyTotalsDrifted(before, after *kubelet.MemoryState) error {
	if !maps.EqualFunc(before.MachineState, after.MachineState, keepsReservedMemoryAndUsedHugePages) {
		return errors.New("more than the totals has changed: NUMA nodes, reserved memory, or hugepages that are assigned to pods")
	}
	return nil
}

// keepsReservedMemoryAndUsedHugePages reports whether a NUMA node still reserves the same memory for the system, and still has the
// same total of each size of hugepages that pods use. Adopt refuses a change of either. It accepts any other change, such as a new
// total of ordinary memory or of unused hugepages. A new size of hugepages may also come with a reservation, since no pod has any.
// Neither node is nil, because checkAdoptable refuses a file with a null node.
func keepsReservedMemoryAndUsedHugePages(before, after *kubelet.NUMANode) bool {
	for name, old := range before.MemoryMap {
		now := cmp.Or(after.MemoryMap[name], new(kubelet.MemoryTable)) // a missing table counts as all zero
		if old == nil || old.SystemReserved != now.SystemReserved {
			return false
		}
		assignedHugePages := name != "memory" && old.Reserved > 0 // Reserved is what pods have
		if assignedHugePages && old.TotalMemSize != now.TotalMemSize {
			return false
		}
	}
	return true
}
