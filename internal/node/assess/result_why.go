package assess

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// WhyShared explains, a sentence each, why a pod or some of its containers have no exclusive CPUs. It returns nil if
// all containers have some, or if the pod has pod-level CPUs. Without an intact cpu_manager_state, its only sentence
// says that the pod's CPUs are not certain. For a pod with CPUs from a claim, it says that ckpt does not see them.
func (r *Result) WhyShared(uid string) (reasons []string) {
	snap := r.Snapshot
	if slices.Contains(podsWithCPUClaims(snap), uid) {
		return r.describeCPUClaim(uid)
	}
	state := snap.CPUState()
	if state == nil || snap.IsBroken(startup.CPUManagerState) {
		return []string{"The CPUs of " + r.WithPodNames(uid) + " are not certain without an intact " + startup.CPUManagerState + "."}
	}
	if state.PodEntries[uid] != "" {
		return nil
	}
	var admitted kubelet.PodResources
	// Lists is the format before 1.32. With that or without the file, admitted stays empty.
	if allocated := snap.AllocatedState(); allocated != nil && allocated.Lists == nil {
		admitted = allocated.Pods[uid]
	}
	cpusByContainer := state.Entries[uid]
	requestedCPUs := wholeCPURequests(snap.Running, uid, admitted)
	if len(cpusByContainer) == 0 {
		if why := whyPodIsShared(snap, state.PolicyName, uid, admitted); why != "" {
			return []string{r.WithPodNames(uid) + " has no exclusive CPUs: " + why + "."}
		}
		if len(requestedCPUs) == 0 {
			return []string{r.WithPodNames(uid) + " has no exclusive CPUs: the reason is unknown, since its requests were not found."}
		}
	}
	// Nothing rules out exclusive CPUs for the pod as a whole, so the reasons lie with single containers.
	for name, count := range sorted.All(requestedCPUs) {
		if cpusByContainer[name] != "" {
			continue
		}
		why := "its CPU request is not a whole number"
		if count > 0 {
			why = fmt.Sprintf("it requests %d, but %s has no entry for it", count, startup.CPUManagerState)
		}
		reasons = append(reasons, "Container "+name+" has no exclusive CPUs: "+why+".")
	}
	return reasons
}

// describeCPUClaim returns the sentences about a pod that gets CPUs from a claim.
func (r *Result) describeCPUClaim(uid string) []string {
	sentences := []string{r.WithPodNames(uid) + " has a claim for CPUs from DRA driver " + dradriver.CPUDriver +
		". ckpt does not see which CPUs the claim has."}
	if r.Main.hasFound(finding.CPUDriverConflict) {
		sentences = append(sentences, "warning: "+finding.CPUDriverConflict.At("", dradriver.CPUDriver).Message)
	}
	return sentences
}

// whyPodIsShared returns the reason why no container of a pod can have exclusive CPUs, or "" if it finds none. policy is
// the CPU manager's policy, and admitted are the pod's resources, which are empty if they are not known.
func whyPodIsShared(snap *node.Snapshot, policy, uid string, admitted kubelet.PodResources) string {
	isThisPod := func(p running.Pod) bool { return p.UID == uid }
	hasNonGuaranteedCgroup := snap.Running.HasRunningPods() && slices.ContainsFunc(snap.Running.Shared, isThisPod)
	switch {
	case policy != config.CPUPolicyStatic && HasCPUDriver(snap):
		return "on this node, DRA driver " + dradriver.CPUDriver + " assigns them, and the kubelet records no such claim for the pod"
	case policy != config.CPUPolicyStatic:
		return "cpuManagerPolicy is " + policy + ", not static"
	// Unknown resources pass as Guaranteed here. The pod's cgroup then shows its class, in the next case.
	case !holdings.IsGuaranteed(admitted):
		return "it is not Guaranteed, because " + whyNotGuaranteed(admitted)
	case hasNonGuaranteedCgroup:
		return "it is not Guaranteed; all its containers, init containers too, need CPU and memory limits equal to their requests"
	case admitted.PodLevelResources != nil:
		return "it has pod-level resources, which need whole CPUs and feature gate " + kubelet.GatePodLevelResourceManagers
	}
	return ""
}

// wholeCPURequests returns the number of CPUs that each container of a pod requests, by name. The number is 0 if the
// request is not a whole number. For each container, the admitted resources win over what the running container shows.
// An admitted request also counts as 0 if the container has no equal CPU limit.
func wholeCPURequests(observed *holdings.Observed, uid string, admitted kubelet.PodResources) map[string]int {
	whole := map[string]int{}
	if observed.HasRunningPods() {
		if pod := findFirst(observed.Pods, func(p running.Pod) bool { return p.UID == uid }); pod != nil {
			for _, c := range pod.Containers {
				if c.Runs {
					// Asked is the container's CPU request if that is a whole number, and otherwise 0.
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

// whyNotGuaranteed names the first request or limit that keeps a pod out of the Guaranteed QoS class.
func whyNotGuaranteed(pod kubelet.PodResources) string {
	byOwner := map[string]kubelet.Requirements{}
	if pod.PodLevelResources != nil { // these alone decide the class
		byOwner["the pod"] = *pod.PodLevelResources
	} else {
		for name, requirements := range pod.ContainerResources {
			byOwner["container "+name] = requirements
		}
	}
	for owner, requirements := range sorted.All(byOwner) {
		resource := holdings.FirstNonGuaranteedResource(requirements)
		if resource == "" {
			continue
		}
		request, limit := requirements.Requests[resource], requirements.Limits[resource]
		if limit.Sign() == 0 {
			return fmt.Sprintf("%s has no %s limit", owner, resource)
		}
		return fmt.Sprintf("%s has a %s request of %s and a limit of %s", owner, resource, request, limit)
	}
	return "its requests differ from its limits"
}
