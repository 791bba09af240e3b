package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// kubeadmNote warns that kubeadm upgrade overwrites the kubelet's configuration file, if the answer edits that file, or
// is about another release and rests on a static policy in it. Otherwise it is "".
func (an answerer) kubeadmNote(a *Answer) string {
	const overwrites = "kubeadm upgrade overwrites " + node.ConfigFile
	n, c := an.Node, an.settings()
	// minikube sets up its nodes with kubeadm, but its users never run kubeadm upgrade.
	isMinikube := strings.HasPrefix(n.Kubelet.Binary, "/var/lib/minikube/")
	editsFile := slices.ContainsFunc(a.Actions, func(do Action) bool { return do.File == node.ConfigFile })
	isInFile := func(field string) bool { return n.Source.Place(field) == config.Place{File: node.ConfigFile} }
	hasPolicy := (c.StaticCPU() && isInFile("cpuManagerPolicy")) || (c.StaticMemory() && isInFile("memoryManagerPolicy"))
	switch {
	case !n.UsesKubeadm(), isMinikube:
	case editsFile:
		return overwrites + ", so also make the change in the ConfigMap kubelet-config (for all nodes), " +
			"or in kubeletconfiguration.yaml in the directory that you give to kubeadm's --patches"
	case hasPolicy && isOtherRelease(n, an.Start.Release):
		return overwrites + "; unless your settings are in a patch or in the ConfigMap kubelet-config, " +
			"run ckpt verify again before the kubelet restarts"
	}
	return ""
}

// PodListNote says why the list of pods that was given does not show which pods the node has; "" if it does, or if
// there is none.
func PodListNote(n *node.Snapshot) string {
	switch {
	case n.Specs.NamesOnly:
		return NamesOnlyNote
	case n.Specs.ListFault == "":
		return ""
	}
	var names []string
	for _, uid := range n.Specs.Disputed {
		names = append(names, podName(n, uid))
	}
	if more := len(names) - maxNamedPods; more > 0 {
		names = append(names[:maxNamedPods], fmt.Sprint(more, " more"))
	}
	note := "the list of pods was only partly used: " + n.Specs.ListFault
	if names != nil {
		note += " (" + words.And(names...) + ")"
	}
	return note
}

// restartNotes name the pods and containers that the start restarts or stops without taking an assignment from them.
func (an answerer) restartNotes() (notes []string) {
	if an.File != "" || !an.Start.Starts || an.Node.Only != "" {
		return nil
	}
	out := an.simulateAdmission()
	noteIfAny := func(text string, pods []startup.Holder) {
		if len(pods) > 0 {
			notes = append(notes, text+namedPods(an.Node, pods))
		}
	}
	noteIfAny("the kubelet restarts static pods because their manifests or the kubelet's release changed: ", holdersOf(out.Replaced))
	if an.Node.Specs.ManifestDir == inventory.DirRead {
		noteIfAny("the kubelet stops static pods that have no valid manifest: ", podsLackingManifest(an.pods()))
	}
	const unrecorded = "the kubelet restarts containers with resizePolicy RestartContainer, because " + startup.ActuatedPods + " does not list them"
	switch {
	case out.Restarts.All:
		return append(notes, "the kubelet restarts all containers, because 1.31 changed how they are compared with their specs")
	case out.Restarts.PolicyUnknown != nil:
		notes = append(notes, unrecorded)
	default:
		noteIfAny(unrecorded+": ", holdersOf(out.Restarts.Resized))
	}
	return addOnce(notes, an.newBinaryNote(out.Replaced))
}

// newBinaryNote names the restarts that may follow if the kubelet's binary was replaced since its last start. Nothing
// on the node records the release of the old binary. The note leaves out the pods that restart in any case, and is ""
// if there is nothing to say.
func (an answerer) newBinaryNote(restarted []string) string {
	n := an.Node
	if !n.Since.Binary || !n.Running.HasRunningPods() {
		return ""
	}
	const replaced = "the kubelet's binary was replaced; if the old one was "
	if other := admission.NeighbourWithOtherHash(an.Start.Release); other != "" {
		return replaced + other + ", the kubelet restarts all containers"
	}
	var static []startup.Holder
	for _, p := range an.pods().Pods {
		runs := p.Observed != nil && !p.LacksManifest
		if runs && running.IsStaticUID(p.UID) && !slices.Contains(restarted, p.UID) {
			static = append(static, startup.Holder{Pod: p.UID})
		}
	}
	if static == nil {
		return ""
	}
	return replaced + "from another minor release, the kubelet restarts static pods: " + namedPods(n, static)
}

// notesOnEditedConfig name the signs of trouble in settings that ckpt does not check, if the configuration was edited
// after the kubelet's last start. An edit alone gets no note.
func (an answerer) notesOnEditedConfig() (notes []string) {
	n := an.Node
	if n.Since.Config == nil || an.File != "" || n.Only != "" {
		return nil
	}
	if thresholds := config.RaisedDiskThresholds(an.settings()); thresholds != nil {
		notes = append(notes, "ckpt does not check disk space; the kubelet evicts pods if free space falls below "+words.And(thresholds...))
	}
	if n.RuntimeSocket != "" && n.Gaps.Has(gap.Runtime) {
		notes = append(notes, "ckpt could not ask the container runtime; if you have edited containerRuntimeEndpoint, check it before the restart")
	}
	return notes
}

// adviseOnSpecs adds advice about --pods to w, the wording of the answer a. If a list of pods was given but could not
// be fully used, a note says why. Otherwise, if the specs of pods could settle an unknown answer, it gives the command
// that supplies them.
func (an answerer) adviseOnSpecs(w *Wording, a *Answer) {
	specs := an.Node.Specs
	lacksSpecs := a.Gap != nil && a.Gap.Part == gap.Admission && !specs.Listed
	switch {
	case specs.NamesOnly, specs.ListFault != "":
		w.Notes = append(w.Notes, PodListNote(an.Node))
	case lacksSpecs && a.Outcome == Unknown && a.Gap.Next == "" && an.evidence().specsMaySettle():
		w.Causes = append(w.Causes, "ckpt cannot be sure without the specs of the pods")
		w.Next, w.WithSpecs = "", an.command.questionWithPodList()
	}
}

// NamesOnlyNote says that a list of pods was too large for its specs to be kept.
const NamesOnlyNote = "the list of pods is too large, so only the pods' names were read; list fewer pods with --field-selector spec.nodeName=NODE"
