package fileanswer

import (
	"regexp"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// describeStateFile answers for a state file of the kubelet. Of several faults it describes the most basic one. A
// checksum means nothing unless the file can be decoded, and a fault in the content means nothing unless the checksum
// matches.
func (b *builder) describeStateFile() {
	v := &b.Verdict
	hasNoChecksum := v.State == kubelet.StateUnsigned
	anyChecksumFails := !hasNoChecksum && slices.ContainsFunc(v.Checksums, func(c kubelet.Checksum) bool { return !c.OK })
	// The first checksum is the one that the newest kubelet checks.
	newestChecksumFails := anyChecksumFails && !v.Checksums[0].OK
	hasIntactOlderCopy := len(v.Checksums) > 1 && v.Checksums[1].OK
	refusedOnlyForContent := len(b.readers.refuse) > 0 && len(b.readers.cannotDecode) == 0 // and not for its format or checksum
	hasError := b.hasSeverity(kubelet.SeverityError)
	failsOnlyByStrict := b.answer.Outcome == assess.Bad && !hasError
	// If a file has no error, any release that the user has named accepts it. So its old format is the answer only if the
	// user named no release, and --strict has not failed the file.
	oldFormatIsTheAnswer := !hasError && b.listsContainerIDs() && b.readers.askedAllReleases && !failsOnlyByStrict
	switch {
	case b.finding(finding.WrongKind) != nil:
		b.describeWrongKind()
		return // its checksums are those of another kind
	case v.State == kubelet.StateDamaged:
		b.describeDamaged()
	case b.mainFaultIsDecoding():
		b.describePartlyDecoded()
	case b.kubeletBug() != nil:
		b.describeKubeletBug()
	case newestChecksumFails && (!b.readers.anyAccepts() || !hasIntactOlderCopy):
		b.describeCorrupt()
	case !newestChecksumFails && b.contentFault() != nil:
		b.describeInconsistent()
	case !newestChecksumFails && b.isForAnotherPolicy():
		b.describeOtherPolicy()
	case anyChecksumFails:
		b.describePartlyCorrupt()
	case hasError && b.listsContainerIDs() && refusedOnlyForContent:
		b.describeNeedForContainers()
	case hasError && hasNoChecksum && len(b.readers.cannotDecode) > 0:
		b.describeCorrupt()
		b.noteOtherReaders()
	case hasError:
		b.describeOtherKubelet()
	case oldFormatIsTheAnswer:
		b.describeOldFormat()
	default:
		b.describeAccepted()
	}
	b.addLimitOfSearch()
	b.addChecksums()
	b.explainStrict()
}

// describeWrongKind answers for a file whose content is of another kind of state file than its name or --kind says.
func (b *builder) describeWrongKind() {
	b.say("is a state file of another kind than expected")
	b.addCause(b.finding(finding.WrongKind).Message)
	b.adviseManual("give the file the name of its own kind")
	b.adviseFix("to replace the missing file", b.Release)
}

// mainFaultIsDecoding reports whether the file's main fault is that it is valid JSON, but cannot be decoded. That is not
// so if the checksum for the newest kubelet is wrong too, because a wrong checksum is the more basic fault.
func (b *builder) mainFaultIsDecoding() bool {
	// Inner is about the JSON that some formats embed in a string, and InnerOfAll is about the file's own fields.
	if b.finding(finding.Inner, finding.InnerOfAll) == nil {
		return false
	}
	// The first checksum is the one that the newest kubelet checks.
	newest := b.Verdict.Checksums[0]
	isMissing := newest.Stored == 0
	return newest.OK || isMissing
}

// describePartlyDecoded answers for a file that is valid JSON, but has a part within it that cannot be decoded.
func (b *builder) describePartlyDecoded() {
	fault := b.finding(finding.Inner, finding.InnerOfAll)
	condition, cause := "is damaged: a part of it cannot be decoded", fault.Message
	if field := parseTypeError(fault.Message); field != nil {
		condition, cause = "is damaged: "+field.summary(), b.brokenCopyPrefix()+field.cause()
	}
	b.say(condition + b.consequence())
	b.addNotesOnOtherReleases()
	if !b.addDiagnosis() {
		b.addCause(cause)
	}
	b.adviseRepair(b.Release)
}

// kubeletBug returns the finding that a bug in the kubelet makes the file's checksum fail, or nil.
func (b *builder) kubeletBug() *kubelet.Finding {
	return b.finding(finding.KubeletsFault("" /* releases */)) // only the code is compared, which is the same for all releases
}

// describeKubeletBug answers for a file that is exactly as a kubelet wrote it, but whose checksum no kubelet accepts.
func (b *builder) describeKubeletBug() {
	b.say("is unchanged, but a bug in the kubelet makes its checksum fail" + b.consequence())
	b.addCause(b.kubeletBug().Message)
	b.adviseFix(toRepair, b.Release)
}

// describeCorrupt answers for a file that kubelets refuse because of its checksum. A file with an unknown field
// is not called corrupt, because a newer or patched kubelet may have included that field in the checksum. That doubt
// does not apply if the diagnosis is certain of what has damaged the file.
func (b *builder) describeCorrupt() {
	if unknownField := b.finding(finding.Unverifiable); unknownField != nil && !b.causeIsCertain() {
		b.say("cannot be verified: it has an unknown field, and known kubelets refuse its checksum")
		b.addCause("the checksum may cover the unknown field " + strconv.Quote(unknownField.Path))
		b.adviseChoice("if a newer or patched kubelet wrote the file, use that kubelet", b.fixAction(toRepair, b.Release))
		return
	}
	if b.Verdict.Checksums[0].Stored == 0 { // the checksum that the newest kubelet checks is absent or zero
		b.say("is corrupt: the checksum is missing" + b.consequence())
	} else {
		b.say("is corrupt: the checksum does not match" + b.consequence())
	}
	b.addCauseOfMismatch()
	b.adviseRepair(b.Release)
}

// addNotesOnOtherReleases adds a note that says which kubelets can still read a faulty file. It adds none if no kubelet can.
func (b *builder) addNotesOnOtherReleases() {
	if b.readers.anyAccepts() {
		b.addNote(b.readers.whoCanRead())
	}
}

// contentFault returns the first error in the file's content, such as a device that is assigned twice, or nil. It skips
// errors that only say that some kubelet releases cannot use the file.
func (b *builder) contentFault() *kubelet.Finding {
	for i, x := range b.Verdict.Findings {
		if x.Severity == kubelet.SeverityError && !IsAboutReaders(x) {
			return &b.Verdict.Findings[i]
		}
	}
	return nil
}

// IsAboutReaders reports whether x only says what some kubelet releases do with the file.
func IsAboutReaders(x kubelet.Finding) bool {
	return hasCode(x, finding.Refused, finding.Crash, finding.NoReader, finding.PreRelease, finding.IgnoresAndStops, finding.StartsEmpty)
}

// describeInconsistent answers for a file whose content contradicts itself. contentFault must not be nil.
func (b *builder) describeInconsistent() {
	condition := "is inconsistent: the checksum matches, but the content does not add up"
	if b.Verdict.State == kubelet.StateUnsigned {
		condition = "is inconsistent: it has no checksum, and the content does not add up"
	}
	if b.readers.anyAccepts() {
		b.say(condition)
		b.addNote(b.readers.whoCanRead())
	} else {
		b.say(condition + b.consequence())
	}
	fault := b.contentFault()
	b.addCause(fault.Message)
	// ckpt fix cannot tell which of two entries is right, or what a device plugin has answered. So the user must recreate pods.
	switch {
	case hasCode(*fault, finding.DeviceHeldTwice):
		b.adviseManual("decide whether to recreate one of the two pods; " + finding.MayNotReturn)
	case hasCode(*fault, finding.AllocResp):
		b.adviseManual("decide whether to recreate the pod, so that the kubelet asks the device plugin again; " + finding.MayNotReturn)
	case hasCode(*fault, finding.ClaimTwice):
		b.adviseManual("decide whether to recreate the pods that use the claim; " + finding.MayNotReturn)
	default:
		b.adviseFix(toRepair, b.Release)
	}
}

// isForAnotherPolicy reports whether no kubelet accepts the file, and some refuse it because of the policy in it.
func (b *builder) isForAnotherPolicy() bool {
	return !b.readers.anyAccepts() && slices.ContainsFunc(b.Verdict.Kubelets, kubelet.Answer.OtherPolicy)
}

// intactPrefix returns the start of a sentence about a file that a kubelet refuses although it is not damaged, such as
// "is intact, but ". The caller appends the reason. The file must either have no checksum, or match the checksum that
// the newest kubelet checks.
func (b *builder) intactPrefix() string {
	if b.Verdict.State == kubelet.StateUnsigned {
		return "has no checksum, and "
	}
	allChecksumsMatch := format.AllMatch(b.Verdict.Checksums)
	olderCopyIsBroken := len(b.Verdict.Checksums) > 1 && !allChecksumsMatch
	if olderCopyIsBroken { // so the file is not intact, although that is not why it is refused
		return "cannot be used as it is: "
	}
	return "is intact, but "
}

// describeOtherPolicy answers for a file that was written under another manager policy than the user asked about. The
// user can keep the old policy, if it is a real one, or change it and replace the file.
func (b *builder) describeOtherPolicy() {
	policy := b.Verdict.Policy
	if !slices.Contains(policiesByKind[b.Verdict.Kind], policy) {
		b.say(b.intactPrefix() + "it names a policy that no Linux kubelet has")
		b.addCause("the file was written under the policy " + strconv.Quote(policy) + ", and you asked about " + b.askedPolicy())
		b.adviseFix(toRepair, b.Release)
		return
	}
	b.say(b.intactPrefix() + "a kubelet does not start with it unless its policy is " + policy)
	b.addCause("the file was written under the policy " + policy + ", and you asked about " + b.askedPolicy())
	b.adviseChoice("keep the policy "+policy+" in the kubelet's configuration",
		b.fixAction("change the policy in the configuration; then, to replace the file", b.Release))
}

// policiesByKind are the manager policies that a Linux kubelet can be configured with, for each state file that names one.
var policiesByKind = map[kubelet.Kind][]string{
	kubelet.CPU:    {config.CPUPolicyNone, config.CPUPolicyStatic},
	kubelet.Memory: {config.MemoryPolicyNone, config.MemoryPolicyStatic},
}

// askedPolicy returns a phrase such as "the policy static" for the manager policy that the user asked about. The name
// is taken from the error with which a kubelet refuses the file. If no error names it, the phrase is "another policy".
func (b *builder) askedPolicy() string {
	configured := regexp.MustCompile(`configured policy "([\w-]+)"`)
	for _, a := range b.Verdict.Kubelets {
		if m := configured.FindStringSubmatch(a.Error); m != nil {
			return "the policy " + m[1]
		}
	}
	return "another policy"
}

// describeNeedForContainers answers for a file that names containers by their IDs, if the chosen kubelets can decode it.
// Their verdict assumes that none of the containers exists, so its error is not quoted as the cause.
func (b *builder) describeNeedForContainers() {
	b.say(b.intactPrefix() + Kubelets(b.readers.refuse) + " cannot read it unless the containers that it lists still exist")
	b.addCause("the file has an old format that names containers by their IDs, and the kubelet must look up their pods to convert it")
	b.noteOtherReaders()
	b.answer.Next = b.stepToCheckContainers()
	b.adviseConversion("" /* gates */)
}

// describeOtherKubelet answers for a file that kubelets refuse because it was written for another release or other
// feature gates. The file need not be intact: it may have no checksum, or a broken copy for older kubelets. The verdict
// must have a finding of severity error.
func (b *builder) describeOtherKubelet() {
	r, fault := b.readers, b.firstFinding(kubelet.SeverityError)
	gates := r.gatesThatHelpAll()
	switch {
	case gates != "":
		b.say(b.intactPrefix() + Kubelets(r.refuse) + " can read " + r.itOrAllOfIt() + " only with " + gates)
	case r.askedAllReleases && !r.anyAccepts() && len(r.lose) == 0:
		b.say(b.intactPrefix() + "no kubelet can read it")
	case len(r.notStarting) > 0:
		b.say(b.intactPrefix() + Kubelets(r.notStarting) + " cannot read it")
	case len(r.lose) > 0:
		b.say(b.intactPrefix() + Kubelets(r.lose) + " would lose " + r.lostPart())
	default:
		b.say(b.intactPrefix() + "some kubelets cannot read it")
	}
	formatIsTheReason := len(r.cannotDecode) > 0 && len(b.Verdict.Written) > 0 // Written has the releases that write the format
	if formatIsTheReason {
		b.addCause("the file has the format " + Format(&b.Verdict))
	} else {
		b.addCause(fault.Message)
	}
	b.noteOtherReaders()
	if b.listsContainerIDs() {
		b.answer.Warnings = append(b.answer.Warnings, b.finding(finding.NeedsContainers).Message)
		b.answer.Next = b.stepToCheckContainers()
	}
	b.adviseConversion(gates)
}

// noteOtherReaders names the kubelets that can read a file which others refuse.
func (b *builder) noteOtherReaders() {
	r := b.readers
	if readAll := r.readAll(); len(readAll) > 0 {
		b.addNote(Kubelets(readAll) + " can read it")
	}
	if len(r.lose) > 0 && len(r.notStarting) > 0 {
		b.addNote(Kubelets(r.lose) + " would read it but lose " + r.lostPart())
	}
}

// adviseConversion adds the step that makes an intact file usable for the kubelets that refuse it, normally ckpt fix.
//
// gates names the feature gates with which they would all accept the file as it is, or is "". The caller has already told
// the user of them. The step offers them only as the alternative to ckpt fix for a release that the user has named.
func (b *builder) adviseConversion(gates string) {
	// This list does not count refusals under other feature gates than the given or default ones, so it can be empty.
	// release is then "" too, and ckpt fix uses the node's own.
	refusing := b.readers.refuse
	release := newestFixable(refusing)
	allAreTooOldForFix := len(refusing) > 0 && release == ""
	refusal := b.Fix.Refusal
	conversionLoses := refusal != nil && (refusal.LossyRelease != "" || refusal.WayOut != nil) // a way out is a feature gate
	switch {
	case conversionLoses && gates != "":
		b.adviseManual("start the kubelet with " + gates)
		b.addNote(refusal.Cause)
	case conversionLoses:
		b.addCause(refusal.Cause)
		for _, step := range assess.ActionsAfterRefusal(refusal) {
			b.advise(step)
		}
	case b.readers.askedAllReleases: // the user named no release, so ckpt fix uses the node's own
		b.adviseFix(toConvert, "" /* release */)
	case allAreTooOldForFix:
		b.adviseManual("use a kubelet that can read the file; without --kubelet, ckpt verify lists them")
	case gates == "":
		b.adviseFix(toConvert, release)
	default:
		b.adviseChoice("start the kubelet with "+gates, b.fixAction(toConvert, release))
	}
}

// listsContainerIDs reports whether the file has the format of kubelet 1.17 and older, which names containers by their
// IDs, and the user has not said with --containers which of them exist.
func (b *builder) listsContainerIDs() bool { return b.finding(finding.NeedsContainers) != nil }

// stepToCheckContainers returns the next step for a file that names containers by their IDs. A newer kubelet can convert
// such a file only if it finds all of those containers.
func (b *builder) stepToCheckContainers() string {
	// The command below does not work for a pipe, and has no --root. In those cases the general hint is used.
	isPlainPath := !pipename.Is(b.Name) && b.RootFlag == ""
	if !isPlainPath {
		return b.finding(finding.NeedsContainers).Hint
	}
	return "to see whether the containers exist, save the output of crictl ps -a -o json on the node as containers.json, " +
		"and run: ckpt verify" + kubeletFlag(b.Release) + " --containers containers.json " + termtext.ShellPath(b.Name)
}

// explainStrict explains a file that is bad only because of --strict. Each warning becomes a cause, and the first hint
// becomes the next step if there is none yet. It does nothing if the answer already has a cause.
func (b *builder) explainStrict() {
	if !b.Strict || b.hasSeverity(kubelet.SeverityError) || len(b.answer.Causes) > 0 {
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

// consequence returns the end of a sentence that says what happens to kubelets that fail to load the file, such as ", so
// no kubelet starts with it". It is empty if every kubelet loads the file, even if some lose assignments.
func (b *builder) consequence() string {
	r := b.readers
	switch {
	case len(r.notStarting) == 0:
		return ""
	case b.Verdict.Kind == kubelet.Device: // for this file, notStarting only means that loading fails; the kubelet starts anyway
		return ", so the kubelet ignores it and forgets its device assignments"
	case r.askedAllReleases && !r.anyAccepts() && len(r.notStarting) == len(r.refuse):
		return ", so no kubelet starts with it"
	}
	return ", so " + Kubelets(r.notStarting) + " will not start with it"
}
