package fastsum

import (
	"fmt"
	"reflect"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// compileMember fills m with the part that f, a top-level member of the file, plays in each checksum. emptyDoc is the struct before
// a file is decoded into it, so it has the value that an omitted member keeps. It returns an error if the scanner cannot handle f.
func (c *compiler) compileMember(m *member, f jsonfields.Field, emptyDoc reflect.Value) error {
	owner := emptyDoc.FieldByIndex(f.Index[:len(f.Index)-1]).Type() // the struct that declares f, which may be embedded
	hasRole := false
	for i, sum := range c.doc.Sums {
		coversStruct := sum.Algorithm == Dump
		switch {
		case !coversStruct && sum.Member == f.Name && f.Type.Kind() == reflect.String: // the checksum covers the string f
			hasRole = true
			m.coveredBySum, m.crc = i, sum.Algorithm == CRC
			c.compileInner(m)
		case coversStruct && sum.Of == f.Type: // the checksum covers the struct f
			hasRole = true
			c.beginSum(m, i, sum)
			m.endsSum = i
			m.node = c.value(f.Type, "")
		case coversStruct && sum.Of == owner: // the checksum covers f together with the other fields of its struct
			hasRole = true
			if err := c.compileCoveredField(m, f, emptyDoc, i); err != nil {
				return err
			}
		}
		if sum.Field == f.Name { // f stores the checksum
			if !reflect.Zero(f.Type).CanUint() {
				return fmt.Errorf("fastsum: the sum %q is a %v", f.Name, f.Type)
			}
			hasRole = true
			m.storesSum, m.bits = i, f.Type.Bits()
		}
	}
	if !hasRole { // the scanner must still check that the member is spelled as a kubelet writes it
		m.node = c.value(f.Type, "")
	}
	// The scanner cannot verify a file that omits a stored checksum, or the string that a checksum covers.
	isChecksumOrItsString := m.storesSum != noSum || m.coveredBySum != noSum
	if m.optional && isChecksumOrItsString {
		return fmt.Errorf("fastsum: the member %q must not be tagged omitempty", f.Name)
	}
	return nil
}

// compileCoveredField fills m with what the top-level member f adds to the checksum c.doc.Sums[sumIndex]. That checksum
// covers the whole struct that declares f, printed as {First:(type)value Second:(type)value}. The checksum therefore
// begins at the struct's first field, and ends at its last. emptyDoc has the value that f keeps if the file omits it.
// compileCoveredField returns an error if it cannot tell how the struct is printed.
func (c *compiler) compileCoveredField(m *member, f jsonfields.Field, emptyDoc reflect.Value, sumIndex int) error {
	sum := c.doc.Sums[sumIndex]
	owner, position := sum.Of, f.Index[len(f.Index)-1]
	if _, ok := dumpFields(owner); !ok {
		return fmt.Errorf("fastsum: the fields of %v do not match its JSON members one to one", owner)
	}
	lead := " " // the text that is printed before the field's type and value
	if position == 0 {
		lead = "{"
		c.beginSum(m, sumIndex, sum)
	}
	lead += owner.Field(position).Name + ":"
	if position == owner.NumField()-1 {
		m.endsSum, m.closesStruct = sumIndex, true
	}
	if f.Name == sum.Field { // the checksum itself is printed as 0
		m.dumpedAsZero = c.fragment(lead + "(" + c.doc.Names.TypeString(f.Type) + ")0")
		return nil
	}
	m.node = c.fieldValue(f.Type, lead)
	if f.OmitEmpty {
		zero, ok := c.zeroDump(emptyDoc.FieldByIndex(f.Index))
		if !ok {
			return fmt.Errorf("fastsum: cannot tell how %q is printed if the file omits it", f.Name)
		}
		m.absent = c.fragment(lead + zero)
	}
	return nil
}

// beginSum records that the hashed text of sum, the i-th checksum, begins at the member m. That text starts with a Go
// type name in parentheses. Kubelets use one or two names, so m.seed gets the hash of each.
func (c *compiler) beginSum(m *member, i int, sum Sum) {
	firstName, lastName := sum.Heads[0], sum.Heads[len(sum.Heads)-1] // the same name, if there is only one
	m.beginsSum = i
	m.seed = sums{fnvText(basis, "("+firstName+")"), fnvText(basis, "("+lastName+")")}
}

// compileInner prepares the member m, a string that contains JSON with escaped quotes. It compiles each Go type that this JSON
// may have. The hashed text of a string starts with "(string)", so the hash of that prefix becomes m's start value.
func (c *compiler) compileInner(m *member) {
	in := *c
	in.hashesJSON, in.escaped = true, true
	for _, t := range c.doc.Inner {
		m.innerTypes = append(m.innerTypes, in.value(t, ""))
	}
	seed := fnvText(basis, "(string)")
	m.seed = sums{seed, seed}
}
