package fileanswer

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// describePartlyCorrupt answers for a file with a copy of the state for older kubelets and one for newer kubelets, of
// which only one has the right checksum.
func (b *builder) describePartlyCorrupt() {
	r, sums := b.readers, b.Verdict.Checksums
	onlyOlderCopyIsBroken := sums[0].OK // sums[0] covers the copy for newer kubelets, and sums[1] the other
	lacksOlderChecksum := onlyOlderCopyIsBroken && sums[1].Stored == 0
	refusedForAnotherReason := len(r.cannotDecode) == 0 && len(r.notStarting) > 0 && b.hasSeverity(kubelet.SeverityError)
	switch {
	case lacksOlderChecksum && len(r.notStarting) == 0: // no kubelet needs that checksum, so there is nothing to repair
		b.say("is usable: it lacks the checksum for older kubelets, but " + r.whoCanRead() + b.scopeSuffix())
		return
	case onlyOlderCopyIsBroken && refusedForAnotherReason: // the broken copy is not what stops these kubelets
		b.describeOtherKubelet()
		return
	case lacksOlderChecksum && len(r.cannotDecode) > 0:
		b.say("lacks one of its two checksums, so " + Kubelets(r.cannotDecode) + " will not start with it")
		b.addNotesOnOtherReleases()
	case len(r.accept) > 0 && len(r.refuse) > 0:
		b.say("is partly corrupt: " + r.whoCanRead())
	case len(r.cannotDecode) > 0:
		b.say("is partly corrupt: one of its checksums does not match, so " + Kubelets(r.cannotDecode) + " will not start with it")
		b.addNotesOnOtherReleases()
	default:
		b.say("is partly corrupt: one of its checksums does not match, but " + r.whoCanRead())
	}
	if lacksOlderChecksum {
		b.addCause("the file has a copy of the state for older kubelets, and that copy has no checksum")
	} else {
		b.addCause("the file has two copies of its state, one for newer kubelets and one for older kubelets")
		b.addCauseOfMismatch()
	}
	if onlyOlderCopyIsBroken {
		b.adviseOnOlderCopy()
	} else {
		b.adviseRepair(b.Release)
	}
}

// adviseOnOlderCopy adds the impact and the fix for a file in which only the copy for older kubelets is broken.
func (b *builder) adviseOnOlderCopy() {
	if b.answer.Outcome == assess.Good {
		b.answer.Costs = []string{"only a rollback to an older kubelet would fail, so you do not need to act until then"}
	}
	release := newestFixable(b.readers.cannotDecode)
	switch {
	case release == "": // no release that was asked about fails at the broken copy, or ckpt fix cannot write for it
		b.answer.Next = beforeRollback
	case b.readers.askedAllReleases && b.canBeRestoredHere(): // ckpt fix FILE restores both copies
		b.adviseRepair("" /* release */)
	default: // on a node, ckpt fix repairs only the copy that the named release reads
		b.adviseRepair(release)
	}
}

const beforeRollback = "before you roll the kubelet back, run sudo ckpt fix on the node, with --kubelet and the older release"
