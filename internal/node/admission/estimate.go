package admission

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// A memoryEstimate is an estimate of how many bytes pods request. It is needed for kubelets up to 1.32, which record no
// requests.
type memoryEstimate struct {
	// suspected is the likely amount, and most is the upper bound.
	suspected, most int64
}

// add adds the likely amount and the upper bound of other to those of e. Sums stop at maxAmount.
func (e *memoryEstimate) add(other memoryEstimate) {
	e.suspected = min(e.suspected+other.suspected, maxAmount)
	e.most = min(e.most+other.most, maxAmount)
}

const (
	// usualRequest is the assumed request of a container whose request leaves no trace on the node. That is an init
	// container that has ended, or a container without a limit in a node-critical pod. Nearly every node has both, so
	// without an assumption every reduction of allocatable memory would get an unknown answer.
	usualRequest = 512 << 20
	// defaultThreshold is the kubelet's default hard eviction threshold for memory.
	defaultThreshold = 100 << 20
)

// UnknownOfUnrecordedMemory returns a reason if the running pods seem to request more memory than is allocatable now,
// and "" otherwise.
//
// Running pods do not necessarily fit. Hugepages may have been added since they were admitted, and a kubelet that
// starts with a larger reservation may still admit pods according to the old one.
//
// It also returns "" if no request has to be estimated, if no more than the default eviction threshold is withheld from
// pods, or if the known requests alone are too large.
func (k *Kubelet) UnknownOfUnrecordedMemory() string {
	allocatable := k.room.allocatable[memory]
	mayHaveShrunk := allocatable < inventory.ClampAmount(k.machine.MemoryCapacity)-defaultThreshold
	if !mayHaveShrunk || !slices.ContainsFunc(k.residents, k.needsMemoryEstimate) {
		return ""
	}
	suspected := k.totalMemoryEstimate().suspected
	isKnownToExceed := k.totalRequestBounds().least[memory] > allocatable // rejectOvercommitted reports that
	if suspected <= allocatable || isKnownToExceed {
		return ""
	}
	return fmt.Sprintf("pods may request %s, and only %s is allocatable", formatAmount(memory, suspected), FormatBytes(allocatable))
}

// totalMemoryEstimate adds up the memory requests of all pods that may still exist.
func (k *Kubelet) totalMemoryEstimate() (total memoryEstimate) {
	for _, r := range k.residents {
		switch {
		case !r.MayExist() || r.LacksManifest: // the pod is gone, or is a static pod whose manifest is gone
		case k.needsMemoryEstimate(r):
			total.add(k.estimatePodMemory(r))
		default:
			known := k.requestBounds(r)
			total.add(memoryEstimate{suspected: known.least[memory], most: known.most[memory]})
		}
	}
	return total
}

// needsMemoryEstimate reports whether a pod's memory request has to be estimated from the runtime's records of its
// containers, because no better source exists. It is false if the pod may have pod-level requests, which those records
// do not show.
func (k *Kubelet) needsMemoryEstimate(r *resident) bool {
	if r.Spec != nil || r.IsAllocated() || r.Observed == nil || k.podLevelGate {
		return false
	}
	return r.Observed.Memory == 0 && r.Observed.Unknown == "" && r.HasRunningContainer()
}

// estimatePodMemory estimates a pod's memory request as a likely amount and an upper bound. It adds up the estimates
// for all containers except init containers.
//
// Init containers run before the others, so the largest can only raise the upper bound. One whose request has no known
// bound is assumed to request usualRequest. A BestEffort pod requests nothing.
func (k *Kubelet) estimatePodMemory(r *resident) (pod memoryEstimate) {
	var largestInit int64
	for _, c := range r.Containers {
		own := k.estimateContainerMemory(c.Observed)
		switch {
		case c.Observed.OOMScoreAdj == running.BestEffortOOMScoreAdj:
			return memoryEstimate{}
		case c.Role != inventory.Init:
			pod.add(own)
		case own.most == maxAmount:
			largestInit = max(largestInit, usualRequest)
		default:
			largestInit = max(largestInit, own.most)
		}
	}
	pod.most = max(pod.most, largestInit)
	return pod
}

// estimateContainerMemory derives a container's memory request from its oom_score_adj, which the kubelet lowers by one
// for each whole thousandth of the machine's memory that the container requests. Without that evidence it takes the
// container's limit, which no request exceeds.
//
// Without a limit either, nothing is suspected. The upper bound is then usualRequest if oom_score_adj is negative, as
// in a node-critical pod, and maxAmount otherwise.
func (k *Kubelet) estimateContainerMemory(c running.Container) memoryEstimate {
	limit := inventory.ClampAmount(c.Memory[string(memory)])
	switch {
	case c.OOMScoreAdj > 0 && c.OOMScoreAdj < running.BestEffortOOMScoreAdj:
		thousandths := int64(running.BestEffortOOMScoreAdj - c.OOMScoreAdj)
		step := inventory.ClampAmount(k.machine.MemoryCapacity) / 1000
		e := memoryEstimate{suspected: thousandths * step, most: (thousandths + 1) * (step + 1)}
		if thousandths == 1 { // smaller requests get this value too, to set them apart from BestEffort pods
			e.suspected = 0
		}
		if limit > 0 {
			e.suspected, e.most = min(e.suspected, limit), min(e.most, limit)
		}
		return e
	case limit > 0:
		return memoryEstimate{suspected: limit, most: limit}
	case c.OOMScoreAdj < 0:
		return memoryEstimate{most: usualRequest}
	}
	return memoryEstimate{most: maxAmount}
}
