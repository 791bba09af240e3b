package host

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// readSpecs sets Snapshot.Specs from two sources: the manifests of static pods, and this node's pods in the output of
// kubectl get pods. It fails if one of those pods is malformed.
func (r *reader) readSpecs() error {
	evidence := r.podEvidence()
	r.snap.Specs.ByUID = map[string]*inventory.Spec{}
	r.selectListedPods(evidence)
	r.useListedNodeName() // the names of static pods end with it
	r.addStaticSpecs(evidence)
	r.addListedSpecs(evidence)
	if r.podList == nil {
		return nil
	}
	if err := r.podList.checkPodsOf(r.snap.Name, evidence.Known); err != nil {
		return fmt.Errorf("%q: %w", r.opts.Pods, r.opts.maskParseError(err))
	}
	return nil
}

// addStaticSpecs reads the manifests of static pods into Snapshot.Specs, and adds the pod names that only they reveal to
// Snapshot.Pods. evidence says which pods the node has now.
func (r *reader) addStaticSpecs(evidence inventory.Evidence) {
	static := recordOrReplay(r, &r.facts.StaticPods, func() inventory.StaticPods {
		return staticPodReader{r.snap, r.files, r.loggedPods}.readStaticPods(evidence)
	})
	r.snap.Specs.ManifestDir, r.snap.Specs.InvalidManifests = static.Dir, static.Invalid
	r.snap.Specs.UnreadManifests, r.snap.Specs.ManifestCopies = static.Unread, static.Copies
	if r.snap.InstalledSettings().Unreadable { // staticPodPath and staticPodURL are then unknown
		r.snap.Specs.ManifestDir = inventory.DirUnknown
	}
	for _, stored := range usableSpecs(static.Specs) {
		spec := *stored
		name := node.Pod{Namespace: stored.Namespace, Name: stored.Name}
		spec.Manifest = cmp.Or(spec.Manifest, inventory.Unedited) // older archives contain only unedited manifests
		// A pod that has never started has no UID yet, so "namespace/name" stands in for it.
		if spec.UID == "" {
			spec.UID = name.String()
			r.snap.Pods[spec.UID] = name
		}
		r.snap.Specs.ByUID[spec.UID] = &spec
	}
	r.nameStaticPods(usableSpecs(static.Specs), evidence)
}

// selectListedPods takes this node's pods from the file Options.Pods, if the user has given one. evidence says which pods the
// node has now.
func (r *reader) selectListedPods(evidence inventory.Evidence) {
	if r.podList == nil {
		return
	}
	r.facts.ListedPods = []inventory.Spec{} // not nil, which would mean that no list was given
	for _, spec := range r.podList.specsOfNode(r.snap.Name, evidence.Known) {
		r.facts.ListedPods = append(r.facts.ListedPods, *spec)
	}
	// specsDropped is set if the specs took too much memory, so that only the names of the pods were kept.
	r.snap.Specs.NamesOnly = r.podList.specsDropped
}

// useListedNodeName gives the node the name that its listed pods agree on. kubectl knows the node by that name, which need
// not be its host name.
func (r *reader) useListedNodeName() {
	var names []string
	for _, spec := range r.facts.ListedPods {
		if spec.Node != "" {
			names = collections.AppendUnique(names, spec.Node)
		}
	}
	if len(names) == 1 && secret.IsHostName(names[0]) {
		r.snap.Name = names[0]
	}
}

// addListedSpecs adds this node's pods from the output of kubectl get pods to Snapshot.Specs and Snapshot.Pods. evidence says
// which pods the node has now.
func (r *reader) addListedSpecs(evidence inventory.Evidence) {
	// For the output of ckpt collect, r.facts starts out with the stored list, if there is one.
	if r.facts.ListedPods == nil {
		return
	}
	listed := usableSpecs(r.facts.ListedPods)
	r.snap.Specs.AddListed(listed, evidence)
	if r.podList != nil && !r.snap.Specs.Listed { // pods that the list has without a usable spec only seem to be missing
		isUnaffected := func(uid string) bool { return r.podList.unusable[uid].err == nil || running.IsStaticUID(uid) }
		if uids := slices.DeleteFunc(sorted.Keys(evidence.Cgroups), isUnaffected); len(uids) > 0 {
			r.snap.Specs.ListFault, r.snap.Specs.Disputed = "some of its specs are incomplete or too large", uids
		}
	}
	for _, spec := range listed {
		r.snap.Pods[spec.UID] = node.Pod{Namespace: spec.Namespace, Name: spec.Name}
	}
}

// nameStaticPods guesses the names of static pods that the state files list by UID, and adds them to Snapshot.Pods. Normally a
// name comes from the pod's log directory, but a power cut may have lost that directory.
//
// A manifest fits such a pod if it has all the containers that the state files list for the pod, and is not the manifest of a
// running pod. The pod gets a name only if exactly one manifest fits.
func (r *reader) nameStaticPods(manifests []*inventory.Spec, evidence inventory.Evidence) {
	if len(manifests) == 0 {
		return
	}
	containersByUID := map[string][]string{}
	for _, file := range []string{startup.CPUManagerState, startup.MemoryManagerState, startup.DeviceCheckpoint} {
		for entry := range holdings.Entries(r.snap.Content(file)) {
			if running.IsStaticUID(entry.Pod) && r.snap.PodName(entry.Pod) == "" {
				containersByUID[entry.Pod] = append(containersByUID[entry.Pod], entry.Container)
			}
		}
	}
	for uid, names := range containersByUID {
		var matches []node.Pod
		for _, spec := range manifests {
			lacksContainer := slices.ContainsFunc(names, func(name string) bool { return spec.Container(name) == nil })
			hasRunningPod := evidence.Cgroups[spec.UID] != nil
			if !lacksContainer && !hasRunningPod {
				matches = append(matches, node.Pod{Namespace: spec.Namespace, Name: spec.Name})
			}
		}
		if len(matches) == 1 {
			r.snap.Pods[uid] = matches[0]
		}
	}
}

// usableSpecs returns the specs that pass [inventory.Spec.Check]. A spec can fail only if an archive was edited.
func usableSpecs(all []inventory.Spec) (usable []*inventory.Spec) {
	for i := range all {
		if all[i].Check() == nil {
			usable = append(usable, &all[i])
		}
	}
	return usable
}

// podEvidence returns what the node itself shows about its pods. The result has the UID of every pod that appears in the
// logs, the state files or the cgroups. It has the pods' cgroups only if all running pods could be listed.
func (r *reader) podEvidence() inventory.Evidence {
	evidence := inventory.Evidence{Known: map[string]bool{}}
	for uid := range r.loggedPods {
		evidence.Known[uid] = true
	}
	for _, file := range []string{startup.CPUManagerState, startup.MemoryManagerState, startup.DeviceCheckpoint} {
		for entry := range holdings.Entries(r.snap.Content(file)) {
			evidence.Known[entry.Pod] = true
		}
	}
	for uid := range allocatedPods(r.snap) {
		evidence.Known[uid] = true
	}
	isEmptyNode := r.snap.Running.Idle() && r.snap.Live && !r.snap.SOS // a copy may just lack the pods' directories
	if !r.snap.Running.ListsAllPods() && !isEmptyNode {
		return evidence
	}
	// Waiting and finished pods have a directory on the node, but no cgroup.
	evidence.Waiting = r.snap.Running.Waiting
	for _, uid := range slices.Concat(r.snap.Running.Finished, r.snap.Running.Waiting) {
		evidence.Known[uid] = true
	}
	evidence.Cgroups = map[string]*running.Pod{}
	for _, pod := range r.snap.Running.AllPods() {
		evidence.Known[pod.UID] = true
		evidence.Cgroups[pod.UID] = &pod
	}
	return evidence
}

// allocatedPods returns the resources in allocated_pods_state by pod UID; nil if that is missing or cannot be
// decoded.
func allocatedPods(snap *node.Snapshot) map[string]kubelet.PodResources {
	if state := snap.AllocatedState(); state != nil {
		return state.ByPod()
	}
	return nil
}
