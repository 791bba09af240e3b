package judgement

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// planRepairs sets f.Fix and f.Reseal for the file blob.
func (f *File) planRepairs(blob []byte, q Question) {
	// ckpt fix has neither --kind nor --policy, so the remedies do without them.
	o := Question{Name: q.Name, Options: kubelet.Options{Containers: q.Containers}}.KubeletOptions(kubelet.Unknown)
	names := edits.File{Kind: f.Verdict.Kind, PodName: q.PodName}

	restored := remedy.NewSingleFile(blob, o, names)
	restored.Restore(f.Explanations)
	resealed := remedy.NewSingleFile(blob, o, names)
	if restored.Steps != nil {
		resealed.Original = restored.New
	}
	f.Fix = f.complete(restored, q)

	if f.Verdict.Kind == kubelet.Unknown {
		f.Reseal = remedy.Change{Refusal: f.refusal()}
		return
	}
	if refusal := resealed.Reseal(q.OnNode); refusal != nil {
		f.Reseal = remedy.Change{Refusal: refusal}
		return
	}
	f.Reseal = f.complete(resealed, q)
}

// complete converts a restored or resealed file if the named release needs that. It then judges the bytes that would be
// written, and returns the change only if they are good.
func (f *File) complete(file *remedy.SingleFile, q Question) remedy.Change {
	q.Search, q.Unchecked = nil, nil
	judgeResult := func() *File {
		if file.Steps == nil {
			return f
		}
		return new(Of(file.New, q))
	}
	result := judgeResult()
	if release := FixRelease(q.Releases); release != "" && slices.ContainsFunc(result.Verdict.Kubelets, hasTrouble) {
		if refusal := file.Convert(release, q.Gates); refusal != nil {
			if !q.OnNode { // a node gives its own advice
				preferGates(refusal, result.Verdict.Kubelets, file.Steps != nil)
			}
			return remedy.Change{Refusal: refusal}
		}
		result = judgeResult()
	}
	refusal := result.refusal()
	switch {
	case file.Steps == nil:
		return remedy.Change{Refusal: refusal}
	case refusal != nil:
		refusal.Condition = "left as it is, because it would still be bad after the fix"
		return remedy.Change{Refusal: refusal}
	}
	return file.Change
}

func hasTrouble(a kubelet.Answer) bool { return a.Verdict != kubelet.Accepted || a.Stops != "" }

// preferGates changes the refusal of a lossy conversion if the release reads the whole file with other feature gates. No
// pod has to leave the node then. answers are those of that release, with the default gates first and then ever more gates.
func preferGates(r *remedy.Refusal, answers []kubelet.Answer, needsRepair bool) {
	i := slices.IndexFunc(answers, func(a kubelet.Answer) bool { return !hasTrouble(a) })
	if i <= 0 {
		return
	}
	gates, flag := GateNames(answers[i].Gates), GatesFlag(answers[i].Gates)
	canRead := "kubelet " + r.LossyRelease + " can read "
	if startsByDefault := answers[0].Verdict == kubelet.Lossy && answers[0].Stops == ""; startsByDefault {
		canRead += "all of "
	}
	r.LossyRelease = ""
	if needsRepair {
		r.Condition = "left as it is, because " + canRead + "the fixed file only with " + gates
		r.WayOut = []string{"repeat this command with " + flag, "start the kubelet with " + gates}
	} else {
		r.Condition = "intact, but " + canRead + "it only with " + gates
		r.WayOut = []string{"start the kubelet with " + gates + "; to check the file for such a kubelet, add " + flag}
	}
}

// refusal says what is wrong with a file that ckpt fix leaves as it is. It returns nil for a good file.
func (f *File) refusal() *remedy.Refusal {
	if f.Outcome(false /* strict */) == assess.Good {
		return nil
	}
	r := &remedy.Refusal{Condition: "left as it is", CutShort: diagnosis.CutShort(f.Explanations)}
	if format.IsCorruptOrDamaged(f.Verdict.State) {
		r.Condition = string(f.Verdict.State) + ", and could not be restored"
	}
	if fault := finding.FirstOfSeverity(f.Verdict.Findings, finding.Error); fault != nil {
		r.Cause = fault.Message
		if fault.Code == finding.Refused.Code && format.LacksChecksum(f.Verdict.Checksums) {
			r.Cause = "the checksum is 0 or missing, so nothing confirms the content"
		}
	}
	if f.isOfOtherProgram() {
		r.Condition = "corrupt, and ckpt repairs only the kubelet's files"
	}
	return r
}
