package yamldoc

import (
	"fmt"
	"strings"
)

// Path says where a value is in a document. Nil is the document itself.
type Path struct {
	parent *Path
	key    string
	index  int // -1 for a key
}

// Key returns the path of a member of the mapping at p.
func (p *Path) Key(key string) *Path { return &Path{parent: p, key: key, index: -1} }

// Index returns the path of an element of the sequence at p.
func (p *Path) Index(i int) *Path { return &Path{parent: p, index: i} }

// String spells the path as Kubernetes does: spec.containers[0].name. Very long keys are shortened.
func (p *Path) String() string {
	switch {
	case p == nil:
		return ""
	case p.index >= 0:
		return fmt.Sprintf("%s[%d]", p.parent, p.index)
	}
	return strings.TrimPrefix(fmt.Sprintf("%s.%.320s", p.parent, p.key), ".")
}
