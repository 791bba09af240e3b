package inventory

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/allocation"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// RecordedSpec returns the spec of a pod in allocated_pods_state, which has whole pods from 1.38 on. It returns nil if
// the entry has no spec, or one that fails [Spec.Check].
func RecordedSpec(uid string, pod kubelet.PodResources) *Spec {
	recorded := allocation.Spec(pod)
	if recorded == nil {
		return nil
	}
	object := podObject{Spec: podSpec{
		InitContainers: recordedContainers(recorded.List("InitContainers"), pod),
		Containers:     recordedContainers(recorded.List("Containers"), pod),
		Overhead:       recorded.Amounts("Overhead"),
	}}
	object.Metadata.Namespace, object.Metadata.Name = pod.Name()
	if pod.PodLevelResources != nil {
		object.Spec.Resources = *pod.PodLevelResources
	}
	spec, err := object.toSpec()
	if err != nil {
		return nil
	}
	spec.UID = uid
	spec.Static = running.IsStaticUID(uid)
	spec.Created = allocation.Created(pod)
	spec.setPriority(recorded.Int("Priority"))
	return spec
}

// recordedContainers converts containers of a spec in allocated_pods_state to the form in which a manifest has them.
// Their resources come from pod, the entry that has the spec.
func recordedContainers(list []*kubepod.Object, pod kubelet.PodResources) (all []containerObject) {
	for _, recorded := range list {
		name := recorded.Text("Name")
		c := containerObject{Name: name, RestartPolicy: recorded.Text("RestartPolicy"), Resources: pod.ContainerResources[name]}
		for _, policy := range recorded.List("ResizePolicy") {
			c.ResizePolicy = append(c.ResizePolicy, resizeRule{policy.Text("RestartPolicy")})
		}
		all = append(all, c)
	}
	return all
}
