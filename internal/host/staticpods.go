package host

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// maxStaticPods bounds the manifests that are read. A kubelet runs 110 pods by default.
const maxStaticPods = 256

// staticManifest is a file of the kubelet's staticPodPath.
type staticManifest struct {
	path    string
	spec    *inventory.Spec
	written time.Time
	// references are the fields that refer to API objects.
	references []string
	// refusedBy are the releases that refuse the file for another reason. The node's own is not among them.
	refusedBy []string
}

// manifestFiles are the files of the kubelet's staticPodPath.
type manifestFiles struct {
	valid   map[node.Pod][]staticManifest // by the name that the kubelet gives their pod
	invalid []invalidFile
}

// staticPodReader reads the manifests of static pods, and matches them with the node's pods.
type staticPodReader struct {
	snap  *node.Snapshot
	files nodeFiles
	// loggedPods are the pods in /var/log/pods, by UID.
	loggedPods map[string]node.Pod
}

// matchStaticPods returns the static pods that the next kubelet will be given, sorted by name. evidence says which pods the
// node has now. Pods are matched to manifests by name, because the UID is a hash that depends on the kubelet's build. A pod
// is left out if its UID cannot be determined.
//
// The result's field Dir says what it means if a running static pod is not in the list. With DirUnknown, the pod may still have a
// manifest. With any other value, the pod has no manifest, and the next kubelet will stop it.
func (r staticPodReader) matchStaticPods(
	manifests manifestFiles, dirState inventory.ManifestDir, evidence inventory.Evidence,
) (static inventory.StaticPods) {
	uids, allIdentified := r.staticPodUIDs(evidence)
	mayTrustDir := allIdentified && r.missingManifestStopsPod()
	anyLeftOut := false
	for name := range manifests.valid {
		copies := manifests.copiesOf(name)
		manifest, changed := r.manifestToRun(name, copies)
		if len(copies) > 1 && dirState == inventory.DirRead { // otherwise the kubelet may run a file that was not read
			static.Copies = append(static.Copies, describeCopies(name, copies))
		}
		if r.isUnread(manifest, uids[name], evidence) {
			static.Unread = append(static.Unread, secret.Path(manifest.path))
		}
		spec := *manifest.spec
		// The manifest has a name such as etcd, but the kubelet appends the node's name and calls the pod etcd-node1.
		spec.Name = name.Name
		notYetStarted := allIdentified && len(uids[name]) == 0
		if notYetStarted { // so the pod has no UID
			static.Specs = append(static.Specs, spec)
			continue
		}
		spec.UID, spec.Manifest = r.matchManifest(manifest.spec, changed, uids[name], evidence)
		if spec.UID == "" {
			anyLeftOut = true
			continue
		}
		static.Specs = append(static.Specs, spec)
	}
	if mayTrustDir && !anyLeftOut {
		static.Dir = dirState
	} else {
		static.Dir = inventory.DirUnknown
	}
	if dirState == inventory.DirRead { // otherwise a file that was not read may have a valid manifest for the same pod
		static.Invalid = slices.Concat(r.matchReferences(manifests, uids, evidence), r.matchInvalidFiles(manifests, uids, evidence))
	}
	static.Invalid = append(static.Invalid, skippedFiles(manifests, static.Invalid)...)
	slices.Sort(static.Unread)
	slices.SortFunc(static.Copies, func(a, b inventory.ManifestCopies) int { return strings.Compare(a.Pod, b.Pod) })
	slices.SortFunc(static.Specs, func(a, b inventory.Spec) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Namespace, b.Namespace))
	})
	return static
}

// missingManifestStopsPod reports whether ckpt may conclude that the next kubelet will stop a running static pod for which ckpt
// finds no manifest. The conclusion is not safe in three cases:
//   - The node is a copy, which may have left the manifest out.
//   - The kubelet also gets manifests from a URL, which ckpt does not read.
//   - A kubelet runs with the current configuration. It would already have stopped the pod if the manifest were gone.
func (r staticPodReader) missingManifestStopsPod() bool {
	kubeletFollowsManifests := r.snap.Kubelet.Running && r.snap.Since.Config == nil // no configuration file has changed since its start
	return r.snap.Live && !kubeletFollowsManifests && !r.snap.Source.HasStaticPodURL()
}

// staticPodUIDs returns the UIDs of the pods that may be static pods, by the pod's name. It recognises them by that name, which
// ends in the node's name, as in etcd-node1. One name can have several UIDs, because a pod gets a new UID when its manifest is
// edited. allIdentified is true if the node is known to have no static pod other than these.
//
// If the cgroups are known, two kinds of old pods are left out: those of which only logs remain, and those that have no
// cgroup while another pod with the same name is running.
func (r staticPodReader) staticPodUIDs(evidence inventory.Evidence) (uids map[node.Pod][]string, allIdentified bool) {
	cgroupsAreKnown := evidence.Cgroups != nil
	var candidates []string
	if cgroupsAreKnown {
		candidates = slices.Concat(sorted.Keys(evidence.Cgroups), r.snap.Running.Waiting, r.snap.Running.Finished)
	} else {
		candidates = sorted.Keys(r.loggedPods)
	}
	allIdentified = cgroupsAreKnown && r.snap.Name != ""
	isRunning := func(uid string) bool { return evidence.Cgroups[uid] != nil }
	uids = map[node.Pod][]string{}
	for _, uid := range candidates {
		name := r.loggedPods[uid]
		if !strings.HasSuffix(name.Name, "-"+r.snap.Name) {
			if running.IsStaticUID(uid) { // a static pod whose name is unknown or unexpected
				allIdentified = false
			}
			continue
		}
		sameName := uids[name]
		otherPodRuns := len(sameName) > 0 && isRunning(sameName[0]) // running candidates come first
		wasReplaced := otherPodRuns && !isRunning(uid)
		if !wasReplaced {
			uids[name] = append(sameName, uid)
		}
	}
	return uids, allIdentified
}

// matchManifest picks the static pod that was created from a manifest with this spec; uids are the pods that have the manifest's
// name. It returns the pod's UID, or "" if the pod cannot be identified.
//
// The second result says how the manifest has changed since the pod was created. That matters if somebody has edited the
// manifest while the kubelet was down, because the next kubelet will then replace the pod.
//   - Edited: the manifest's containers or requests are no longer those of the pod.
//   - Rewritten: ckpt sees no difference, but the manifest has changed since the pod's creation and since the kubelet's last start.
//   - Unedited: there is no sign of a change.
func (r staticPodReader) matchManifest(spec *inventory.Spec, changed time.Time, uids []string, evidence inventory.Evidence) (
	string, inventory.ManifestState,
) {
	allocated := allocatedPods(r.snap)
	differsFromManifest := func(uid string) bool { return !describesPod(spec, allocated[uid], evidence.Cgroups[uid]) }
	if len(uids) > 1 {
		uids = slices.DeleteFunc(slices.Clone(uids), differsFromManifest)
	}
	if len(uids) != 1 {
		return "", ""
	}
	uid := uids[0]
	// Unless the manifest sets a UID, the kubelet computes one as a hash, which an edit changes.
	uidIsHash := spec.UID == "" && running.IsStaticUID(uid)
	editMayBePending := uidIsHash && !r.snap.Kubelet.Running // a running kubelet replaces a pod whose manifest changes
	if differsFromManifest(uid) {
		if editMayBePending {
			return uid, inventory.Edited
		}
		return "", "" // no edit explains the difference, so the pod does not come from this manifest
	}
	uidCanComeFromManifest := uidIsHash || spec.UID == uid
	if !uidCanComeFromManifest {
		return "", ""
	}
	// A manifest that is older than the kubelet's last start has already been read by that kubelet.
	writtenSinceLastStart := editMayBePending && changed.After(lastStart(r.files))
	if writtenSinceLastStart && r.isNewerThanPod(changed, uid, evidence.Cgroups[uid]) {
		return uid, inventory.Rewritten
	}
	return uid, inventory.Unedited
}

// readStaticManifests returns the manifests of static pods. It returns none if there are too many, or if they are too large
// together.
//
// The second result is DirRead if every manifest was read, and DirMissing if the kubelet has no such directory. It is
// DirUnknown if there may be manifests that were not read.
func (r staticPodReader) readStaticManifests() (manifestFiles, inventory.ManifestDir) {
	staticPodPath := r.snap.Source.StaticPodPath()
	if staticPodPath == "" && !r.snap.Gaps.Has(gap.Config) {
		return manifestFiles{}, inventory.DirMissing
	}
	// The path is relative, or it is empty because the configuration is not known.
	if !path.IsAbs(staticPodPath) {
		return manifestFiles{}, inventory.DirUnknown
	}
	info, err := r.files.stat(staticPodPath)
	if IsMissing(err) {
		return manifestFiles{}, inventory.DirMissing
	}
	if err != nil {
		return manifestFiles{}, inventory.DirUnknown
	}
	if !info.IsDir() { // the setting may name a single file
		return r.parseManifests([]string{staticPodPath})
	}
	names, err := r.files.names(staticPodPath) // without hidden files, which the kubelet skips too
	if err != nil {
		return manifestFiles{}, inventory.DirUnknown
	}
	if len(names) > maxStaticPods {
		r.files.reportLimit(staticPodPath, fmt.Errorf("it has %d manifests, and the limit is %d", len(names), maxStaticPods))
		return manifestFiles{}, inventory.DirUnknown
	}
	paths := make([]string, len(names))
	for i, name := range names {
		paths[i] = path.Join(staticPodPath, name)
	}
	return r.parseManifests(paths)
}

// parseManifests reads the files with these paths, and returns them as manifests. The second result is DirRead, or DirUnknown
// if a file could not be read.
//
// If the files are too large together, it returns no manifest at all, because an unread file may contradict one that was read.
func (r staticPodReader) parseManifests(paths []string) (manifestFiles, inventory.ManifestDir) {
	files := *r.files.root
	files.Limit = inventory.MaxManifest
	// Only a state file can be caught between two writes of the kubelet, so a manifest is never read again.
	files.IsMidUpdate = nil
	files.OnLimit = nil // the limit matters only for a file that may be a manifest
	found := manifestFiles{valid: map[node.Pod][]staticManifest{}}
	dirState := inventory.DirRead
	totalSize := 0
	for _, file := range paths {
		content, err := files.ReadFile(r.files.pathInRoot(file), nil)
		if head := content.Bytes; len(head) >= input.HeadSize && !mayBeManifest(head[:input.HeadSize]) {
			content.Bytes = slices.Clone(head[:input.HeadSize])
			found.invalid = append(found.invalid, invalidFile{path: file, content: content, err: errNoManifest})
			continue
		}
		if err != nil {
			r.files.root.ReportLimit(err)
			if !r.files.isDir(file) { // the kubelet ignores subdirectories
				dirState = inventory.DirUnknown
			}
			continue
		}
		// The size is counted with YAML aliases expanded, because they can make a small file very large.
		size, err := yamldoc.ExpandedSize(content.Bytes)
		totalSize += size
		if totalSize > inventory.MaxManifest {
			err = fmt.Errorf("the limit for all manifests of static pods is %d MiB", inventory.MaxManifest>>20)
		}
		if err != nil {
			r.files.reportLimit(file, err)
			return manifestFiles{}, inventory.DirUnknown
		}
		pod, err := inventory.ParseStaticPod(content.Bytes)
		if errors.Is(err, quantity.ErrTooLarge) {
			err = quantity.ErrTooLarge // without the text of the manifest, because archives record the error
		}
		if inventory.IsPastLimit(err) {
			r.files.reportLimit(file, secret.ParseError(err))
			dirState = inventory.DirUnknown
			continue
		}
		if err != nil {
			found.invalid = append(found.invalid, invalidFile{path: file, content: content, err: err})
			continue
		}
		refusing, why := r.releasesRefusing(pod)
		if refusing != nil {
			found.invalid = append(found.invalid, invalidFile{path: file, content: content, err: why, releases: refusing})
		}
		if slices.Contains(refusing, r.snap.Kubelet.Release) {
			continue
		}
		spec := pod.Spec
		if r.snap.Vendor.PartitionsWorkloads() {
			spec.Partition(content.Bytes, r.snap.Kubelet.Version)
		}
		name := node.Pod{Namespace: spec.Namespace, Name: spec.Name + "-" + r.snap.Name} // the kubelet appends the node's name
		if isValidPodName(name) {
			found.valid[name] = append(found.valid[name], staticManifest{path: file, spec: spec, written: content.Written,
				references: pod.References, refusedBy: refusing})
		}
	}
	return found, dirState
}

// isUnread reports whether no kubelet has read a manifest since its edit. uids are the pods that have its name, a running one first.
func (r staticPodReader) isUnread(m staticManifest, uids []string, evidence inventory.Evidence) bool {
	if !r.snap.Live || r.snap.Kubelet.Running { // the times in a copy mean nothing, and a running kubelet reads each edit
		return false
	}
	hasNewerPod := len(uids) > 0 && !r.isNewerThanPod(m.written, uids[0], evidence.Cgroups[uids[0]])
	return m.written.After(lastStart(r.files)) && !hasNewerPod
}

// isNewerThanPod reports whether a manifest was written after a container of the pod with this UID was created. observed is
// the running pod, or nil if it does not run, as after a boot. In that case the manifest is compared with the pod's log
// directory, but only on a running system, because the times in a copy mean nothing.
func (r staticPodReader) isNewerThanPod(written time.Time, uid string, observed *running.Pod) bool {
	if observed == nil {
		name := r.loggedPods[uid]
		logs, err := r.files.root.Stat(path.Join("/var/log/pods", name.Namespace+"_"+name.Name+"_"+uid))
		return err == nil && r.snap.Live && written.After(logs.ModTime())
	}
	return slices.ContainsFunc(observed.Containers, func(c running.Container) bool {
		return !c.Created.IsZero() && written.After(c.Created)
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
