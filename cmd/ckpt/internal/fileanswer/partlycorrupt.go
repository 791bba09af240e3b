package fileanswer

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// describePartlyCorrupt answers for a file with a copy of the state for older kubelets and one for newer kubelets, of
// which only one has the right checksum.
func (b *builder) describePartlyCorrupt() {
	r := b.readers
	newerSum, olderSum := b.Verdict.Checksums[0], b.Verdict.Checksums[1]
	onlyOlderCopyIsBroken := newerSum.OK
	refusedForAnotherReason := len(r.cannotDecode) == 0 && len(r.notStarting) > 0 && b.hasSeverity(kubelet.SeverityError)
	if onlyOlderCopyIsBroken && refusedForAnotherReason { // the broken copy is not what stops these kubelets
		b.describeOtherKubelet()
		return
	}
	if onlyOlderCopyIsBroken && olderSum.Stored == 0 {
		b.describeMissingOlderChecksum()
		return
	}
	b.sayPartlyCorrupt()
	b.addCause("the file has two copies of its state, one for newer kubelets and one for older kubelets")
	b.addCauseOfMismatch()
	if onlyOlderCopyIsBroken {
		b.adviseOnOlderCopy()
	} else {
		b.adviseRepair(b.Release)
	}
}

// describeMissingOlderChecksum answers for a file whose copy of the state for newer kubelets is intact, but whose copy
// for older kubelets has no checksum.
func (b *builder) describeMissingOlderChecksum() {
	r := b.readers
	if allKubeletsStart := len(r.notStarting) == 0; allKubeletsStart { // so there is nothing to repair
		b.say("is usable, although it lacks the checksum for older kubelets: " + r.whoCanRead() + b.scopeSuffix())
		if differ := b.finding(finding.HalvesDiffer); differ != nil {
			b.answer.Warnings = append(b.answer.Warnings, differ.Message, finding.EditIsIgnored)
			b.answer.Next = b.stepToKeepEdit()
		}
		return
	}
	if someStopAtTheChecksum := len(r.cannotDecode) > 0; someStopAtTheChecksum {
		b.say("lacks one of its two checksums, so " + Kubelets(r.cannotDecode) + " will not start with it")
		b.addNotesOnOtherReleases()
	} else {
		// The kubelets that do not start fail for another reason, so the sentence must not blame the missing checksum.
		b.sayPartlyCorrupt()
	}
	b.addCause("the file has a copy of the state for older kubelets, and that copy has no checksum")
	b.adviseOnOlderCopy()
}

// sayPartlyCorrupt sets the sentence for a file with one broken copy of its state. The sentence says what that means for
// the releases that were asked about.
func (b *builder) sayPartlyCorrupt() {
	r := b.readers
	releasesDisagree := len(r.accept) > 0 && len(r.refuse) > 0
	someRefuseTheCopy := len(r.cannotDecode) > 0
	switch {
	case releasesDisagree:
		b.say("is partly corrupt: " + r.whoCanRead())
	case someRefuseTheCopy: // and no release accepts the file, except perhaps with other feature gates
		b.say("is partly corrupt: one of its checksums does not match, so " + Kubelets(r.cannotDecode) + " will not start with it")
		b.addNotesOnOtherReleases()
	default: // the broken copy stops none of the releases, for example because they all read the other copy
		b.say("is partly corrupt: one of its checksums does not match, but " + r.whoCanRead())
		b.answer.IgnoresCorruptNewerCopy = !b.Verdict.Checksums[0].OK
	}
}

// adviseOnOlderCopy adds the impact and the fix for a file in which only the copy for older kubelets is broken.
func (b *builder) adviseOnOlderCopy() {
	mayBeEdited := b.finding(finding.HalvesDiffer) != nil
	switch isGood := b.answer.Outcome == assess.Good; {
	case isGood && mayBeEdited:
		b.answer.Costs = []string{finding.EditIsIgnored, "only a rollback to an older kubelet would fail"}
	case isGood:
		b.answer.Costs = []string{"only a rollback to an older kubelet would fail, so you do not need to act until then"}
	}
	release := newestFixable(b.readers.cannotDecode)
	if release == "" && !b.canBeFixedHere() { // no release that was asked about fails at the broken copy
		b.answer.Next = beforeRollback
		return
	}
	b.adviseRepair(release) // on a node, ckpt fix repairs only the copy that the named release reads
}

const beforeRollback = "before you roll the kubelet back, run sudo ckpt fix on the node, with --kubelet and the older release"
