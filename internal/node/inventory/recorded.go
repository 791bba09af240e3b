package inventory

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/allocation"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// RecordedSpec returns the spec of a pod in allocated_pods_state, which has whole pods from 1.38 on. It
// returns nil if the entry has no spec, or one that fails [Spec.Check].
func RecordedSpec(uid string, pod kubelet.PodResources) *Spec {
	recorded := allocation.Spec(pod)
	if recorded == nil {
		return nil
	}
	containers := func(list []*kubepod.Object) (all []containerObject) {
		for _, c := range list {
			name := c.Text("Name")
			own := containerObject{Name: name, RestartPolicy: c.Text("RestartPolicy"), Resources: pod.ContainerResources[name]}
			for _, policy := range c.List("ResizePolicy") {
				own.ResizePolicy = append(own.ResizePolicy, resizeRule{policy.Text("RestartPolicy")})
			}
			all = append(all, own)
		}
		return all
	}
	object := podObject{Spec: podSpec{
		InitContainers: containers(recorded.List("InitContainers")),
		Containers:     containers(recorded.List("Containers")),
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
	return spec
}
