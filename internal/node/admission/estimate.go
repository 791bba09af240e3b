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
	likely int64
	most   int64 // the upper bound
}

// add adds the likely amount and the upper bound of other to those of e. Sums stop at maxAmount.
func (e *memoryEstimate) add(other memoryEstimate) {
	e.likely = min(e.likely+other.likely, maxAmount)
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

// DoubtAboutUnrecordedMemory returns why pods whose memory requests are not recorded may no longer fit on the node, or "".
// The doubt arises if an estimate of all requests exceeds the allocatable memory.
//
// That the pods are running does not prove that they fit. Hugepages may have been added since they were admitted, and a
// kubelet that starts with a larger reservation may still admit pods according to the old one.
func (k *Kubelet) DoubtAboutUnrecordedMemory() string {
	allocatable := k.allocatable[memory]
	withheld := inventory.ClampAmount(k.machine.MemoryCapacity) - allocatable
	mayHaveShrunk := withheld > defaultThreshold // a kubelet with default settings withholds this much from pods
	if !mayHaveShrunk || !slices.ContainsFunc(k.residents, k.needsMemoryEstimate) {
		return ""
	}
	likely := k.totalMemoryEstimate().likely
	// If the known requests alone are too large, nothing is unknown: rejectOvercommitted reports the rejected pods.
	isKnownToExceed := k.totalRequestBounds().least[memory] > allocatable
	if likely <= allocatable || isKnownToExceed {
		return ""
	}
	return fmt.Sprintf("pods may request %s, and only %s is allocatable", formatAmount(memory, likely), FormatBytes(allocatable))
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
			total.add(memoryEstimate{likely: known.least[memory], most: known.most[memory]})
		}
	}
	return total
}

// needsMemoryEstimate reports whether a pod's memory request has to be estimated from the runtime's records of its
// containers, because no better source exists. It is false if the pod may have pod-level requests, which those records
// do not show.
func (k *Kubelet) needsMemoryEstimate(r *resident) bool {
	isRecorded := r.Spec != nil || r.IsAllocated()
	if isRecorded || r.Observed == nil || k.podLevelGate {
		return false
	}
	cgroupHasLimit := r.Observed.Memory != 0 // which is a better source
	containersReadable := r.Observed.Unknown == ""
	return !cgroupHasLimit && containersReadable && r.HasRunningContainer()
}

// estimatePodMemory estimates a pod's memory request as a likely amount and an upper bound. It adds up the estimates
// for all containers except init containers. Those run before the others, so the largest of them can only raise the
// upper bound.
func (k *Kubelet) estimatePodMemory(r *resident) (pod memoryEstimate) {
	var largestInit int64
	for _, c := range r.Containers {
		if c.Observed.OOMScoreAdj == running.BestEffortOOMScoreAdj {
			return memoryEstimate{} // a BestEffort pod requests nothing
		}
		own := k.estimateContainerMemory(c.Observed)
		if c.Role != inventory.Init {
			pod.add(own)
			continue
		}
		if own.most == maxAmount { // no bound is known, so assume a usual one
			own.most = usualRequest
		}
		largestInit = max(largestInit, own.most)
	}
	pod.most = max(pod.most, largestInit)
	return pod
}

// estimateContainerMemory estimates a container's memory request as a likely amount and an upper bound. In a Burstable
// pod, the container's oom_score_adj shows the approximate request. The container's limit caps the estimate, because no
// request exceeds its limit. If the score shows nothing, the limit itself is the estimate.
func (k *Kubelet) estimateContainerMemory(c running.Container) memoryEstimate {
	limit := inventory.ClampAmount(c.Memory[string(memory)])
	isBurstable := c.OOMScoreAdj > 0 && c.OOMScoreAdj < running.BestEffortOOMScoreAdj
	switch {
	case isBurstable:
		estimate := estimateFromOOMScore(int64(c.OOMScoreAdj), inventory.ClampAmount(k.machine.MemoryCapacity))
		if limit > 0 {
			estimate.likely = min(estimate.likely, limit)
			estimate.most = min(estimate.most, limit)
		}
		return estimate
	case limit > 0:
		return memoryEstimate{likely: limit, most: limit}
	case c.OOMScoreAdj < 0: // a node-critical pod has this score regardless of its requests
		return memoryEstimate{most: usualRequest}
	}
	return memoryEstimate{most: maxAmount} // nothing is known
}

// estimateFromOOMScore derives the memory request of a container in a Burstable pod from its oom_score_adj. The kubelet
// lowers that score by one for each whole thousandth of the machine's memory (capacity) that the container requests.
func estimateFromOOMScore(score, capacity int64) memoryEstimate {
	thousandths := running.BestEffortOOMScoreAdj - score
	bytesPerThousandth := capacity / 1000
	estimate := memoryEstimate{
		likely: thousandths * bytesPerThousandth,
		most:   (thousandths + 1) * (bytesPerThousandth + 1), // both factors were rounded down
	}
	if thousandths == 1 { // smaller requests get this score too, to set them apart from BestEffort pods
		estimate.likely = 0
	}
	return estimate
}
