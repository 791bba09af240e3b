package host

import (
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// maxStaticPods bounds the manifests that are read. A kubelet runs 110 pods by default.
const maxStaticPods = 256

// staticManifest is a file of the kubelet's staticPodPath.
type staticManifest struct {
	spec    *inventory.Spec
	written time.Time
}

// readStaticPods returns the specs of the node's static pods, from their manifests and sorted by UID. It matches pods
// and manifests by name, because the UID is a hash that depends on the kubelet's build. A pod whose manifest is
// ambiguous or may have changed is left out.
func (r *reader) readStaticPods(evidence inventory.Evidence) (specs []inventory.Spec) {
	uids := map[node.Pod][]string{}
	for uid, name := range r.loggedPods {
		isCurrent := evidence.Cgroups == nil || evidence.Cgroups[uid] != nil // the logs of its predecessor may be left
		if isCurrent && strings.HasSuffix(name.Name, "-"+r.Name) {
			uids[name] = append(uids[name], uid)
		}
	}
	if len(uids) == 0 {
		return nil
	}
	allocated := r.allocatedPods()
	for name, manifests := range r.readStaticManifests() {
		differs := func(m staticManifest) bool { return !reflect.DeepEqual(m.spec, manifests[0].spec) }
		if len(uids[name]) != 1 || slices.ContainsFunc(manifests, differs) { // such as a backup copy with other resources
			continue
		}
		uid, manifest := uids[name][0], manifests[0]
		isItsUID := manifest.spec.UID == uid || (manifest.spec.UID == "" && inventory.IsStaticUID(uid))
		// A running kubelet replaces a pod whose manifest changes.
		mayBeEdited := !r.Kubelet.Running && isWrittenAfterStart(manifest, evidence.Cgroups[uid])
		if isItsUID && !mayBeEdited && describesPod(manifest.spec, allocated[uid], evidence.Cgroups[uid]) {
			spec := *manifest.spec
			spec.UID, spec.Name = uid, name.Name
			specs = append(specs, spec)
		}
	}
	slices.SortFunc(specs, func(a, b inventory.Spec) int { return strings.Compare(a.UID, b.UID) })
	return specs
}

// readStaticManifests returns the manifests that can be read, by the name that the kubelet gives their pod. It returns
// none at all if there are too many, if they are too large together, or if the size of one cannot be determined.
func (r *reader) readStaticManifests() map[node.Pod][]staticManifest {
	at := r.Source.StaticPodPath()
	if !path.IsAbs(at) {
		return nil
	}
	paths := []string{at} // it may be a single file
	for _, name := range r.listDir(at) {
		if !strings.HasPrefix(name, ".") {
			paths = append(paths, path.Join(at, name))
		}
	}
	if len(paths)-1 > maxStaticPods {
		return nil
	}
	files := *r.files
	files.Limit, files.IsMidUpdate = inventory.MaxManifest, nil
	found := map[node.Pod][]staticManifest{}
	total := 0
	for _, file := range paths {
		content, err := files.ReadFile(r.pathInRoot(file), nil)
		if err != nil {
			continue
		}
		size, err := yamldoc.ExpandedSize(content.Bytes)
		total += size
		if err != nil || total > inventory.MaxManifest { // one that is not read may be a copy that differs
			return nil
		}
		if spec, err := inventory.ParseStaticPod(content.Bytes); err == nil {
			name := node.Pod{Namespace: spec.Namespace, Name: spec.Name + "-" + r.Name}
			found[name] = append(found[name], staticManifest{spec, content.Written})
		}
	}
	return found
}

// isWrittenAfterStart reports whether a manifest is newer than a container of the pod.
func isWrittenAfterStart(manifest staticManifest, observed *running.Pod) bool {
	return observed != nil && slices.ContainsFunc(observed.Containers, func(c running.Container) bool {
		return !c.Created.IsZero() && manifest.written.After(c.Created)
	})
}

// describesPod reports whether spec fits what is known of a pod. It must have every container that allocated_pods_state
// lists (allocated), with the same CPU and memory requests, and every container that was seen running (observed, which
// may be nil).
func describesPod(spec *inventory.Spec, allocated kubelet.PodResources, observed *running.Pod) bool {
	for name, resources := range allocated.ContainerResources {
		c := spec.Container(name)
		if c == nil {
			return false
		}
		for _, resource := range []kubelet.ResourceName{"cpu", "memory"} {
			if !c.Resources.Requests[resource].Equal(resources.Requests[resource]) {
				return false
			}
		}
	}
	isForeign := func(c running.Container) bool { return c.Name != "" && spec.Container(c.Name) == nil }
	return observed == nil || !slices.ContainsFunc(observed.Containers, isForeign)
}
