package fastsum

import (
	"fmt"
	"reflect"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// member fills m with the role that f, a member of the outermost object, has in each checksum. It can be a string that
// a checksum covers, a struct that is dumped, one field of a dumped struct, or the stored number itself. doc is the
// empty document, which shows what an absent member leaves.
func (c *compiler) member(m *member, f jsonfields.Field, doc reflect.Value) error {
	last := len(f.Index) - 1
	owner, position := doc.FieldByIndex(f.Index[:last]).Type(), f.Index[last] // the struct that declares f, and where
	used := false
	for i, s := range c.doc.Sums {
		switch {
		case s.Algorithm != Dump:
			if s.Member == f.Name && f.Type.Kind() == reflect.String {
				used = true
				m.text, m.crc = i, s.Algorithm == CRC
				c.inner(m)
			}
		case s.Of == f.Type: // the checksum covers this member alone
			used = true
			c.beginSum(m, i, s)
			m.ends = i
			m.node = c.value(f.Type, "")
		case s.Of == owner: // the checksum covers the struct that f is a field of
			if _, ok := dumpFields(owner); !ok {
				return fmt.Errorf("fastsum: %v has fields that are no members", owner)
			}
			used = true
			lead := " "
			if position == 0 {
				lead = "{"
				c.beginSum(m, i, s)
			}
			lead += owner.Field(position).Name + ":"
			if position == owner.NumField()-1 {
				m.ends, m.closes = i, true
			}
			if f.Name == s.Field { // the checksum itself is dumped as 0
				m.zero = c.fragment(lead + "(" + c.doc.Names.TypeString(f.Type) + ")0")
				break
			}
			m.node = c.fieldValue(f.Type, lead)
			if f.OmitEmpty {
				zero, ok := c.zeroDump(doc.FieldByIndex(f.Index))
				if !ok {
					return fmt.Errorf("fastsum: what an absent %q leaves is not known", f.Name)
				}
				m.absent = c.fragment(lead + zero)
			}
		}
		if s.Field == f.Name {
			used = true
			m.stored = i
			if !reflect.Zero(f.Type).CanUint() {
				return fmt.Errorf("fastsum: the sum %q is a %v", f.Name, f.Type)
			}
			m.bits = f.Type.Bits()
		}
	}
	if !used { // it is in no sum, and still has to be spelled as written
		m.node = c.value(f.Type, "")
	}
	if m.optional && m.node == nil {
		return fmt.Errorf("fastsum: nothing is known of the member %q", f.Name)
	}
	return nil
}

// beginSum records that the dump for s, the i-th checksum, begins at m. The seed is the sum of the type name with
// which the dump starts, for the first and the last of s.Heads.
func (c *compiler) beginSum(m *member, i int, s Sum) {
	m.begins = i
	m.seed = sums{fnvText(basis, "("+s.Heads[0]+")"), fnvText(basis, "("+s.Heads[len(s.Heads)-1]+")")}
}

// inner prepares the member m, a string that contains JSON with escaped quotes. It compiles each Go type that this JSON
// may have. The hashed text of a string starts with "(string)", so the hash of that prefix becomes m's start value.
func (c *compiler) inner(m *member) {
	in := *c
	in.text, in.escaped = true, true
	for _, t := range c.doc.Inner {
		m.inner = append(m.inner, in.value(t, ""))
	}
	seed := fnvText(basis, "(string)")
	m.seed = sums{seed, seed}
}
