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

// Adopt rewrites an intact CPU or memory file for a changed node, or says in Refusal why not. It is [Find]
// narrowed to what its deprecated callers promise: four kinds of change, and no loss.
func Adopt(q startup.Input, file string) (a Adoption, err error) {
	if len(q.Releases) != 1 {
		return a, fmt.Errorf("a file is adopted for one release, not for %d", len(q.Releases))
	}
	if file != startup.CPUManagerState && file != startup.MemoryManagerState {
		return a, fmt.Errorf("%q is not a file that is adopted, only %q and %q", file, startup.CPUManagerState, startup.MemoryManagerState)
	}
	q.Only = kubelet.KindOfName(file)
	a = Adoption{File: file, Release: q.Releases[0]}
	a.Before, err = simulateStart(q)
	if err != nil {
		return a, err
	}
	if refusal := (&planner{q: q}).adopt(&a); refusal != nil {
		a.Refusal = refusal.Error()
	}
	return a, nil
}

// checkAdoptable returns why the file, which has the verdict v, is no case for Adopt; nil: it is one.
func (p *planner) checkAdoptable(a *Adoption, v *kubelet.Verdict) error {
	_, found := p.q.Files[a.File]
	fault := slices.IndexFunc(v.Findings, func(f kubelet.Finding) bool {
		return f.Severity != kubelet.SeverityInfo && f.Code != finding.CPUsUnassigned.Code // only the machine shows if that is a fault
	})
	switch {
	case a.Before.Undecided != "":
		return fmt.Errorf("it is not known whether kubelet %s starts with it: %s", a.Release, a.Before.Undecided)
	case !found:
		return errors.New("there is no such file; the kubelet makes one")
	case v.State != kubelet.StateOK:
		return fmt.Errorf("the file itself is not good (%s)", v.State)
	case len(v.Kubelets) != 1 || v.Kubelets[0].Verdict != kubelet.Accepted:
		return fmt.Errorf("kubelet %s does not read all of this file, whatever the machine", a.Release)
	case fault >= 0:
		return fmt.Errorf("the file contradicts itself: %s", v.Findings[fault].Message)
	case a.Before.Starts:
		return fmt.Errorf("kubelet %s starts with it as it is", a.Release)
	case slices.Contains(a.Before.Possible, ""): // "" stands for a start that succeeds
		return fmt.Errorf("kubelet %s sometimes starts with it: try again", a.Release)
	case !acceptsConfig(a.Before):
		return fmt.Errorf("kubelet %s does not come to read it: %s", a.Release, a.Before.Error)
	}
	return nil
}

// adopt fills in the new file and the kind of change, or returns why the file stays as it is.
func (p *planner) adopt(a *Adoption) (refusal error) {
	old := p.q.Files[a.File]
	v := p.verdictOf(a.File, old)
	if err := p.checkAdoptable(a, &v); err != nil {
		return err
	}
	s := p.adaptToNode(a.File)
	if strings.EqualFold(v.Policy, "none") {
		s, a.Change = p.replaceWithEmpty(a.File), AdoptPolicy
	}
	switch {
	case s == nil:
		return fmt.Errorf("no change that keeps all assignments helps: %s", a.Before.Error)
	case s.lossUnknown || len(s.loses) > 0:
		return errors.New(s.Basis)
	}
	files := maps.Clone(p.q.Files)
	files[a.File] = s.blob
	a.After, refusal = p.simulateWith(files)
	if refusal != nil {
		return refusal
	}
	if !a.After.Starts {
		return fmt.Errorf("kubelet %s would refuse the new file as well: %s", a.Release, cmp.Or(a.After.Error, a.After.Undecided))
	}
	switch {
	case a.Change == AdoptPolicy: // classified above
	case v.Kind == kubelet.CPU:
		shared, reserved := cpulist.Set(a.After.CPU.DefaultCPUSet), cpulist.Set(a.After.ReservedCPUs)
		a.Change, refusal = p.classifyCPUChange(v.Kubelets[0].State().(*kubelet.CPUState), shared, reserved)
	default:
		a.Change, refusal = AdoptMemory, checkOnlyTotalsDrifted(v.Content.(*kubelet.MemoryState), a.After.Memory)
	}
	if refusal == nil {
		a.Bytes, a.Changes = s.blob, p.diffContents(a.File, old, s.blob)
	}
	return refusal
}

// classifyCPUChange returns AdoptCPUs or AdoptReserved, whichever explains why the shared pool of old has to
// become shared. Any other change is an error, and so are added CPUs that a pod may have or share a core with.
func (p *planner) classifyCPUChange(old *kubelet.CPUState, shared, reserved cpuset.CPUSet) (string, error) {
	oldShared := cpulist.Set(old.DefaultCPUSet)
	added, removed := shared.Difference(oldShared), oldShared.Difference(shared)
	for _, n := range p.q.Machine.Nodes {
		for _, core := range n.Cores {
			threads := cpuset.New(core.Threads...)
			if fresh := threads.Intersection(added); !fresh.IsEmpty() && !threads.IsSubsetOf(shared.Union(reserved)) {
				return "", fmt.Errorf("CPU %s was added on a core that a pod has for itself", fresh)
			}
		}
	}
	strictTurnedOn := added.IsEmpty() && reserved.IsSubsetOf(oldShared)
	strictTurnedOff := reserved.IsSubsetOf(added)
	switch {
	case !removed.IsSubsetOf(reserved):
		return "", fmt.Errorf("CPUs of the default set are no longer there: %s", removed.Difference(reserved))
	case strictTurnedOn || strictTurnedOff:
		return "", errors.New("no CPUs were added; perhaps strict-cpu-reservation was turned on or off")
	case !added.IsEmpty() && len(p.q.UnlistedPods(old).Pods) > 0: // Adopt does not mend an interrupted write
		return "", errors.New("other files of the node name pods that may have these CPUs")
	case removed.IsEmpty():
		return AdoptCPUs, nil
	}
	return AdoptReserved, nil
}

// checkOnlyTotalsDrifted returns an error if more has changed than totals of memory and of unassigned hugepages.
func checkOnlyTotalsDrifted(was, is *kubelet.MemoryState) error {
	differsOnlyInTotals := func(a, b *kubelet.NUMANode) bool {
		if a == nil || b == nil {
			return false
		}
		for name, old := range a.MemoryMap {
			now := cmp.Or(b.MemoryMap[name], new(kubelet.MemoryTable))
			if old == nil || old.SystemReserved != now.SystemReserved {
				return false
			}
			assignedHugePages := name != "memory" && old.Reserved > 0
			if assignedHugePages && old.TotalMemSize != now.TotalMemSize {
				return false
			}
		}
		return true
	}
	if !maps.EqualFunc(was.MachineState, is.MachineState, differsOnlyInTotals) {
		return errors.New("more than the totals has changed: NUMA nodes, reserved memory, or hugepages that pods hold")
	}
	return nil
}
