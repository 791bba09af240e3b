package problem

import (
	"cmp"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// looksStrictlyReserved reports whether cpu_manager_state looks as if it was written with strict-cpu-reservation, which is now off. The
// sign is that the CPUs which the file lacks are exactly the reserved ones.
func (f *finder) looksStrictlyReserved(lacking cpulist.List) bool {
	writer := cmp.Or(f.input.Previous, f.input.Releases[0])
	// The failed step names the reserved CPUs that the shared pool lacks. Result.ReservedCPUs is empty after an earlier fault.
	areReserved := func(step startup.Step) bool {
		return step.Cause == finding.ReservedCPUs && step.Machine == lacking.String()
	}
	return f.input.IntactCPUState() != nil && startup.KnowsCPUOption(writer, cpualloc.OptionStrictReservation) &&
		slices.ContainsFunc(f.results[0].Steps, areReserved)
}

// mayPodHaveReserved reports whether a pod that the intact cpu_manager_state does not list may have some of the reserved CPUs.
func (f *finder) mayPodHaveReserved(reserved cpulist.List) bool {
	unlisted := f.input.UnlistedPods(f.input.IntactCPUState())
	if f.input.Running == nil {
		return len(unlisted.Pods) > 0 || unlisted.Unread || !unlisted.All
	}
	// This reads the containers' own CPUs, because inferred assignments never include reserved CPUs.
	isPinnedThere := func(c running.Container) bool { return !c.CPUs.IsEmpty() && c.CPUs.IsSubsetOf(cpuset.New(reserved...)) }
	mayHaveThem := func(pod running.Pod) bool {
		return pod.Unknown != "" || slices.ContainsFunc(pod.Containers, isPinnedThere)
	}
	return slices.ContainsFunc(f.input.Running.Pods, mayHaveThem) || slices.ContainsFunc(sorted.Keys(unlisted.Pods), unlisted.KnowsCount)
}
