package admission

import (
	"math"
	"math/rand/v2"
	"slices"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Up to allOrders competing pods are tried in every order. With more pods, sampledOrders random orders are tried.
const allOrders, sampledOrders = 5, 32

// readmitAll simulates a restart with these pods, and returns a result for each, in the same order.
//
// Pods that need a new assignment compete for what is free. Their outcome can depend on the order of admission, which is
// partly random, so several orders may be simulated. Every admission adds its outcome to the pod's result.
func (k *Kubelet) readmitAll(pods []*resident) []*podResult {
	// Admit each pod alone, to find out which pods compete.
	var results []*podResult
	search := orderSearch{kubelet: k}
	for _, r := range pods {
		p := &podResult{resident: r}
		k.readmitPod(p, k.freeAtStart, firstRestart)
		p.fitsIfFirst = !p.isRejectedOrMoved()
		if p.needsNewAssignments {
			search.competing = append(search.competing, p)
		} else {
			search.others = append(search.others, p)
		}
		results = append(results, p)
	}
	if len(search.competing) == 0 {
		return results
	}

	search.batchOf = map[*podResult]int{}
	for i, batch := range k.admissionBatches(search.competing) {
		for _, p := range batch {
			search.batchOf[p] = i
		}
	}

	// Usually there is so much to spare that one order is enough.
	leftOver := search.restartInOrder(search.competing)
	tight := search.findTightPods(leftOver)
	if len(tight) == 0 && !slices.ContainsFunc(search.competing, (*podResult).isRejectedOrMoved) {
		return results
	}
	if len(search.competing) > allOrders {
		search.sampleOrders(tight)
	} else {
		search.tryAllOrders()
	}
	return results
}

// readmitPod simulates the admission of one pod after a restart, and adds the outcomes to the pod's result. It admits
// the pod once for each case, always starting from free. A case is one candidate spec. A pod with devices has several
// cases for each spec, which differ in their pluginCase.
//
// It returns what is still free after one of the cases. restartNumber selects that case, so that consecutive restarts
// cycle through all of them.
func (k *Kubelet) readmitPod(p *podResult, free pool, restartNumber int) pool {
	stillFree := free
	cases := k.countCases(p)
	keptWithFirstSpec := false
	var a attempt // outside the loop, because it is large and escapes to the heap
	for i := range cases {
		specIndex := i % len(p.specs)
		a = attempt{Kubelet: k, pod: p.specs[specIndex], free: free, held: p.held, plugins: pluginCase(i / len(p.specs))}
		if !k.spendEffort(effortPerContainer * len(a.pod.containers)) {
			break
		}
		rejection := a.admit()
		kept := p.addAttempt(&a, rejection)
		if specIndex == 0 {
			keptWithFirstSpec = kept
		} else if kept != keptWithFirstSpec {
			p.dependsOnContainerOrder = true // the candidate specs differ in the order of containers, and in which is a sidecar
		}
		if i == restartNumber%cases {
			stillFree = a.free
		}
	}
	return stillFree
}

// countCases returns how many admissions of a pod have to be simulated. There is one for each spec that the pod may have.
// If the pod uses devices, each spec is simulated for each pluginCase that can make a difference.
func (k *Kubelet) countCases(p *podResult) int {
	usesDevices := len(p.held.devices) > 0 || (len(k.devices) > 0 && p.specs[0].NeedsDevices())
	last := pluginsLate
	switch {
	case !usesDevices:
		last = pluginsReady
	case k.reported == nil && k.narrowsDeviceHints && k.policy == bestEffort:
		// The NUMA nodes of free devices are not known, and this policy may use any node that has a device.
		last = devicesOnAllNodes
	}
	return int(last+1) * len(p.specs)
}

// firstRestart is the number of the first simulated restart.
const firstRestart = 0

// orderSearch simulates restarts that differ in the order in which the kubelet admits its pods.
type orderSearch struct {
	kubelet   *Kubelet
	competing []*podResult // the pods that need new assignments
	others    []*podResult
	batchOf   map[*podResult]int // the index of each competing pod's batch in admissionBatches
	restarts  int                // how many restarts it has simulated; it selects the case of each pod in the next one (see readmitPod)
}

// restartInOrder simulates one restart in which the pods that need new assignments are admitted in this order, except
// where the kubelet's own order is known. It adds the outcome to the result of each pod, and returns the CPUs, memory and
// devices that stay free.
func (s *orderSearch) restartInOrder(order []*podResult) pool {
	k := s.kubelet
	free := k.freeAtStart
	byBatch := func(a, b *podResult) int { return s.batchOf[a] - s.batchOf[b] }
	for _, p := range slices.SortedStableFunc(slices.Values(order), byBatch) {
		free = k.readmitPod(p, free, s.restarts)
	}
	// The other pods take nothing new, so their admission is simulated again in only two cases:
	//   - Fewer CPUs are free. Older releases check full-pcpus-only even for a container that has its CPUs.
	//   - The pod was rejected or moved in an earlier simulation. Its result must show whether that happens in this order too.
	fewerCPUsFree := free.cpus.set.Size() != k.freeAtStart.cpus.set.Size()
	for _, p := range s.others {
		if p.isRejectedOrMoved() || fewerCPUsFree {
			k.readmitPod(p, free, s.restarts)
		}
	}
	s.restarts++
	return free
}

// findTightPods returns the pods that need new assignments and may only just fit, so that the order of admission may
// decide their outcome. leftOver is what is free after all pods have been admitted in one order. A pod that would fit
// into leftOver a second time has enough to spare, and is not returned.
func (s *orderSearch) findTightPods(leftOver pool) (tight []*podResult) {
	for _, p := range s.competing {
		probe := podResult{resident: p.resident} // a separate result, so that the pod's own stays as it is
		s.kubelet.readmitPod(&probe, leftOver, firstRestart)
		if probe.isRejectedOrMoved() {
			tight = append(tight, p)
		}
	}
	return tight
}

// tryAllOrders simulates restarts with the competing pods in every possible order.
//
// A pod may have several cases, such as candidate specs, and each may leave different resources free for the later pods.
// One restart uses only one case of each pod, so every order is repeated until all cases have had their turn.
func (s *orderSearch) tryAllOrders() {
	mostCases := 1
	for _, p := range s.competing {
		mostCases = max(mostCases, s.kubelet.countCases(p))
	}
	const noLimit = math.MaxInt
	for _, order := range sorted.Permutations(s.competing, noLimit) {
		for range mostCases {
			s.restartInOrder(order) // it increments s.restarts, which moves each pod on to its next case
		}
	}
}

// sampleOrders simulates restarts with the competing pods in some random orders, when there are too many orders to try
// all. It reorders s.competing in place.
//
// tight are the pods that only just fit. Each of them is also tried in the last place, where the least is free, unless
// it has been rejected or moved already.
func (s *orderSearch) sampleOrders(tight []*podResult) {
	pods := s.competing
	random := rand.New(rand.NewPCG(1, 1)) // a fixed seed, so that the answer is always the same
	for range sampledOrders {
		random.Shuffle(len(pods), func(i, j int) { pods[i], pods[j] = pods[j], pods[i] })
		s.restartInOrder(pods)
	}
	for _, p := range tight {
		if !p.isRejectedOrMoved() {
			i, last := slices.Index(pods, p), len(pods)-1
			pods[i], pods[last] = pods[last], pods[i]
			s.restartInOrder(pods)
		}
	}
}
