package admission

import (
	"cmp"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// knowsCreationTimes reports whether the runtime shows when each container of pod was created.
func (r *resident) knowsCreationTimes(pod *Pod) bool {
	for _, c := range pod.containers {
		if r.Container(c.name).Observed.Created.IsZero() {
			return false
		}
	}
	return true
}

func isInit(c container) bool { return c.role == inventory.Init }

// mostCPUFirst compares containers so that sorting puts the largest CPU request first.
func mostCPUFirst(a, b container) int { return cmp.Compare(b.requests[cpu], a.requests[cpu]) }

// orderByCreation sorts the containers of pod, a candidate spec for r, in the order in which they were created. All creation
// times must be known. Equal times do not show the order, so it makes the same guess as guessOrders: the largest CPU request first.
//
// It also marks the sidecars. A container that is not an init container, but was created before one, must be a sidecar.
func (r *resident) orderByCreation(pod *Pod) {
	created := func(c container) time.Time { return r.Container(c.name).Observed.Created }
	slices.SortStableFunc(pod.containers, func(a, b container) int {
		if byTime := created(a).Compare(created(b)); byTime != 0 {
			return byTime
		}
		return mostCPUFirst(a, b)
	})
	for i, c := range pod.containers {
		later := pod.containers[i+1:]
		if !isInit(c) && slices.ContainsFunc(later, isInit) {
			pod.containers[i].role = inventory.Sidecar
		}
	}
}

// guessOrders sorts the containers of pod, the first candidate spec for r, when their real order is not known. The init
// containers come before the others, and within each group the largest CPU request comes first.
//
// It also adds to r.specs a sample of the other orders that can change the outcome of admission. The order of the init
// containers matters because later containers reuse their CPUs, and so are tied to their NUMA nodes. With the largest
// first, the other init containers fit into its CPUs. With the smallest first, they may need more than its node has.
func (r *resident) guessOrders(pod *Pod) {
	slices.SortStableFunc(pod.containers, mostCPUFirst)
	var inits, others []container
	for _, c := range pod.containers {
		if isInit(c) {
			inits = append(inits, c)
		} else {
			others = append(others, c)
		}
	}
	pod.containers = slices.Concat(inits, others)

	addCandidate := func(containers []container) {
		candidate := *pod
		candidate.containers = containers
		r.specs = append(r.specs, &candidate)
	}
	smallestFirst := slices.Clone(inits)
	slices.Reverse(smallestFirst)
	if len(inits) > 1 {
		addCandidate(slices.Concat(smallestFirst, others))
	}
	// Any other container may be a sidecar that starts first, as long as an app container remains. Each is tried with only
	// one order of the init containers.
	for i, c := range others {
		if len(others) > 1 && r.mayStartBeforeAny(c, inits) {
			c.role = inventory.Sidecar
			addCandidate(slices.Concat([]container{c}, smallestFirst, others[:i], others[i+1:]))
		}
	}
}

// mayStartBeforeAny reports whether the pod's container c may come before at least one of the init containers in inits.
// Two signs show that c comes after an init container: c reuses its CPUs or devices, or the init container has started
// while c has not.
func (r *resident) mayStartBeforeAny(c container, inits []container) bool {
	own := r.Container(c.name)
	for _, initContainer := range inits {
		other := r.Container(initContainer.name)
		startsLater := own.State == inventory.NotStarted && other.State != inventory.NotStarted
		if !startsLater && !own.SharesAssignment(other) {
			return true
		}
	}
	return false
}
