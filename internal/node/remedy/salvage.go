package remedy

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// salvage keeps what can still be read of a file that cannot be restored. Of a truncated
// one that is true, and the node's other files may tell who else had CPUs. What a
// checksum speaks against may be false.
func (p *planner) salvage(file string) *Step {
	old := p.q.Files[file]
	blob, torn := p.readable(file)
	if blob == nil {
		return nil
	}
	if torn && bytes.HasPrefix(blob, old) && sumOnly.Match(old) {
		return &Step{Does: Salvage, Basis: "only the end of the checksum is missing", blob: blob}
	}
	p.q.Files[file], p.torn = blob, true
	defer func() { p.q.Files[file], p.torn = old, false }()
	s := &Step{blob: blob}
	// An empty list of CPUs is good as well, and gives away all that pods had.
	if torn && file == startup.CPUManagerState || len(p.faults(file, blob)) > 0 {
		if s = p.adapt(file); s == nil {
			return nil
		}
	}
	s.unread = s.unread || !torn || file != startup.CPUManagerState
	if s.Does = Salvage; s.Basis == "" || s.unread {
		s.Basis = "the file cannot be repaired without a loss"
	}
	return s
}

// readable is a good file that says what can still be read of this one; nil: nothing can.
// Torn: the end is missing.
func (p *planner) readable(file string) (blob []byte, torn bool) {
	old := p.q.Files[file]
	if t := paste.Find(old); t != nil && t.Ambiguous() {
		return nil, false // keeping the first state would be a guess
	} else if t != nil && t.Evident() {
		old = t.Files[0]
	}
	said := p.content(file, old)
	if torn = said == nil; torn {
		said = p.content(file, whole(old))
	}
	if said == nil {
		return nil, torn
	}
	blob, err := kubelet.Encode(said, p.q.Releases[0], p.gates())
	if err != nil {
		return nil, torn
	}
	return blob, torn
}

// sumOnly matches a file that breaks off in its last member.
var sumOnly = regexp.MustCompile(`hecksum":\d*$`)

// whole returns the JSON that a text begins with, without the value that breaks off.
func whole(text []byte) []byte {
	var open, then []byte // what has to be closed now, and at the cut
	cut, quoted, escaped := 0, false, false
	for i, c := range text {
		switch {
		case c < ' ': // blocks that were never written
			return closed(text[:cut], then)
		case escaped:
			escaped = false
		case quoted:
			escaped, quoted = c == '\\', c != '"'
		case c == '"':
			quoted = true
		case c == ',':
			cut, then = i, slices.Clone(open)
		case c == '{', c == '[':
			open = append(open, c+2) // the closing bracket
			cut, then = i+1, slices.Clone(open)
		case c == '}', c == ']':
			if len(open) == 0 || open[len(open)-1] != c {
				return nil
			}
			open = open[:len(open)-1]
			cut, then = i+1, slices.Clone(open)
		}
	}
	return closed(text[:cut], then)
}

func closed(text, open []byte) []byte {
	slices.Reverse(open)
	return slices.Concat(text, open)
}
