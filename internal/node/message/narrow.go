package message

import "strings"

// The functions of this file choose a more exact cause by the values in a message.

// hugepagesNeedRestart applies wherever hugepages are short.
const hugepagesNeedRestart = "hugepages that were added after the kubelet started count only once it restarts; run ckpt verify before you restart it"

// narrowShortage returns why a node can be short of the resource that the value "resource" of a message names. It returns "" if it
// knows no specific cause for that kind of resource.
func narrowShortage(v Values) string {
	switch resource := v["resource"]; {
	case resource == "pods":
		return "the node has as many pods as maxPods or podsPerCore allows"
	case resource == "cpu", resource == "memory":
		return overcommitted
	case strings.HasPrefix(resource, "hugepages-"):
		return "pods request more hugepages than the kubelet knows of; " + hugepagesNeedRestart
	}
	return narrowUncheckedShortage(v)
}

const overcommitted = "pods request more than the node can allocate, possibly because a reservation was raised or the scheduler was bypassed"

// narrowUncheckedShortage is like narrowShortage, but only for the resources whose totals ckpt does not check.
func narrowUncheckedShortage(v Values) string {
	resource := v["resource"]
	remark := "; " + notChecked + " the reason OutOf" + resource
	switch {
	case resource == "ephemeral-storage":
		return overcommitted + remark
	case strings.Contains(resource, "/"):
		return "possibly other pods have the devices, some devices are unhealthy, or their device plugin had not registered yet" + remark
	}
	return ""
}

// unscheduledCause is true of every resource that the scheduler finds insufficient.
const unscheduledCause = "the scheduler compares the requests of pods, not their use, with the amount that each kubelet reports as allocatable"

// narrowUnscheduled returns a more specific cause for a pod that cannot be scheduled, if the message's values name hugepages or a
// device. The cause says why a kubelet may report too little of these. For other resources it returns "".
func narrowUnscheduled(v Values) string {
	switch {
	case strings.Contains(v["resource"]+v[List], "hugepages-"):
		return unscheduledCause + "; " + hugepagesNeedRestart
	case strings.Contains(v["resource"], "/"):
		return unscheduledCause + "; a device counts only while its device plugin is registered and reports it as healthy"
	}
	return ""
}

// narrowClaimError returns a more exact cause for a claim that could not be prepared or unprepared: whether the error
// came from the kubelet or from the DRA driver. It returns "" if the values of the message do not show that.
func narrowClaimError(v Values) string {
	quotesDriver := v["claim"] != "" // only the messages that wrap a driver's answer name the claim
	switch {
	case strings.Contains(v[FreeText], "ResourceClaim not created yet"):
		return "the error is the kubelet's own, and the DRA driver was not called; the pod's status does not name its ResourceClaim"
	case quotesDriver:
		return "the DRA driver returned this error, and its log may say more; the kubelet keeps trying"
	}
	return ""
}

// narrowAllocationError blames the disk if a pod was rejected because the kubelet could not write a state file.
func narrowAllocationError(v Values) string {
	if strings.Contains(v[FreeText], "failed to write checkpoint") {
		return "the kubelet cannot record the pod's devices; " + diskFails
	}
	return ""
}
