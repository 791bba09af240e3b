package admission

import (
	"cmp"
	"slices"
	"time"
)

// admissionBatches groups pods into batches, in the order in which the kubelet admits them. The order within a batch is
// not known. Static pods come first, because manifests are read before the API server answers, and static pods preempt others.
func (k *Kubelet) admissionBatches(results []*podResult) [][]*podResult {
	var static, allocated, others []*podResult
	for _, p := range results {
		switch {
		case p.IsStatic():
			static = append(static, p)
		case k.admitsAllocatedFirst && p.IsAllocated():
			allocated = append(allocated, p)
		default:
			others = append(others, p)
		}
	}
	return slices.Concat([][]*podResult{static}, k.batchesByAge(allocated), k.batchesByAge(others))
}

// batchesByAge orders pods by their creation time. They form one batch if any creation time is missing.
func (k *Kubelet) batchesByAge(pods []*podResult) (batches [][]*podResult) {
	created := func(p *podResult) time.Time {
		if p.Spec == nil {
			return time.Time{}
		}
		return p.Spec.Created
	}
	if slices.ContainsFunc(pods, func(p *podResult) bool { return created(p).IsZero() }) {
		return [][]*podResult{pods}
	}
	slices.SortFunc(pods, func(a, b *podResult) int { return cmp.Or(created(a).Compare(created(b)), cmp.Compare(a.UID, b.UID)) })
	for i, p := range pods {
		createdWithPrevious := i > 0 && created(p).Equal(created(pods[i-1]))
		if createdWithPrevious && !k.admitsAllocatedFirst {
			last := len(batches) - 1
			batches[last] = append(batches[last], p)
		} else {
			batches = append(batches, []*podResult{p})
		}
	}
	return batches
}

// preemptionBatches replaces batches, the order of admission, if a critical pod does not fit at the turn firstPreemption. The
// kubelet then chooses its victims by QoS class and size, so neither its age nor its priority protects a pod that can be
// preempted at all.
func preemptionBatches(batches [][]*podResult, firstPreemption int) [][]*podResult {
	// On the full node, each node-critical pod may preempt the cluster-critical pods that were admitted before it.
	lastNodeCritical := -1
	for turn := firstPreemption; turn < len(batches); turn++ {
		if slices.ContainsFunc(batches[turn], (*podResult).isNodeCritical) {
			lastNodeCritical = turn
		}
	}
	var static, protected, possibleVictims []*podResult
	for turn, batch := range batches {
		for _, p := range batch {
			switch {
			case p.IsStatic():
				static = append(static, p)
			case p.isNodeCritical(), p.isCritical() && turn > lastNodeCritical:
				protected = append(protected, p)
			default:
				possibleVictims = append(possibleVictims, p)
			}
		}
	}
	return [][]*podResult{static, protected, possibleVictims}
}
