package assess

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// kubeadmNote warns that kubeadm upgrade overwrites the kubelet's configuration file, if the answer edits that file, or
// is about another release and rests on a static policy in it. Otherwise it is "".
func (an answerer) kubeadmNote(a *Answer) string {
	const overwrites = "kubeadm upgrade overwrites " + node.ConfigFile + ": "
	n, c := an.Node, an.settings()
	editsFile := slices.ContainsFunc(a.Actions, func(do Action) bool { return do.File == node.ConfigFile })
	isInFile := func(field string) bool { return n.Source.Place(field) == config.Place{File: node.ConfigFile} }
	hasPolicy := (c.StaticCPU() && isInFile("cpuManagerPolicy")) || (c.StaticMemory() && isInFile("memoryManagerPolicy"))
	switch {
	case !n.UsesKubeadm():
	case editsFile:
		return overwrites + "make the same change in a patch (kubeadm upgrade --patches) or, for all nodes, in the ConfigMap kubelet-config"
	case hasPolicy && isOtherRelease(n, an.Start.Release):
		return overwrites + "verify again before the kubelet restarts, unless a patch or the ConfigMap kubelet-config has your settings"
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
	note := "the list of pods counts only in part: " + n.Specs.ListFault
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
	note := func(text string, pods []startup.Holder) {
		if len(pods) > 0 {
			notes = append(notes, text+namedPods(an.Node, pods))
		}
	}
	note("static pods get a new UID with each release or edit, so it restarts ", holdersOf(out.Replaced))
	if an.Node.Specs.ManifestDir == inventory.DirRead {
		note("it stops static pods without a valid manifest: ", podsLackingManifest(an.pods()))
	}
	const unrecorded = startup.ActuatedPods + " does not list running containers, so it restarts those with resizePolicy RestartContainer"
	switch {
	case out.Restarts.All:
		notes = append(notes, "it restarts all containers, because 1.31 changed how kubelets compare them with their specs")
	case out.Restarts.PolicyUnknown != nil:
		notes = append(notes, unrecorded)
	default:
		note(unrecorded+": ", holdersOf(out.Restarts.Resized))
	}
	return notes
}

// adviseOnSpecs adds advice on --pods to w, the wording of the answer a. If the specs of pods could settle an unknown
// answer, it gives the command that supplies them. If a list of pods was given but is too large or incomplete, it says
// so.
func (an answerer) adviseOnSpecs(w *Wording, a *Answer) {
	specs := an.Node.Specs
	lacksSpecs := a.Gap != nil && a.Gap.Part == gap.Admission && !specs.Listed
	switch {
	case specs.NamesOnly, specs.ListFault != "":
		w.Notes = append(w.Notes, PodListNote(an.Node))
	case lacksSpecs && a.Outcome == Unknown && a.Gap.Next == "" && an.evidence().specsMaySettle():
		w.Next, w.WithSpecs = "", an.command.questionWithPodList()
	}
}

// NamesOnlyNote says that a list of pods was too large for its specs to be kept.
const NamesOnlyNote = "the list of pods is too large, so only its names were read; list fewer with --field-selector spec.nodeName=NODE"
