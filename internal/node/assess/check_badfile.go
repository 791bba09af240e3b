package assess

import (
	"bytes"
	"maps"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// badFileCheck is for a file that is damaged, or that this kubelet reads only in part.
type badFileCheck struct{ baseCheck }

// describe returns the headline and cause for a state file that the kubelet refuses or ignores. A kubelet starts in
// spite of a bad device checkpoint, so for that file the headline is the harm to pods, and the fault is its cause.
func (ch badFileCheck) describe(p problem.Problem) Problem {
	fault := ch.describeFault(p)
	if p.Code != finding.DevicesIgnored.Code {
		fault.note.text = ch.noteOnKnownClaims(p)
		return fault
	}
	harm := "may give devices that are in use to other pods"
	switch in := ch.startInput(); {
	case p.Cause == problem.FileDirectory:
		harm = "will reject pods that ask for devices"
	case in.RunsWithoutDevices():
		harm = "cannot read its device file"
	}
	return Problem{headline: harm, cause: fault.headline}
}

// noteOnKnownClaims names the pods that are known to have claims, if the repair of dra_manager_state cannot name all pods
// that it affects. Otherwise it returns "".
func (ch badFileCheck) noteOnKnownClaims(p problem.Problem) string {
	if p.File != startup.DRAManagerState {
		return ""
	}
	in := ch.startInput()
	pods, repair := in.PodsWithClaims(), ch.repairOf(p)
	if len(pods) == 0 || repair == nil || !repair.Unread {
		return ""
	}
	return podsHave(ch.Node, pods, "resource claims") + ", and other pods may have some too"
}

// describeFault says what is wrong with the state file of the problem p: it is a directory, it is damaged, or it is
// intact but this kubelet refuses it or ignores a part of it. cause is "" if there is nothing to add to the headline.
//
// The headline is normally a whole clause, such as "cpu_manager_state is corrupt". For an ignored part it has no subject,
// because the kubelet then starts, and the answer puts it after "the kubelet will start, but". See also [headlineAsRow].
func (ch badFileCheck) describeFault(p problem.Problem) Problem {
	switch {
	case p.Cause == problem.FileDirectory:
		return Problem{headline: p.File + " is a directory"}
	case p.Cause != problem.FileForeign:
		return ch.describeDamage(p)
	case p.Code == finding.FileRefused.Code, p.Code == finding.DevicesIgnored.Code && p.Ignored == "":
		return Problem{headline: whyRefused(ch.Node, p.File)}
	}
	cause := "the file is intact, but it is from another release, and this kubelet forgets the part that it cannot read"
	if ch.lacksPodLevelGate(p) {
		cause = "feature gate " + kubelet.GatePodLevelResourceManagers + " was turned off"
	}
	return Problem{headline: "ignores " + p.Ignored + " in " + p.File, cause: cause}
}

// A condition completes a sentence about one damaged file, or about several.
type condition struct{ one, many string }

// describeDamage is for a state file that looks damaged. The wording is cautious if a field that ckpt does not know may
// explain the wrong checksum.
func (ch badFileCheck) describeDamage(p problem.Problem) Problem {
	if field := ch.unverifiableField(p.File); field != "" {
		return Problem{headline: p.File + " cannot be verified",
			cause: "the checksum does not match, possibly because a newer kubelet wrote the file, which has the unknown field " + strconv.Quote(field)}
	}
	d := Problem{damage: condition{"is " + string(p.Cause), "are " + string(p.Cause)}, cause: ch.damageCause(p)}
	if damage := ch.Node.Verdict(p.File).Damage; damage != nil && damage.Reason == kubelet.DamageNUL && ch.restoreStep(p.File) == nil {
		d.damage, d.cause = condition{"contains NUL bytes", "contain NUL bytes"}, "a power cut can leave the blocks of a file unwritten"
		if len(bytes.Trim(ch.Node.Files[p.File], "\x00")) == 0 {
			d.damage = condition{"contains only zeros", "contain only zeros"}
		} else if charset.Detect(ch.Node.Files[p.File]).IsUTF16() {
			d.cause = "the file was saved as UTF-16; convert it to UTF-8"
		}
	}
	d.headline = p.File + " " + d.damage.one
	return d
}

// mergeDamagedFiles gives files that are damaged in the same way one headline. Their rows are then equal, and an answer
// prints equal rows once.
func mergeDamagedFiles(all []Problem) (merged []Problem) {
	for _, p := range all {
		isAlike := func(other Problem) bool {
			return p.damage != condition{} && other.damage == p.damage && other.cause == p.cause && other.Stops == p.Stops
		}
		if alike := filter(all, isAlike); len(alike) > 1 {
			p.headline = words.And(collections.MapSlice(alike, func(p Problem) string { return p.File })...) + " " + p.damage.many
		}
		merged = append(merged, p)
	}
	return merged
}

// candidates returns the possible solutions for a state file that the kubelet refuses or ignores. They are normally the
// standard candidates. If the file's entries need the pod-level feature gate, turning that on comes first. A directory
// in the file's place can only be moved away.
func (ch badFileCheck) candidates(p problem.Problem) []candidate {
	switch {
	case p.Cause == problem.FileDirectory:
		return []candidate{changing(ch.moveDirectoryAction(p.File), ch.command.startAction())}
	case ch.lacksPodLevelGate(p):
		return append([]candidate{changing(ch.edit.enableGates(kubelet.GatePodLevelResourceManagers)...)}, ch.standardCandidates(p)...)
	case p.File == startup.DeviceCheckpoint && ch.specsMayShowNoDevices() && !ch.fixesWithoutLoss(p):
		fix := candidate{actions: []Action{ch.fixAction(p).withPodList()}, untested: true}
		return []candidate{fix.noting("ckpt fix replaces " + p.File + " if the list shows that no pod requests a device. " +
			"Otherwise it advises other steps")}
	}
	return ch.standardCandidates(p)
}

// specsMayShowNoDevices reports whether ckpt fix lacks only a list of pods to replace the device file. With a device plugin, the
// kubelet writes a new file by itself.
func (ch badFileCheck) specsMayShowNoDevices() bool {
	in := ch.startInput()
	requesting, unknown := in.PodsRequestingDevices()
	showsDevices := in.PluginSockets == startup.SocketsFound || len(requesting) > 0 || in.DeviceFileNamesAPod()
	return !showsDevices && len(unknown) > 0 && ch.evidence().mayGetSpecs() && !ch.mayLackAPIServer()
}

// moveDirectoryAction returns the action that moves away a directory which stands in the place of the state file with
// this name.
func (ch badFileCheck) moveDirectoryAction(file string) Action {
	at := ch.command.statePath(file)
	return Action{Kind: Manual, File: file, Text: "stop the kubelet and move the directory away", Run: "sudo mv " + at + " " + at + ".old",
		includesStop: true,
		effect: func(n *node.Snapshot) {
			// afterActions gives an effect its own copy of n.Files, but the other maps are shared with the original snapshot.
			n.Directories = maps.Clone(n.Directories)
			delete(n.Directories, file)
			delete(n.Files, file)
			n.Cache = new(startup.Cache) // the old cache holds starts that failed on the directory
		}}
}

// lacksPodLevelGate reports whether the problem p is that the kubelet ignores the pod-level entries in a state file,
// because the feature gate PodLevelResourceManagers was turned off.
func (ch badFileCheck) lacksPodLevelGate(p problem.Problem) bool {
	// A foreign file is intact, but from another release. If the kubelet does not refuse it, it reads only a part of it.
	ignoresPart := p.Cause == problem.FileForeign && p.Code != finding.FileRefused.Code
	return ignoresPart && hasPodEntries(ch.Node, p.File) && ch.gateTurnedOff(kubelet.GatePodLevelResourceManagers)
}

// hasPodEntries reports whether a file assigns anything to pods as a whole.
func hasPodEntries(n *node.Snapshot, file string) bool {
	switch st := n.Content(file).(type) {
	case *kubelet.CPUState:
		return len(st.PodEntries) > 0
	case *kubelet.MemoryState:
		return len(st.PodEntries) > 0
	}
	return false
}

// whyRefused returns the headline for a refused file that is not plainly corrupt: it is of another kind, its
// legacy part is damaged, or another release wrote it.
func whyRefused(n *node.Snapshot, file string) string {
	blob := n.Files[file]
	kind := kubelet.Judge(blob, kubelet.Options{}).Kind // by the content alone
	if kindNames[kind] != "" && kind != kubelet.KindOfName(file) {
		return file + " contains " + kindNames[kind]
	}
	findings := kubelet.Judge(blob, kubelet.Options{FileName: file}).Findings
	if slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Code == finding.LegacyMismatch.Code }) {
		return file + " stores its state in two formats, and the older one, which this kubelet reads, is damaged"
	}
	return file + " is from another release"
}

// damageCause explains how a state file was damaged: it was pasted, it is of the wrong kind, or it has the damage that
// ckpt fix would undo.
func (ch badFileCheck) damageCause(p problem.Problem) string {
	for _, f := range kubelet.Judge(ch.Node.Files[p.File], kubelet.Options{FileName: p.File}).Findings {
		if f.Code == finding.Pasted.Code || f.Code == finding.WrongKind.Code {
			return f.Message
		}
	}
	step := ch.restoreStep(p.File)
	if step == nil {
		return ch.unexplainedDamage(p)
	}
	// step.Undone is the diagnosis of the damage that the step undoes.
	if step.Undone.Kind == kubelet.KindTrailing {
		return "the file has extra data at its end, possibly left from an older version after a power loss"
	}
	file := edits.File{Kind: kubelet.KindOfName(p.File), PodName: ch.Node.PodName}
	return edits.Place(*step.Undone) + file.Cause(*step.Undone)
}

// unexplainedDamage describes a file for which no restoration is known. It returns "" if the problem's headline says it all.
func (ch badFileCheck) unexplainedDamage(p problem.Problem) string {
	v := ch.Node.Verdict(p.File)
	switch {
	case format.LacksChecksum(v.Checksums):
		return "the checksum is 0 or missing, so the file was probably edited"
	case p.Cause != problem.FileCorrupt:
		return ""
	case startup.HasUnknownLayout(v):
		return "the checksum matches, but the content cannot be decoded; a newer kubelet may have written the file"
	case v.Damage != nil:
		return "the file cannot be decoded"
	case ch.fixPlan() == nil: // there was no search
		return "the checksum does not match"
	case ch.Node.SearchWasCutShort(p.File):
		return "the checksum does not match, and the search for the change was cut short"
	}
	return "the checksum does not match, and ckpt could not find out what was changed"
}

// unverifiableField returns the name of a field in the file that ckpt does not know, and that may be why its checksum
// does not match. It returns "" if there is none, or if ckpt fix has found damage that explains the mismatch.
func (ch badFileCheck) unverifiableField(file string) string {
	f := findFirst(ch.Node.Findings(file), func(f kubelet.Finding) bool { return f.Code == finding.Unverifiable.Code })
	if f != nil && ch.restoreStep(file) == nil {
		return f.Path
	}
	return ""
}

// restoreStep returns the step in which ckpt fix undoes the damage to a file; nil if it has found none.
func (ch badFileCheck) restoreStep(file string) *remedy.Step {
	if ch.fixPlan() == nil || ch.Plan.Change(file) == nil {
		return nil
	}
	return findFirst(ch.Plan.Change(file).Steps, func(step remedy.Step) bool { return step.Does == remedy.Restore })
}
