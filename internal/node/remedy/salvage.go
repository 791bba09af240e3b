package remedy

import (
	"bytes"

	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// salvage proposes a valid file with what can still be read of a damaged one, adapted to the node where that is necessary.
// It returns nil if nothing can be read, if the adaptation fails, or if a device file lacks more than the end of its checksum.
// Normally the step counts as a loss for unknown pods, because entries may have been in the unreadable part.
func (p *planner) salvage(file string) *Step {
	old := p.input.Files[file]
	readable, truncated := p.encodeReadablePart(file, old)
	if readable == nil {
		return nil
	}
	// readable is a complete file, encoded anew with its checksum. If it starts with all of old, it only adds what was cut off.
	lacksOnlyEndOfChecksum := truncated && bytes.HasPrefix(readable, old) && endsInChecksum().Match(old)
	if lacksOnlyEndOfChecksum { // nothing is lost
		return completeChecksum(old, readable)
	}
	// One entry makes the kubelet check every pod that requests its resource. With a part of the device file, the kubelet can
	// therefore reject running pods that it would keep with the damaged file.
	if file == startup.DeviceCheckpoint {
		return nil
	}
	if recordsResizes(file) && p.input.Running.Idle() {
		return nil // the pods' specs are a safer source than values that no checksum confirms
	}
	var users *dependents
	if p.input.Content(file) == nil { // a file that decodes may have been edited, which always needs consent
		users = p.dependentsOf(file)
	}
	if users != nil && len(users.pods) == 0 {
		return nil // no pod needs the file, so an empty one is safer than a part that no checksum confirms
	}
	// A truncated CPU state is always adapted: the kubelet may accept what is left, even an empty state, and would then
	// give away the CPUs of the pods that are cut off.
	isTruncatedCPUState := truncated && file == startup.CPUManagerState
	step := proposeReadablePart(p, file, readable, isTruncatedCPUState)
	if step == nil {
		return nil
	}
	step.Does = Salvage
	// For a truncated CPU state, adaptToNode has worked out from the node's other files which pods were cut off. For any
	// other damage, any pod that needs the file may have had its entry in the unreadable part.
	if users != nil {
		step.losers = users.pods
	} else if !isTruncatedCPUState {
		step.lossUnknown = true
	}
	if step.Basis == "" || step.lossUnknown {
		step.Basis = "the file cannot be repaired without a loss"
	}
	return step
}

// completeChecksum returns the step that replaces a file which ends within its checksum by the complete file.
func completeChecksum(cut, complete []byte) *Step {
	const convincingDigits = 5 // an edited file has the same five digits in about 1 of 100,000 cases
	step := &Step{Does: Salvage, Basis: "only the end of the checksum is missing", newBytes: complete, completesChecksum: true}
	if digits := len(cut) - len(bytes.TrimRight(cut, "0123456789")); digits < convincingDigits {
		step.Edit = []string{unconfirmedEntries}
	}
	return step
}

// proposeReadablePart returns a step that writes readable in place of the damaged file. The content is adapted to the node if
// it is faulty, or if alwaysAdapt is set. The result is nil if that adaptation fails.
func proposeReadablePart(p *planner, file string, readable []byte, alwaysAdapt bool) *Step {
	// adaptToNode works on the planner's copy of the file, so the readable part stands in for it during this call.
	damaged := p.input.Files[file]
	p.input.Files[file], p.salvaging = readable, true
	defer func() { p.input.Files[file], p.salvaging = damaged, false }()
	if alwaysAdapt || p.isFaulty(file, readable) {
		return p.adaptToNode(file)
	}
	return &Step{newBytes: readable}
}

// encodeReadablePart returns a valid state file with what can still be read of the damaged bytes, or nil if nothing
// can. truncated reports that the end of the JSON was missing.
func (p *planner) encodeReadablePart(file string, damaged []byte) (blob []byte, truncated bool) {
	// Someone may have pasted the state file together with other text, such as a shell prompt.
	if pasted := paste.Find(damaged); pasted != nil {
		if pasted.Ambiguous() {
			return nil, false // there are several states, and to keep the first would be a guess
		}
		if pasted.Evident() {
			damaged = pasted.Files[0]
		}
	}
	if content := p.input.ContentOf(file, damaged); content != nil {
		return p.encode(content), false
	}
	closed := jsonfault.CloseTruncated(damaged)
	if content := p.input.ContentOf(file, closed); content != nil {
		isComplete := bytes.HasPrefix(damaged, closed) // other data follows the JSON
		return p.encode(content), !isComplete
	}
	return nil, true
}

// endsInChecksum matches a file that is truncated in its last member, the checksum. The pattern leaves out the first
// letter, because some files spell the key "checksum" and others "Checksum".
var endsInChecksum = lazyregexp.New(`hecksum":\d*$`)
