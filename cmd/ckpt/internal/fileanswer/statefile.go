package fileanswer

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// describeStateFile answers for a state file of the kubelet. Of several faults it describes the most basic one: a file
// must decode before its checksum means anything, and the checksum must match before the content does.
func (b *builder) describeStateFile() {
	v := &b.Verdict
	mismatches := 0
	for _, c := range v.Checksums {
		if !c.OK {
			mismatches++
		}
	}
	isUnsigned := v.State == kubelet.StateUnsigned
	newestChecksumFails := mismatches > 0 && !v.Checksums[0].OK && !isUnsigned
	switch {
	case b.finding(finding.WrongKind) != nil:
		b.describeWrongKind()
		return // its checksums are those of another kind
	case v.State == kubelet.StateDamaged:
		b.describeDamaged()
	case b.isPartlyDecoded():
		b.describePartlyDecoded()
	case b.finding(finding.KubeletsFault("")) != nil:
		b.describeKubeletBug()
	case newestChecksumFails && !b.readers.anyAccepts():
		b.describeCorrupt()
	case !newestChecksumFails && b.contentFault() != nil:
		b.describeInconsistent()
	case !newestChecksumFails && b.isForAnotherPolicy():
		b.describeOtherPolicy()
	case mismatches > 0 && !isUnsigned:
		b.describePartlyCorrupt()
	case b.has(kubelet.SeverityError):
		b.describeOtherKubelet()
	default:
		b.describeAccepted()
	}
	b.addChecksums()
	b.explainStrict()
}

func (b *builder) describeWrongKind() {
	b.say("is a state file of another kind than expected")
	b.addCause(b.finding(finding.WrongKind).Message)
	b.adviseManual("give the file the name of its own kind")
	b.adviseFixOnNode("to replace the missing file", b.Release)
}

// describeDamaged answers for a file that does not decode.
func (b *builder) describeDamaged() {
	if compressed := b.finding(finding.Compressed); compressed != nil {
		b.say("is compressed" + b.consequence())
		b.addCause(compressed.Message)
		b.adviseManual(compressed.Hint)
		b.adviseManual("check the unpacked file with ckpt verify, and use it in place of the compressed one")
		return
	}
	condition, cause := "is damaged: it is not valid JSON", "the file cannot be decoded"
	if fault := b.first(kubelet.SeverityError); fault != nil {
		cause = fault.Message
	}
	if d := b.Verdict.Damage; d != nil {
		switch d.Reason {
		case kubelet.DamageEmpty:
			condition, cause = "is empty", "possibly a power cut or a full disk while the file was written"
		case kubelet.DamageTruncated:
			condition = "is truncated"
		case kubelet.DamageNUL:
			condition = "is damaged: it contains zero (NUL) bytes"
			cause = fmt.Sprintf("the zeros start at byte %d; a power cut can leave blocks of a file unwritten", d.Offset)
		case kubelet.DamageTrailing:
			condition = "is damaged: other data follows the JSON"
		case kubelet.DamageType:
			condition = "is damaged: a value has the wrong type"
			if field := parseTypeError(d.Error); field != nil {
				condition, cause = "is damaged: "+field.summary(), field.cause()
			}
		case kubelet.DamageCPUs:
			condition = "is damaged: it lists more CPUs than any machine has"
		}
	}
	b.say(condition + b.consequence())
	if !b.addDiagnosis() {
		b.addCause(cause)
	}
	b.adviseRepair(b.Release)
}

// isPartlyDecoded reports whether the file's fault is a part that does not decode. A stored checksum that does not
// match is the more basic fault.
func (b *builder) isPartlyDecoded() bool {
	if b.finding(finding.Inner, finding.InnerOfAll) == nil {
		return false
	}
	newest := b.Verdict.Checksums[0]
	return newest.OK || newest.Stored == 0
}

func (b *builder) describePartlyDecoded() {
	fault := b.finding(finding.Inner, finding.InnerOfAll)
	condition, cause := "is damaged: a part of it cannot be decoded", fault.Message
	if field := parseTypeError(fault.Message); field != nil {
		condition, cause = "is damaged: "+field.summary(), b.brokenCopy()+field.cause()
	}
	b.say(condition + b.consequence())
	b.addNotesOnOtherReleases()
	if !b.addDiagnosis() {
		b.addCause(cause)
	}
	b.adviseRepair(b.Release)
}

func (b *builder) describeKubeletBug() {
	b.say("is unchanged, but a bug in the kubelet makes its checksum fail" + b.consequence())
	b.addCause(b.finding(finding.KubeletsFault("")).Message)
	b.adviseFixOnNode(toRepair, b.Release)
}

// describeCorrupt answers for a file that every kubelet refuses because of its checksum.
func (b *builder) describeCorrupt() {
	if unknownField := b.finding(finding.Unverifiable); unknownField != nil && !b.causeIsCertain() {
		b.say("cannot be verified: it has an unknown field, and known kubelets refuse its checksum")
		b.addCause("the checksum may cover the unknown field " + unknownField.Path)
		b.adviseChoice("if a newer or patched kubelet wrote the file, use that kubelet", b.fixOnNode(toRepair, b.Release))
		return
	}
	if b.Verdict.Checksums[0].Stored == 0 {
		b.say("is corrupt: the checksum is missing" + b.consequence())
	} else {
		b.say("is corrupt: the checksum does not match" + b.consequence())
	}
	b.addCauseOfMismatch()
	b.adviseRepair(b.Release)
}

// describePartlyCorrupt answers for a file with a copy of the state for older kubelets and one for newer kubelets, of
// which only one has the right checksum.
func (b *builder) describePartlyCorrupt() {
	r, sums := b.readers, b.Verdict.Checksums
	onlyOlderCopyIsBroken := sums[0].OK
	lacksOlderChecksum := onlyOlderCopyIsBroken && sums[1].Stored == 0
	refusedForAnotherReason := len(r.unread) == 0 && len(r.fail) > 0 && b.has(kubelet.SeverityError)
	switch {
	case lacksOlderChecksum && len(r.fail) == 0:
		b.say("is usable: it lacks the checksum for older kubelets, but " + r.whoCanRead() + b.scope())
		return
	case onlyOlderCopyIsBroken && refusedForAnotherReason:
		b.describeOtherKubelet()
		return
	case lacksOlderChecksum && len(r.unread) > 0:
		b.say("lacks one of its two checksums, so " + Kubelets(r.unread) + " will not start with it")
		b.addNotesOnOtherReleases()
	case len(r.accept) > 0 && len(r.refuse) > 0:
		b.say("is partly corrupt: " + r.whoCanRead())
	case len(r.unread) > 0:
		b.say("is partly corrupt: one of its checksums does not match, so " + Kubelets(r.unread) + " will not start with it")
		b.addNotesOnOtherReleases()
	default:
		b.say("is partly corrupt: one of its checksums does not match, but " + r.whoCanRead())
	}
	if lacksOlderChecksum {
		b.addCause("the file has a copy of the state for older kubelets, and that copy has no checksum")
	} else {
		b.addCauseOfMismatch()
		b.addNote("the file stores its state twice, so that the kubelet can be rolled back")
	}
	if onlyOlderCopyIsBroken && b.answer.Outcome == assess.Good {
		b.addNote("only a rollback is affected, so ckpt does not count the file as bad")
	}
	switch {
	case !onlyOlderCopyIsBroken:
		b.adviseRepair(b.Release)
	case newestFixable(r.unread) != "": // ckpt fix only repairs the older copy for a kubelet that reads it
		b.adviseRepair(newestFixable(r.unread))
	default:
		b.answer.Next = beforeRollback
	}
}

// addNotesOnOtherReleases says whether the kubelets that accept the file's checksum can use the file.
func (b *builder) addNotesOnOtherReleases() {
	if b.readers.anyAccepts() {
		b.addNote(b.readers.whoCanRead())
	}
}

const beforeRollback = "before you roll the kubelet back, run sudo ckpt fix on the node, with --kubelet and the older release"

// contentFault returns the first error that is about what the file says, and not about who can read it. It returns nil
// if there is none.
func (b *builder) contentFault() *kubelet.Finding {
	for i, x := range b.Verdict.Findings {
		isAboutReaders := hasCode(x, finding.Refused, finding.Crash, finding.NoReader, finding.PreRelease, finding.IgnoresAndStops)
		if x.Severity == kubelet.SeverityError && !isAboutReaders {
			return &b.Verdict.Findings[i]
		}
	}
	return nil
}

// describeInconsistent answers for a file whose content contradicts itself.
func (b *builder) describeInconsistent() {
	condition := "is inconsistent: the checksum matches, but the content does not add up"
	if b.Verdict.State == kubelet.StateUnsigned {
		condition = "is inconsistent: it has no checksum, and the content does not add up"
	}
	fault := b.contentFault()
	if b.readers.anyAccepts() {
		b.addNote(b.readers.whoCanRead())
	} else {
		condition += b.consequence()
	}
	b.say(condition)
	b.addCause(fault.Message)
	switch { // ckpt fix cannot tell which of two entries is right, or what a device plugin has answered
	case hasCode(*fault, finding.DeviceHeldTwice):
		b.adviseManual("recreate one of the two pods")
	case hasCode(*fault, finding.AllocResp):
		b.adviseManual("recreate the pod, so that the kubelet asks the device plugin again")
	case hasCode(*fault, finding.ClaimTwice):
		b.adviseManual("recreate the pods that use the claim")
	default:
		b.adviseFixOnNode(toRepair, b.Release)
	}
}

func (b *builder) isForAnotherPolicy() bool {
	return !b.readers.anyAccepts() && slices.ContainsFunc(b.Verdict.Kubelets, kubelet.Answer.OtherPolicy)
}

// intact returns the start of a sentence about a file in which the kubelets that were asked about find no damage.
func (b *builder) intact() string {
	if b.Verdict.State == kubelet.StateUnsigned {
		return "has no checksum, and "
	}
	if MatchingChecksums(&b.Verdict) == "" && len(b.Verdict.Checksums) > 1 {
		return "cannot be used as it is: " // the copy for older kubelets is faulty, but that is not the reason
	}
	return "is intact, but "
}

func (b *builder) describeOtherPolicy() {
	policy := b.Verdict.Policy
	b.say(b.intact() + "a kubelet can only start with it under the policy " + policy)
	b.addCause("the file was written under the policy " + policy + ", and you asked about " + b.askedPolicy())
	b.adviseChoice("keep the policy "+policy+" in the kubelet's configuration",
		b.fixOnNode("change the policy in the configuration; then, to replace the file", b.Release))
}

// askedPolicy names the policy that the user asked about, as the kubelet's error quotes it.
func (b *builder) askedPolicy() string {
	configured := regexp.MustCompile(`configured policy "([\w-]+)"`)
	for _, a := range b.Verdict.Kubelets {
		if m := configured.FindStringSubmatch(a.Error); m != nil {
			return "the policy " + m[1]
		}
	}
	return "another policy"
}

// describeOtherKubelet answers for an intact file that was written for another release or other feature gates.
func (b *builder) describeOtherKubelet() {
	r, fault := b.readers, b.first(kubelet.SeverityError)
	gates := r.gatesThatHelpAll()
	switch {
	case gates != "":
		b.say(b.intact() + Kubelets(r.refuse) + " can read it only with " + gates)
	case r.everyRelease && !r.anyAccepts():
		b.say(b.intact() + "no kubelet can read it")
	case len(r.refuse) > 0:
		b.say(b.intact() + Kubelets(r.refuse) + " cannot read it")
	default:
		b.say(b.intact() + "some kubelets cannot read it")
	}
	if len(r.unread) > 0 && len(b.Verdict.Written) > 0 {
		b.addCause("the file has the format " + Format(&b.Verdict))
	} else {
		b.addCause(fault.Message)
	}
	if len(r.accept) > 0 {
		b.addNote(Kubelets(r.accept) + " can read it")
	}
	if containers := b.finding(finding.NeedsContainers); containers != nil {
		b.addNote(containers.Message + "; " + containers.Hint)
	}
	if r.everyRelease {
		b.adviseFixOnNode(toConvert, "")
		return
	}
	release := newestFixable(r.refuse)
	if release == "" && len(r.refuse) > 0 { // ckpt fix does not write files for such an old kubelet
		b.adviseManual("use a kubelet that can read the file; without --kubelet, ckpt verify lists them")
		return
	}
	if gates == "" {
		b.adviseFixOnNode(toConvert, release)
		return
	}
	b.adviseChoice("start the kubelet with "+gates, b.fixOnNode(toConvert, release))
}

const compareWithPods = "to compare the file with the running pods, run on the node: sudo ckpt verify"

// describeAccepted answers for a file without an error.
func (b *builder) describeAccepted() {
	r := b.readers
	switch {
	case b.Verdict.State == kubelet.StateUnsigned && b.Strict && b.has(kubelet.SeverityWarning):
		b.say("has no checksum, which --strict counts as a fault")
		b.answer.Next = compareWithPods
	case b.Verdict.State == kubelet.StateUnsigned:
		b.say("is usable: " + r.whoCanRead() + b.scope())
		b.answer.Warnings = append(b.answer.Warnings, "the file has no checksum, so damage would go unnoticed")
		b.answer.Next = compareWithPods
	case b.finding(finding.HalvesDiffer) != nil:
		b.say("is inconsistent: both checksums match, but older and newer kubelets read different states from it")
		if !b.addDiagnosis() {
			b.addCause("the file's two copies of " + b.finding(finding.HalvesDiffer).Path + " differ")
		}
		b.answer.Next = beforeRollback
	case b.Strict && b.has(kubelet.SeverityWarning):
		b.say("is intact, but it has a warning, which --strict counts as a fault")
	case b.finding(finding.NeedsContainers) != nil && r.everyRelease:
		b.answer.Valid = true
		b.say("is valid, but old: " + MatchingChecksums(&b.Verdict) + ", " + r.whoCanReadWithContainers() + b.scope())
	default:
		b.answer.Valid = true
		b.say("is valid: " + MatchingChecksums(&b.Verdict) + ", and " + r.whoCanRead() + b.scope())
	}
	if containers := b.finding(finding.NeedsContainers); containers != nil {
		b.addNote(containers.Message + "; " + containers.Hint)
	}
	b.answer.Notes = append(b.answer.Notes, r.gatedExceptions()...)
	if isOutdated := len(r.gated) == 0 && slices.Contains(r.refuse, r.newest.Release); isOutdated && r.everyRelease {
		b.answer.Next = "to see what to do before an upgrade, add --kubelet with the new release"
	}
	if !b.Strict && !b.Detailed { // otherwise all warnings are listed
		b.addImportantWarnings()
	}
}

// scope returns the end of a good sentence, which says whether the file was checked against a node.
func (b *builder) scope() string {
	if b.FitsNode {
		return " (it also fits its node)"
	}
	return " (not checked against a node)"
}

// addImportantWarnings adds the warnings that are likely to affect running pods.
func (b *builder) addImportantWarnings() {
	for _, x := range b.Verdict.Findings {
		switch {
		case x.Severity != kubelet.SeverityWarning:
		case hasCode(x, finding.CPUHeldTwice, finding.DeviceHeldTwice):
			b.answer.Warnings = append(b.answer.Warnings, x.Message)
			b.answer.Next = "to see whether running pods are affected, run on the node: sudo ckpt verify"
		case hasCode(x, finding.Ignores):
			b.answer.Warnings = append(b.answer.Warnings, x.Message)
		case hasCode(x, finding.CPUsUnassigned): // a file that has lost an entry looks like this
			b.addNote(x.Message)
		}
	}
}

// explainStrict gives causes and a next step to a file that is bad only because warnings count.
func (b *builder) explainStrict() {
	if !b.Strict || b.has(kubelet.SeverityError) || len(b.answer.Causes) > 0 {
		return
	}
	for _, x := range b.Verdict.Findings {
		if x.Severity != kubelet.SeverityWarning {
			continue
		}
		b.addCause(x.Message)
		if b.answer.Next == "" {
			b.answer.Next = x.Hint
		}
	}
}

// consequence returns the end of a sentence that says what happens to kubelets that refuse the file, such as ", so no
// kubelet starts with it". It is empty if no kubelet refuses the file.
func (b *builder) consequence() string {
	r := b.readers
	switch {
	case len(r.fail) == 0:
		return ""
	case b.Verdict.Kind == kubelet.Device: // the device manager logs the error and starts empty
		return ", so the kubelet ignores it and forgets its device assignments"
	case r.everyRelease && !r.anyAccepts() && len(r.fail) == len(r.refuse):
		return ", so no kubelet starts with it"
	}
	return ", so " + Kubelets(r.fail) + " will not start with it"
}
