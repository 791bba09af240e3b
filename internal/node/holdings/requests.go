package holdings

import (
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// maxCPUs is the most that Linux supports.
const maxCPUs = 8192

// IsGuaranteed reports whether a pod's recorded resources are those of the QoS class Guaranteed. If the pod has
// pod-level resources, they alone decide. Otherwise each recorded container must qualify. Older releases do not record
// init containers, so those may go unchecked.
func IsGuaranteed(r kubelet.PodResources) bool {
	if r.PodLevelResources != nil {
		return FirstNonGuaranteedResource(*r.PodLevelResources) == ""
	}
	for _, c := range r.ContainerResources {
		if FirstNonGuaranteedResource(c) != "" {
			return false
		}
	}
	return true
}

// showsPodLevel reports whether the recorded resources of a pod that is known to be Guaranteed show that it has pod-level
// resources. Kubelets up to 1.35 do not record such resources. There the only sign is that the containers' own requests and
// limits would not make the pod Guaranteed.
func showsPodLevel(r kubelet.PodResources) bool {
	return r.PodLevelResources != nil || !IsGuaranteed(r)
}

// FirstNonGuaranteedResource returns the first resource that keeps requirements out of the QoS class Guaranteed, or "".
func FirstNonGuaranteedResource(r kubelet.Requirements) kubelet.ResourceName {
	for _, name := range []kubelet.ResourceName{"cpu", "memory"} {
		if request := r.Requests[name]; request.Sign() <= 0 || !request.Equal(r.Limits[name]) {
			return name
		}
	}
	return ""
}

// WholeCPUs returns the number of CPUs that r requests, if the static policy could assign them exclusively, and 0
// otherwise. The request must be a whole number and equal to the CPU limit. needsLimit says whether a request without
// any limit is refused too.
func WholeCPUs(r kubelet.Requirements, needsLimit bool) int {
	request, hasRequest := r.Requests["cpu"]
	limit, hasLimit := r.Limits["cpu"]
	if !hasRequest || (needsLimit && !hasLimit) {
		return 0
	}
	if hasLimit && !request.Equal(limit) {
		return 0
	}
	count, isWhole := request.Int64() // 2000m is whole, as it is for the static policy
	if !isWhole || count < 1 || count > maxCPUs {
		return 0
	}
	return int(count)
}

// MemoryOf returns the requested bytes of memory and of each size of hugepages, by resource name.
func MemoryOf(r kubelet.Requirements) map[string]uint64 {
	all := map[string]uint64{}
	for name, amount := range r.Requests {
		if n, ok := amount.Int64(); ok && (name == "memory" || strings.HasPrefix(string(name), "hugepages-")) {
			all[string(name)] = uint64(n)
		}
	}
	return all
}
