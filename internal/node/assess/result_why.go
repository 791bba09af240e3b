package assess

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// WhyShared explains, a sentence each, why a pod or some of its containers have no exclusive CPUs. It returns nil if
// all containers have some, or if the pod has pod-level CPUs.
func (r *Result) WhyShared(uid string) (reasons []string) {
	snap := r.Snapshot
	cpus := snap.CPUState()
	if cpus == nil || snap.IsBroken(startup.CPUManagerState) {
		return []string{"The CPUs of " + r.WithPodNames(uid) + " are not certain without an intact " + startup.CPUManagerState + "."}
	}
	if cpus.PodEntries[uid] != "" {
		return nil
	}
	forWholePod := func(why string) []string {
		return []string{r.WithPodNames(uid) + " has no exclusive CPUs: " + why + "."}
	}
	var admitted kubelet.PodResources
	// Lists is the format before 1.32. With that or without the file, admitted stays empty.
	if st := snap.AllocatedState(); st != nil && st.Lists == nil {
		admitted = st.Pods[uid]
	}
	isThisPod := func(p running.Pod) bool { return p.UID == uid }
	switch {
	case len(cpus.Entries[uid]) > 0: // some containers have CPUs, so the reason lies with the others
	case cpus.PolicyName != config.CPUPolicyStatic:
		return forWholePod("cpuManagerPolicy is " + cpus.PolicyName + ", not static")
	case !holdings.IsGuaranteed(admitted):
		return forWholePod("it is not Guaranteed, because " + whyNotGuaranteed(admitted))
	case snap.Running.HasRunningPods() && slices.ContainsFunc(snap.Running.Shared, isThisPod):
		return forWholePod("it is not Guaranteed; all its containers, init containers too, need CPU and memory limits equal to their requests")
	case admitted.PodLevelResources != nil:
		return forWholePod("it has pod-level resources, which need whole CPUs and feature gate " + kubelet.GatePodLevelResourceManagers)
	}
	requestedCPUs := wholeCPURequests(snap.Running, uid, admitted)
	if len(requestedCPUs)+len(cpus.Entries[uid]) == 0 {
		return forWholePod("the reason is unknown, since its requests were not found")
	}
	for name, count := range sorted.All(requestedCPUs) {
		why := "its CPU request is not a whole number"
		if count > 0 {
			why = fmt.Sprintf("it requests %d, but %s has no entry for it", count, startup.CPUManagerState)
		}
		if cpus.Entries[uid][name] == "" {
			reasons = append(reasons, "Container "+name+" has no exclusive CPUs: "+why+".")
		}
	}
	return reasons
}

// wholeCPURequests returns the number of CPUs that each container of a pod requests, by name; 0 if that is not a whole
// number. It uses the admitted resources if they are known, and otherwise the running containers.
func wholeCPURequests(observed *holdings.Observed, uid string, admitted kubelet.PodResources) map[string]int {
	whole := map[string]int{}
	if observed.HasRunningPods() {
		if pod := findFirst(observed.Pods, func(p running.Pod) bool { return p.UID == uid }); pod != nil {
			for _, c := range pod.Containers {
				if c.Runs {
					whole[c.Name] = c.Asked
				}
			}
		}
	}
	const needsLimit = true
	for name, c := range admitted.ContainerResources {
		whole[name] = holdings.WholeCPUs(c, needsLimit)
	}
	return whole
}

// whyNotGuaranteed names the first request that keeps a pod out of that QoS class.
func whyNotGuaranteed(pod kubelet.PodResources) string {
	all := map[string]kubelet.Requirements{}
	for name, c := range pod.ContainerResources {
		all["container "+name] = c
	}
	if pod.PodLevelResources != nil {
		all = map[string]kubelet.Requirements{"the pod": *pod.PodLevelResources}
	}
	for who, asked := range sorted.All(all) {
		name := holdings.FirstNonGuaranteedResource(asked)
		switch request, limit := asked.Requests[name], asked.Limits[name]; {
		case name == "":
		case limit.Sign() == 0:
			return fmt.Sprintf("%s has no %s limit", who, name)
		default:
			return fmt.Sprintf("%s has a %s request of %s and a limit of %s", who, name, request, limit)
		}
	}
	return "its requests differ from its limits"
}
