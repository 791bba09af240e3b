package host

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// maxStopTime is how long after a change of its manifest a static pod can count as stopping. Later, the state files are more likely
// to have lost the pod.
const maxStopTime = 10 * time.Minute

// findStoppingPods returns the names of the static pods that the running kubelet is probably stopping, by UID. invalid are the
// manifests that kubelets refuse.
//
// If a manifest is edited or removed, the pod runs on for its grace period. But the CPU file drops the pod at the next
// reconciliation, and the memory file at the next admission. A restart of the kubelet does no harm then, although the files seem to
// have lost the pod.
func (r staticPodReader) findStoppingPods(
	manifests manifestFiles, dirState inventory.ManifestDir, invalid []inventory.InvalidManifest,
) map[string]node.Pod {
	stopping := map[string]node.Pod{}
	for _, pod := range r.snap.Running.Pods { // only the Guaranteed pods
		name := r.loggedPods[pod.UID]
		if !running.IsStaticUID(pod.UID) || !isValidPodName(name) {
			continue
		}
		changed := r.lastChangeOfManifest(name, manifests, dirState)
		isRecent := changed.After(lastStart(r.files)) && time.Since(changed).Abs() < maxStopTime
		if !isRecent || !r.isNewerThanPod(changed, pod.UID, &pod) || !r.snap.RecordedAssignments().Lacks(pod) {
			continue
		}
		// Nobody stops a pod on purpose with an invalid manifest, so ckpt must report that manifest instead.
		hasMistake := slices.ContainsFunc(invalid, func(m inventory.InvalidManifest) bool {
			return m.Pod == pod.UID && !m.Outlived && m.IsRefusedBy(r.snap.InstalledSettings())
		})
		if !hasMistake {
			stopping[pod.UID] = name
		}
	}
	return stopping
}

// lastChangeOfManifest returns when the manifest of a static pod was last edited, put in its place or removed. It returns the zero
// time if that is unknown.
func (r staticPodReader) lastChangeOfManifest(pod node.Pod, manifests manifestFiles, dirState inventory.ManifestDir) time.Time {
	if manifests.valid[pod] == nil {
		isKnownToBeGone := dirState == inventory.DirRead && strings.HasSuffix(pod.Name, "-"+r.snap.Name)
		if !isKnownToBeGone {
			return time.Time{}
		}
		return r.files.modTime(r.snap.Source.StaticPodPath())
	}
	manifest, changed := r.manifestToRun(pod, manifests.copiesOf(pod))
	if arrived := r.arrivalOf(manifest.path); arrived.After(changed) {
		return arrived
	}
	return changed
}

// recordStoppingPods makes the running pods unknown, because they cannot be compared with the state files until these static pods
// have stopped. Leaving out only these pods would let a node with a real loss pass as good.
func (r *reader) recordStoppingPods(stopping map[string]node.Pod) {
	var names []string
	for _, name := range stopping {
		names = append(names, name.String())
	}
	names = sorted.Unique(names)
	// The advice is in this text, and not in Gap.Next, because an archive stores only the text.
	why := words.Plural(len(names),
		"the static pod %s is probably stopping, because its manifest was changed or removed; check again when the pod has stopped",
		"the static pods %s are probably stopping, because their manifests were changed or removed; check again when the pods have stopped")
	r.facts.Pods = running.Observation{Incomplete: fmt.Sprintf(why, words.And(names...)), Transient: true}
	r.useObservation(r.facts.Pods)
	r.snap.StaticPodIsStopping = true

	// The state files already list a pod's successor under a UID of its own, so its manifest or mirror pod would count the pod a
	// second time. All manifests are left out, because the successor may have another name.
	r.facts.StaticPods.Specs, r.facts.StaticPods.Dir = nil, inventory.DirUnknown
	r.facts.ListedPods = slices.DeleteFunc(r.facts.ListedPods, func(spec inventory.Spec) bool {
		_, isStopping := stopping[spec.UID]
		return isStopping
	})
}
