package host

import (
	"cmp"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// maxStaticPods bounds the manifests that are read. A kubelet runs 110 pods by default.
const maxStaticPods = 256

// staticManifest is a file of the kubelet's staticPodPath.
type staticManifest struct {
	spec    *inventory.Spec
	written time.Time
}

// staticPodReader reads the manifests of static pods, and matches them with the node's pods.
type staticPodReader struct {
	snap  *node.Snapshot
	files nodeFiles
	// loggedPods are the pods in /var/log/pods, by UID.
	loggedPods map[string]node.Pod
}

// readStaticPods returns the static pods that the next kubelet will be given, sorted by name. evidence says which pods the
// node has now. Pods are matched to manifests by name, because the UID is a hash that depends on the kubelet's build. A pod
// is left out if it has several different manifests, or if its UID cannot be determined.
func (r staticPodReader) readStaticPods(evidence inventory.Evidence) (static inventory.StaticPods) {
	manifests, dir := r.readStaticManifests()
	uids, allNamed := r.staticPodUIDs(evidence)
	// With static.Dir set, a pod without a manifest counts as one that the next kubelet stops. A kubelet that runs with
	// the current configuration follows the manifests, and would already have stopped such a pod.
	mayLagBehind := !r.snap.Kubelet.Running || r.snap.Since.Config != nil
	if allNamed && r.snap.Live && mayLagBehind && !r.snap.Source.HasStaticPodURL() {
		static.Dir = dir
	}
	for name, copies := range manifests {
		differs := func(m staticManifest) bool { return !reflect.DeepEqual(m.spec, copies[0].spec) }
		if slices.ContainsFunc(copies, differs) { // such as a backup copy with other resources
			static.Dir = inventory.DirUnknown
			continue
		}
		spec := *copies[0].spec
		spec.Name = name.Name
		if len(uids[name]) == 0 && allNamed { // the pod has not started yet, so it has no UID
			static.Specs = append(static.Specs, spec)
			continue
		}
		spec.UID, spec.Manifest = r.matchManifest(copies[0], uids[name], evidence)
		if spec.UID == "" {
			static.Dir = inventory.DirUnknown
			continue
		}
		static.Specs = append(static.Specs, spec)
	}
	slices.SortFunc(static.Specs, func(a, b inventory.Spec) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Namespace, b.Namespace))
	})
	return static
}

// staticPodUIDs returns the UIDs of the pods that may be static pods, by the pod's name. The name of a static pod ends in
// the node's name. allNamed is true if the node is known to have no other static pod.
//
// If the cgroups are known, two kinds of old pods are left out: those of which only logs remain, and those that have no
// cgroup while another pod with the same name is running.
func (r staticPodReader) staticPodUIDs(evidence inventory.Evidence) (uids map[node.Pod][]string, allNamed bool) {
	candidates := sorted.Keys(r.loggedPods)
	allNamed = evidence.Cgroups != nil && r.snap.Name != ""
	if evidence.Cgroups != nil {
		candidates = slices.Concat(sorted.Keys(evidence.Cgroups), r.snap.Running.Waiting, r.snap.Running.Finished)
	}
	uids = map[node.Pod][]string{}
	for _, uid := range candidates {
		name := r.loggedPods[uid]
		nameHasRunningPod := uids[name] != nil && evidence.Cgroups[uids[name][0]] != nil // running candidates come first
		switch {
		case !strings.HasSuffix(name.Name, "-"+r.snap.Name):
			allNamed = allNamed && !running.IsStaticUID(uid)
		case evidence.Cgroups[uid] != nil || !nameHasRunningPod:
			uids[name] = append(uids[name], uid)
		}
	}
	return uids, allNamed
}

// matchManifest picks the static pod that was created from a manifest; uids are the pods that have the manifest's name. It
// returns the pod's UID, or "" if the pod cannot be identified.
//
// The second result says how the manifest has changed since the pod was created. It is Edited if its content no longer fits
// the pod. It is Rewritten if the content fits as far as ckpt can see, but the file is newer than the pod. Otherwise it is
// Unedited.
func (r staticPodReader) matchManifest(manifest staticManifest, uids []string, evidence inventory.Evidence) (
	string, inventory.ManifestState,
) {
	allocated := allocatedPods(r.snap)
	differsFromManifest := func(uid string) bool { return !describesPod(manifest.spec, allocated[uid], evidence.Cgroups[uid]) }
	if len(uids) > 1 {
		uids = slices.DeleteFunc(slices.Clone(uids), differsFromManifest)
	}
	if len(uids) != 1 {
		return "", ""
	}
	uid := uids[0]
	// Unless the manifest sets a UID, the kubelet computes one as a hash, which an edit changes.
	uidIsHash := manifest.spec.UID == "" && running.IsStaticUID(uid)
	editMayBePending := uidIsHash && !r.snap.Kubelet.Running // a running kubelet replaces a pod whose manifest changes
	switch {
	case differsFromManifest(uid) && editMayBePending:
		return uid, inventory.Edited
	case differsFromManifest(uid), !uidIsHash && manifest.spec.UID != uid:
		return "", ""
	case editMayBePending && manifest.written.After(lastStart(r.files)) && r.isNewerThanPod(manifest, uid, evidence.Cgroups[uid]):
		return uid, inventory.Rewritten
	}
	return uid, inventory.Unedited
}

// readStaticManifests returns the valid manifests of static pods, by the name that the kubelet gives their pod. It returns
// none if there are too many, or if they are too large together.
//
// The second result is DirRead if every manifest was read, and DirMissing if the kubelet has no such directory. It is
// DirUnknown if there may be manifests that were not read.
func (r staticPodReader) readStaticManifests() (map[node.Pod][]staticManifest, inventory.ManifestDir) {
	at := r.snap.Source.StaticPodPath()
	if at == "" && !r.snap.Gaps.Has(gap.Config) {
		return nil, inventory.DirMissing
	}
	if !path.IsAbs(at) {
		return nil, inventory.DirUnknown
	}
	info, err := r.files.stat(at)
	if IsMissing(err) {
		return nil, inventory.DirMissing
	}
	paths := []string{at}
	if err == nil && info.IsDir() {
		paths, err = r.files.names(at) // without hidden files, which the kubelet skips too
		for i, name := range paths {
			paths[i] = path.Join(at, name)
		}
	}
	if err != nil || len(paths) > maxStaticPods {
		return nil, inventory.DirUnknown
	}
	files := *r.files.root
	files.Limit = inventory.MaxManifest
	files.IsMidUpdate = nil
	found := map[node.Pod][]staticManifest{}
	dir := inventory.DirRead
	total := 0
	for _, file := range paths {
		content, err := files.ReadFile(r.files.pathInRoot(file), nil)
		if err != nil {
			if !r.files.isDir(file) {
				dir = inventory.DirUnknown
			}
			continue
		}
		size, err := yamldoc.ExpandedSize(content.Bytes)
		total += size
		if err != nil || total > inventory.MaxManifest { // an unread file may be a different copy of a manifest
			return nil, inventory.DirUnknown
		}
		spec, err := inventory.ParseStaticPod(content.Bytes)
		if err != nil {
			continue
		}
		if name := (node.Pod{Namespace: spec.Namespace, Name: spec.Name + "-" + r.snap.Name}); isValidPodName(name) {
			found[name] = append(found[name], staticManifest{spec, content.Written})
		}
	}
	return found, dir
}

// isNewerThanPod reports whether a manifest was written after a container of the pod with this UID was created. observed is
// the running pod, or nil if it does not run, as after a boot. In that case the manifest is compared with the pod's log
// directory, but only on a running system, because the times in a copy mean nothing.
func (r staticPodReader) isNewerThanPod(manifest staticManifest, uid string, observed *running.Pod) bool {
	if observed == nil {
		name := r.loggedPods[uid]
		logs, err := r.files.root.Stat(path.Join("/var/log/pods", name.Namespace+"_"+name.Name+"_"+uid))
		return err == nil && r.snap.Live && manifest.written.After(logs.ModTime())
	}
	return slices.ContainsFunc(observed.Containers, func(c running.Container) bool {
		return !c.Created.IsZero() && manifest.written.After(c.Created)
	})
}

// describesPod reports whether spec fits what is known of an existing pod. allocated is the pod's entry in
// allocated_pods_state; spec must have each of its containers, with the same CPU and memory requests. observed is the
// running pod, or nil; spec must have each of its containers too.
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
