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
	r.selectListedPods(evidence)
	r.useListedNodeName() // the names of static pods end with it
	onceStopped, stopping := r.readStaticPods(evidence)
	if len(stopping) > 0 {
		r.recordStoppingPods(stopping)
		evidence = r.podEvidence() // the cgroups no longer count
	}
	r.snap.Specs = r.combineSpecs(r.facts.StaticPods, evidence)
	if onceStopped != nil {
		r.snap.Specs.OnceStopped = new(r.combineSpecs(*onceStopped, evidence))
	}
	r.addPodNames(usableSpecs(r.facts.StaticPods.Specs), evidence)
	if r.podList == nil {
		return nil
	}
	if err := r.podList.checkPodsOf(r.snap.Name, evidence.Known); err != nil {
		return fmt.Errorf("%q: %w", r.opts.Pods, r.opts.maskParseError(err))
	}
	return nil
}

// readStaticPods reads the manifests of static pods into r.facts.StaticPods. evidence says which pods the node has now.
//
// stopping are the names of the static pods that the running kubelet is stopping, by UID. If there are none, onceStopped is what ckpt
// will read after that kubelet has stopped. Both results are empty if no kubelet runs, and for the output of ckpt collect.
func (r *reader) readStaticPods(evidence inventory.Evidence) (onceStopped *inventory.StaticPods, stopping map[string]node.Pod) {
	recordOrReplay(r, &r.facts.StaticPods, func() inventory.StaticPods {
		now := staticPodReader{r.snap, r.files, r.loggedPods}
		manifests, dirState := now.readStaticManifests()
		static := now.matchStaticPods(manifests, dirState, evidence)
		if !r.snap.Kubelet.Running {
			return static
		}
		if r.knowsLastStart() && r.snap.Running.HasRunningPods() {
			stopping = now.findStoppingPods(manifests, dirState, static.Invalid)
		}
		if len(stopping) == 0 {
			later := staticPodReader{node.WithKubeletStopped(r.snap), r.files, r.loggedPods}
			onceStopped = new(later.matchStaticPods(manifests, dirState, evidence))
			r.snap.ChangedManifests = later.changedManifests(onceStopped.Specs, manifests)
		}
		return static
	})
	return onceStopped, stopping
}

// combineSpecs returns the specs of the static pods, and of this node's pods in the output of kubectl get pods. evidence says which
// pods the node has now.
func (r *reader) combineSpecs(static inventory.StaticPods, evidence inventory.Evidence) inventory.Specs {
	specs := inventory.Specs{ByUID: map[string]*inventory.Spec{}, ManifestDir: static.Dir, InvalidManifests: static.Invalid,
		UnreadManifests: static.Unread, ManifestCopies: static.Copies, NamesOnly: r.podList != nil && r.podList.specsDropped}
	if r.snap.InstalledSettings().Unreadable { // staticPodPath and staticPodURL are then unknown
		specs.ManifestDir = inventory.DirUnknown
	}
	for _, stored := range usableSpecs(static.Specs) {
		spec := *stored
		spec.Manifest = cmp.Or(spec.Manifest, inventory.Unedited) // older archives contain only unedited manifests
		if spec.UID == "" {
			spec.UID = standInUID(stored)
		}
		specs.ByUID[spec.UID] = &spec
	}

	// For the output of ckpt collect, r.facts starts out with the stored list, if there is one.
	if r.facts.ListedPods == nil {
		return specs
	}
	specs.AddListed(usableSpecs(r.facts.ListedPods), evidence)
	if r.podList != nil && !specs.Listed { // pods that the list has without a usable spec only seem to be missing
		isUnaffected := func(uid string) bool { return r.podList.unusable[uid].err == nil || running.IsStaticUID(uid) }
		if uids := slices.DeleteFunc(sorted.Keys(evidence.Cgroups), isUnaffected); len(uids) > 0 {
			specs.ListFault, specs.Disputed = "some of its specs are incomplete or too large", uids
		}
	}
	return specs
}

// standInUID returns "namespace/name" for a static pod that has never started, and so has no UID yet.
func standInUID(spec *inventory.Spec) string { return nameOf(spec).String() }

func nameOf(spec *inventory.Spec) node.Pod {
	return node.Pod{Namespace: spec.Namespace, Name: spec.Name}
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

// addPodNames adds the names from the manifests and from the list of pods to Snapshot.Pods.
func (r *reader) addPodNames(manifests []*inventory.Spec, evidence inventory.Evidence) {
	for _, spec := range manifests {
		if spec.UID == "" {
			r.snap.Pods[standInUID(spec)] = nameOf(spec)
		}
	}
	r.nameStaticPods(manifests, evidence)
	for _, spec := range usableSpecs(r.facts.ListedPods) {
		r.snap.Pods[spec.UID] = nameOf(spec)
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
				matches = append(matches, nameOf(spec))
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
