package admission

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

const (
	cpu      kubelet.ResourceName = "cpu"
	memory   kubelet.ResourceName = "memory"
	podCount kubelet.ResourceName = "pods"
)

// amounts are quantities by resource, such as requests: CPU in millicores, memory in bytes, and devices by number.
type amounts inventory.Amounts

const maxAmount = inventory.MaxAmount

// amountsOf converts quantities to integers, CPU in millicores, each limited to between 0 and maxAmount.
func amountsOf(list kubelet.ResourceList) amounts {
	all := make(amounts, len(list))
	for name, q := range list {
		scale := resource.Scale(0)
		if name == cpu {
			scale = resource.Milli
		}
		n, ok := q.Scaled(scale)
		if !ok {
			n = maxAmount
		}
		all[name] = max(0, min(n, maxAmount))
	}
	return all
}

// add adds b to a in place. Sums stop at maxAmount.
func (a amounts) add(b amounts) {
	for name, n := range b {
		a[name] = min(a[name]+n, maxAmount)
	}
}

// usesUpAnyOf reports whether a is at least as large as total for any resource that total lists.
func (a amounts) usesUpAnyOf(total amounts) bool {
	for name, available := range total {
		if a[name] >= available {
			return true
		}
	}
	return false
}

// maxWholeCPUs is more than any machine has, and fits an int of 32 bits.
const maxWholeCPUs = 1 << 20

// wholeCPUs returns the CPU request as a number of CPUs, capped at maxWholeCPUs. It returns 0 if the request is not a
// whole number of CPUs.
func (a amounts) wholeCPUs() int {
	if a[cpu]%1000 != 0 {
		return 0
	}
	return int(min(a[cpu]/1000, maxWholeCPUs))
}

// memoryOnly returns the requests for memory and hugepages.
func (a amounts) memoryOnly() amounts {
	only := maps.Clone(a)
	maps.DeleteFunc(only, func(name kubelet.ResourceName, _ int64) bool { return !isMemory(name) })
	return only
}

func (a amounts) sortedNames() []kubelet.ResourceName { return sorted.Keys(a) }

// isMemory reports whether a resource is memory or hugepages.
func isMemory(name kubelet.ResourceName) bool {
	return name == memory || inventory.IsHugePages(name)
}

// Pod is the part of a pod's spec that affects admission.
type Pod struct {
	// Name is the name in the pod's manifest, if there is one.
	Name string

	// guaranteed is set if the simulated managers treat the pod as Guaranteed. For a pod without a spec this is
	// inferred, and can be false although the pod's cgroup is in that QoS class.
	guaranteed bool
	podLevel   amounts // spec.resources; nil: not set
	overhead   amounts
	containers []container // init containers and sidecars first, in the order of the spec
}

// container is one container of a Pod, as the simulated managers see it.
type container struct {
	name               string
	role               inventory.Role // a container of unknown role counts as App
	requests           amounts
	desired            amounts // the spec's requests; set only if the managers read different ones from the status
	guaranteed         bool    // it has limits for CPU and memory, equal to its requests
	fractionalMemory   bool    // its memory request is not a whole number of bytes
	stopped            bool    // it does not run, so its devices need their plugin
	mayLookStopped     bool    // it runs, but the device manager may look at an earlier, stopped instance
	requestsReadAsZero bool    // the CPU and memory managers read its requests from a status that has none
}

// NewPod converts the spec of a pod that is not on the node yet to the form that [Kubelet.Fit] takes.
func NewPod(spec *inventory.Spec) *Pod {
	pod := &Pod{Name: spec.Name, overhead: amountsOf(spec.Overhead)}
	for _, given := range spec.Containers {
		c := container{
			name:       given.Name,
			role:       cmp.Or(given.Role, inventory.App),
			requests:   amountsOf(given.Resources.Requests),
			guaranteed: isGuaranteed(given.Resources),
		}
		// Int64 fails for a fraction of a byte, and also for an amount that is too large.
		_, isWhole := given.Resources.Requests[memory].Int64()
		isTooLarge := c.requests[memory] >= maxAmount
		c.fractionalMemory = !isWhole && !isTooLarge
		pod.containers = append(pod.containers, c)
	}
	pod.guaranteed = pod.hasOnlyGuaranteedContainers()
	if spec.Resources != nil { // pod-level resources decide the QoS class
		pod.podLevel = amountsOf(spec.Resources.Requests)
		pod.guaranteed = isGuaranteed(*spec.Resources)
	}
	return pod
}

func (p *Pod) hasOnlyGuaranteedContainers() bool {
	for _, c := range p.containers {
		if !c.guaranteed {
			return false
		}
	}
	return true
}

// appContainerRequests reports whether any app container requests the resource. A container does not count if the
// managers read its requests as zero, which happens when they read them from an empty pod status.
func (p *Pod) appContainerRequests(name kubelet.ResourceName) bool {
	return slices.ContainsFunc(p.containers, func(c container) bool {
		_, requested := c.requests[name]
		return requested && c.role == inventory.App && !c.requestsReadAsZero
	})
}

// isGuaranteed reports whether requirements are those of the QoS class Guaranteed.
func isGuaranteed(r kubelet.Requirements) bool { return holdings.FirstNonGuaranteedResource(r) == "" }

// peakNeed returns the most of each resource that the pod's containers need at one time. need returns what one
// container needs. App containers and sidecars all run together. An init container runs together with only the sidecars
// that come before it.
func (p *Pod) peakNeed(need func(container) amounts) amounts {
	if !slices.ContainsFunc(p.containers, isInit) { // a shortcut: the general case below gives the same sum
		total := amounts{}
		for _, c := range p.containers {
			total.add(need(c))
		}
		return total
	}
	stillRunning := amounts{} // the sum for the sidecars and app containers so far
	peak := amounts{}
	for _, c := range p.containers {
		for name, own := range need(c) {
			together := min(stillRunning[name]+own, maxAmount)
			peak[name] = max(peak[name], together)
			if c.role != inventory.Init {
				stillRunning[name] = together
			}
		}
	}
	return peak
}

// totalRequests returns what the pod uses of the node's allocatable resources: its containers' peak need, its overhead,
// and one of the node's pod slots. A pod-level request replaces the containers' need for that resource.
func (p *Pod) totalRequests() amounts {
	total := p.peakNeed(func(c container) amounts {
		if c.desired != nil { // c.requests is then from the pod's status, but the total uses the spec
			return c.desired
		}
		return c.requests
	})
	maps.Copy(total, p.podLevel)
	total.add(p.overhead)
	total[podCount] = 1
	return total
}

// NeedsHugePages reports whether the pod requests more than zero hugepages of any size.
func (p *Pod) NeedsHugePages() bool {
	for name, amount := range p.totalRequests() {
		if inventory.IsHugePages(name) && amount > 0 {
			return true
		}
	}
	return false
}

// NeedsDevices reports whether the pod requests a resource that may be a device.
func (p *Pod) NeedsDevices() bool {
	return slices.ContainsFunc(p.totalRequests().sortedNames(), inventory.MayBeDevice)
}
