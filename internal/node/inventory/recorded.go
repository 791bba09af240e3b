package inventory

import (
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/allocation"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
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
			all = append(all, containerObject{Name: name, RestartPolicy: c.Text("RestartPolicy"), Resources: pod.ContainerResources[name]})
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
	spec.UID, spec.Static = uid, IsStaticUID(uid)
	spec.Created = allocation.Created(pod)
	return spec
}

// IsStaticUID reports whether a UID is the hash that a kubelet gives a static pod: 32 characters, without
// the dashes of a UUID.
func IsStaticUID(uid string) bool { return len(uid) == 32 && !strings.Contains(uid, "-") }
