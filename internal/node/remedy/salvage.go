package remedy

import (
	"bytes"
	"regexp"

	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
)

// salvage proposes a valid file with what can still be read of a damaged one, or returns nil if nothing can. Pods count
// as losing something, with two exceptions: only the end of the checksum is missing, or a truncated CPU state lacks no
// pod according to the node's other files.
func (p *planner) salvage(file string) *Step {
	old := p.input.Files[file]
	blob, truncated := p.encodeReadablePart(file, old)
	if blob == nil {
		return nil
	}
	if truncated && bytes.HasPrefix(blob, old) && endsInChecksum.Match(old) {
		return &Step{Does: Salvage, Basis: "only the end of the checksum is missing", blob: blob}
	}
	// adaptToNode works on the planner's copy of the file, so the readable part stands in for it until salvage returns.
	// The flag is set for any damage, since entries may be missing from that part.
	p.input.Files[file], p.truncated = blob, true
	defer func() { p.input.Files[file], p.truncated = old, false }()
	s := &Step{blob: blob}
	// A truncated CPU state is always adapted: the kubelet may accept what is left, even an empty
	// state, and would then give away the CPUs of the pods that are cut off.
	truncatedCPUState := truncated && file == startup.CPUManagerState
	if truncatedCPUState || p.isFaulty(file, blob) {
		s = p.adaptToNode(file)
		if s == nil {
			return nil
		}
	}
	s.Does = Salvage
	s.lossUnknown = s.lossUnknown || !truncatedCPUState
	if s.Basis == "" || s.lossUnknown {
		s.Basis = "the file cannot be repaired without a loss"
	}
	return s
}

// encodeReadablePart returns a valid state file with what can still be read of the bytes old, or nil if nothing can.
// From pasted text it takes the state file within, unless there are several different ones. truncated reports that old
// did not decode until its open brackets were closed.
func (p *planner) encodeReadablePart(file string, old []byte) (blob []byte, truncated bool) {
	if t := paste.Find(old); t != nil && t.Ambiguous() {
		return nil, false // keeping the first state would be a guess
	} else if t != nil && t.Evident() {
		old = t.Files[0]
	}
	content := p.input.ContentOf(file, old)
	truncated = content == nil
	if truncated {
		content = p.input.ContentOf(file, jsonfault.CloseTruncated(old))
	}
	if content == nil {
		return nil, truncated
	}
	return p.encode(content), truncated
}

// endsInChecksum matches a file that is truncated in its last member, the checksum. The pattern leaves out the first
// letter, because some files spell the key "checksum" and others "Checksum".
var endsInChecksum = regexp.MustCompile(`hecksum":\d*$`)
