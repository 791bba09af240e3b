package allocation

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// podFromObject returns the Pod for object, a whole pod as kubelet 1.38 stores it. The result has both object and the resources
// in it that older kubelets read. It follows the kubelet's podListToV1Entries.
func podFromObject(object *kubepod.Object) Pod {
	p := Pod{ContainerResources: map[string]Requirements{}, object: object}
	spec := object.Object("Spec")
	for _, c := range containersOf(spec) {
		p.ContainerResources[c.Text("Name")] = requirementsOf(c.Object("Resources"))
	}
	if r := spec.Object("Resources"); r != nil {
		all := requirementsOf(r)
		p.PodLevelResources = &all
	}
	for _, v := range spec.List("Volumes") {
		dir := v.Object("VolumeSource").Object("EmptyDir")
		limit := dir.Object("SizeLimit").Amount()
		// Only emptyDir volumes that are in memory and have a size limit count. For other kinds of volumes, dir is nil.
		if dir.Text("Medium") != inMemory || limit.Sign() == 0 {
			continue
		}
		if p.EmptyDirVolumeLimits == nil {
			p.EmptyDirVolumeLimits = map[string]*quantity.Quantity{}
		}
		p.EmptyDirVolumeLimits[v.Text("Name")] = &limit
	}
	return p
}

// containersOf returns the init containers, the regular containers and the ephemeral containers of a pod's spec.
func containersOf(spec *kubepod.Object) []*kubepod.Object {
	all := slices.Concat(spec.List("InitContainers"), spec.List("Containers"))
	for _, c := range spec.List("EphemeralContainers") {
		all = append(all, c.Object("EphemeralContainerCommon"))
	}
	return all
}

// inMemory is the medium of an emptyDir volume that is kept in memory.
const inMemory = "Memory"

// requirementsOf converts r, a decoded ResourceRequirements message. A nil r gives empty requirements.
func requirementsOf(r *kubepod.Object) (all Requirements) {
	all.Limits, all.Requests = r.Amounts("Limits"), r.Amounts("Requests")
	for _, c := range r.List("Claims") {
		all.Claims = append(all.Claims, Claim{c.Text("Name"), c.Text("Request")})
	}
	return all
}

// toV4 returns the whole pod that v4 stores. If p comes from an older file, it builds a pod without a name, as
// migrateV1ToV2 of kubelet 1.38 does.
func (p Pod) toV4(uid string) *kubepod.Object {
	if p.object != nil {
		return p.object
	}
	pod := kubepod.NewPod()
	pod.Add("ObjectMeta").SetText("UID", uid)
	spec := pod.Add("Spec")
	for _, name := range sorted.Keys(p.ContainerResources) {
		c := spec.Append("Containers")
		c.SetText("Name", name)
		p.ContainerResources[name].write(c.Add("Resources"))
	}
	if p.PodLevelResources != nil {
		p.PodLevelResources.write(spec.Add("Resources"))
	}
	for _, name := range sorted.Keys(p.EmptyDirVolumeLimits) {
		v := spec.Append("Volumes")
		v.SetText("Name", name)
		dir := v.Add("VolumeSource").Add("EmptyDir")
		dir.SetText("Medium", inMemory)
		if limit := p.EmptyDirVolumeLimits[name]; limit != nil {
			dir.Add("SizeLimit").SetAmount(*limit)
		}
	}
	return pod
}

// write stores the limits, requests and claims of r in to, a ResourceRequirements message.
func (r Requirements) write(to *kubepod.Object) {
	to.SetAmounts("Limits", r.Limits)
	to.SetAmounts("Requests", r.Requests)
	for _, claim := range r.Claims {
		c := to.Append("Claims")
		c.SetText("Name", claim.Name)
		c.SetText("Request", claim.Request)
	}
}

// Name returns the pod's namespace and name, which are known from 1.38 on.
func (p Pod) Name() (namespace, name string) {
	meta := p.object.Object("ObjectMeta")
	return meta.Text("Namespace"), meta.Text("Name")
}

// Env yields the environment variables of the pod's containers that have a literal value. It skips those that refer to
// another object, such as a Secret. It yields nothing for a file from before 1.38, which does not store them.
func (p Pod) Env(yield func(name, value string) bool) {
	for _, c := range containersOf(p.object.Object("Spec")) {
		for _, v := range c.List("Env") {
			if value := v.Text("Value"); value != "" && !yield(v.Text("Name"), value) {
				return
			}
		}
	}
}

// Objects returns the whole pods that kubelets 1.38 and later store, as JSON and sorted by UID. It returns nil for
// older files. If hide is not empty, it replaces texts that may be secret, such as the values of environment
// variables.
func (s *State) Objects(hide string) (pods []json.RawMessage) {
	if !s.whole {
		return nil
	}
	pods = []json.RawMessage{}
	for _, uid := range sorted.Keys(s.Pods) {
		pods = append(pods, s.Pods[uid].toV4(uid).JSON(hide))
	}
	return pods
}

// Spec returns the pod's full specification, which kubelets record from 1.38 on. It returns nil for a pod from an older
// file. That includes a pod that was converted to the new format, because its specification has only the resources.
func Spec(p Pod) *kubepod.Object {
	if _, name := p.Name(); name == "" { // older files do not record the name
		return nil
	}
	return p.object.Object("Spec")
}

// Created returns when a pod was created, which is known from 1.38 on.
func Created(p Pod) time.Time {
	return p.object.Object("ObjectMeta").Object("CreationTimestamp").Time()
}
