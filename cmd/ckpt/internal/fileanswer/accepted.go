package fileanswer

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

const (
	compareWithPods = "to compare the file with the running pods, run on the node: sudo ckpt verify"
	beforeUpgrade   = "to see what to do before an upgrade, add --kubelet with the new release"
)

// describeAccepted answers for a file without an error. It calls the file valid only if a checksum confirms it, its two
// copies of the state agree, and --strict finds no warning. The answer also says which releases cannot read the file.
func (b *builder) describeAccepted() {
	r := b.readers
	switch {
	case b.Verdict.State == kubelet.StateUnsigned && b.Strict && b.hasSeverity(kubelet.SeverityWarning):
		b.say("has no checksum, which --strict counts as a fault")
		b.answer.Next = compareWithPods
	case b.Verdict.State == kubelet.StateUnsigned:
		b.say("is usable: " + r.whoCanReadWithoutGates() + b.scopeSuffix())
		b.answer.Warnings = append(b.answer.Warnings, "the file has no checksum, so damage would go unnoticed")
		b.answer.Next = compareWithPods
	case b.finding(finding.HalvesDiffer) != nil:
		b.say("is inconsistent: both checksums match, but older and newer kubelets read different states from it")
		if !b.addDiagnosis() {
			b.addCause("the file's two copies of " + b.finding(finding.HalvesDiffer).Path + " differ")
		}
		b.addNote(finding.EditIsIgnored)
		b.answer.Next = beforeRollback
	case b.Strict && b.hasSeverity(kubelet.SeverityWarning):
		b.say("is intact, but it has a warning, which --strict counts as a fault")
	default:
		b.answer.Valid = true
		b.say("is valid: " + MatchingChecksums(&b.Verdict) + ", and " + r.whoCanReadWithoutGates() + b.scopeSuffix())
	}
	b.answer.Notes = append(b.answer.Notes, r.notesOnGates()...)
	if refusal := b.Fix.Refusal; refusal != nil { // the named release loses something, and a conversion cannot prevent that
		b.addNote(refusal.Cause + "; to avoid the loss, drain the node first")
	}
	if r.askedAllReleases {
		b.adviseOnOtherReleases()
	}
	b.addImportantWarnings()
}

// describeOldFormat answers for an undamaged file in the old format, which names containers by their IDs. The file is not
// called valid, because the containers on its node decide whether a kubelet can convert it.
func (b *builder) describeOldFormat() {
	writer := "kubelet " + words.And(b.Verdict.Written...)
	b.say(b.intactPrefix() + "it has the format of " + writer + ", which is too old for " + Kubelets(b.readers.cannotDecode))
	b.answer.Warnings = append(b.answer.Warnings, b.finding(finding.NeedsContainers).Message)
	b.answer.Next = "nothing needs to be done while the node runs " + writer + ". " +
		"Before an upgrade, check the file again with --kubelet and the new release"
	b.addImportantWarnings()
}

// adviseOnOtherReleases may set the next step for an accepted file that some releases cannot read. The step tells the user
// to ask again with --kubelet before an upgrade or a rollback.
func (b *builder) adviseOnOtherReleases() {
	r := b.readers
	newestRefuses := slices.Contains(r.refuse, r.newest.Release)
	someNeedGates := len(r.acceptWithGates) > 0 // they read the file only with certain feature gates, which a note names
	switch {
	case newestRefuses && !someNeedGates: // with gates, the note is advice enough
		b.answer.Next = beforeUpgrade // this matters more than any earlier next step
	case !newestRefuses && someNeedGates && b.answer.Next == "":
		// It is normal that older releases refuse a file, so that alone needs no step. But if the note names gates, asking
		// with --kubelet shows how to convert the file instead of setting them.
		b.answer.Next = "to see what to do before a rollback, add --kubelet with the older release"
	}
}

// scopeSuffix returns the end of the sentence for a usable file, which says whether it was checked against a node.
func (b *builder) scopeSuffix() string {
	if b.FitsNode {
		return " (it also fits its node)"
	}
	return " (not checked against a node)"
}

// addImportantWarnings adds the warnings that are likely to affect running pods. If a CPU or device is assigned
// twice, it also replaces the next step with a check on the node. It does nothing for a strict or detailed question.
func (b *builder) addImportantWarnings() {
	if listsAllWarnings := b.Strict || b.Detailed; listsAllWarnings {
		return
	}
	if unknown := b.finding(finding.UnknownField); unknown != nil { // a newer kubelet may keep assignments there
		b.answer.Warnings = append(b.answer.Warnings, unknown.Message)
	}
	for _, x := range b.Verdict.Findings {
		if x.Severity != kubelet.SeverityWarning {
			continue
		}
		switch {
		case hasCode(x, finding.CPUHeldTwice, finding.DeviceHeldTwice):
			b.answer.Warnings = append(b.answer.Warnings, x.Message)
			b.answer.Next = "to see whether running pods are affected, run on the node: sudo ckpt verify"
		case hasCode(x, finding.Ignores):
			b.answer.Warnings = append(b.answer.Warnings, x.Message)
		case hasCode(x, finding.CPUsUnassigned): // only a note, since it merely suggests that the file has lost an entry
			b.addNote(x.Message)
		}
	}
}
