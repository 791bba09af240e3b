package inventory

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// With OpenShift's workload partitioning, an annotated pod runs on the reserved CPUs. It requests a resource such as
// management.workload.openshift.io/cores in place of CPU. The node always has plenty of that, and no device plugin provides it.
const (
	workloadAnnotationPrefix = "target.workload.openshift.io/"
	workloadResourceSuffix   = ".workload.openshift.io/cores"
)

// partitionsBareContainers are the releases in which a container without requests does not exempt its pod from partitioning.
var partitionsBareContainers = kubelet.Span{From: "1.33"}

// Partition removes the CPU requests and limits from the spec of a static pod, if OpenShift's kubelet of this version does so
// under workload partitioning. manifest is the text from which [ParseStaticPod] has read the spec.
func (s *Spec) Partition(manifest []byte, version string) {
	var pod struct {
		Metadata struct{ Annotations map[string]json.RawMessage }
	}
	doc, err := yamldoc.ToJSON(manifest)
	if err != nil || json.Unmarshal(doc, &pod) != nil {
		return
	}
	namesWorkload := func(key string) bool { return strings.HasPrefix(key, workloadAnnotationPrefix) }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(pod.Metadata.Annotations)), namesWorkload) {
		return
	}
	// The kubelet leaves a pod alone if the change could alter its QoS class.
	isGuaranteed := true
	for _, c := range s.Containers {
		_, requestsCPU := c.Resources.Requests["cpu"]
		_, requestsMemory := c.Resources.Requests["memory"]
		if requestsCPU != requestsMemory || (!requestsCPU && !partitionsBareContainers.Has(version)) {
			return
		}
		isGuaranteed = isGuaranteed && holdings.FirstNonGuaranteedResource(c.Resources) == ""
	}
	if isGuaranteed {
		return
	}
	for _, c := range s.Containers {
		delete(c.Resources.Requests, "cpu")
		delete(c.Resources.Limits, "cpu")
	}
}

// MayBeDevice reports whether a resource is an extended one that a device plugin may provide.
func MayBeDevice(name kubelet.ResourceName) bool {
	return IsExtended(name) && !strings.HasSuffix(string(name), workloadResourceSuffix)
}
