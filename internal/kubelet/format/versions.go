package format

import (
	"fmt"
	"reflect"

	"github.com/kubeckpt/ckpt/checksum"
)

// Candidates returns the versions that a file may have been written as: the one
// that it is taken for, and those that know as much of it; and all others.
func (f *File[S]) Candidates() (likely, others []*Version[S]) {
	var is *reading[S]
	if f.damage() == nil {
		is = f.identify().is
	}
	if is != nil {
		likely = append(likely, is.version)
	}
	for _, v := range f.kind.Versions() {
		if is == nil {
			others = append(others, v)
		} else if r := f.asVersion(v); r == is {
		} else if r.err == nil && f.hasWriter(v) && !is.version.tells && !v.tells && f.countUnknown(r) == f.countUnknown(is) {
			likely = append(likely, v)
		} else {
			others = append(others, v)
		}
	}
	return likely, others
}

// AllGood reports whether all checksums of the file match.
func (f *File[S]) AllGood() bool {
	if !f.Good() {
		return false
	}
	is := f.identify().is
	if len(is.version.Sums) < 2 {
		return true
	}
	old := is.sumOfLegacy()
	return old.stored == old.computed
}

// Legacy returns the older version that a file of v is in as well, or nil.
func (v *Version[S]) Legacy() *Version[S] { return v.legacy }

// Types returns the types of the document, and of those within a string of it: the
// newest first.
func (v *Version[S]) Types() (document reflect.Type, within []reflect.Type) {
	for _, like := range append([]*Version[S]{v}, v.older...) {
		if in, ok := like.New().(InString[S]); ok {
			_, into := in.Inner()
			within = append(within, reflect.TypeOf(into).Elem())
		}
	}
	return v.typ, within
}

// Covered is a checksum of a file, and what it covers.
type Covered struct {
	Stored, Computed uint64
	Covers           any            // a value that is dumped, or a text
	Names            checksum.Names // of Go types, as kubelets print them
}

// Covered returns what the checksums of the file as v cover, if it decodes so.
func (f *File[S]) Covered(v *Version[S]) (all []Covered) {
	r := f.asVersion(v)
	r.decode()
	if _, ok := r.document.(InString[S]); r.err != nil && !ok {
		return nil
	}
	for i := range v.Sums {
		s := &v.Sums[i]
		c := Covered{Stored: v.field(r.document, s.Field).Uint(), Covers: v.Covers(i, r.document)}
		name := s.AllNames()[0]
		text, _ := v.hashedText(i, r.document, name)
		if i == 0 && c.Stored == v.storedChecksum(v.New()) {
			c.Stored = 0 // the file has none
		}
		c.Computed, c.Names = s.hash(text), v.dumpNames(c.Covers, name)
		all = append(all, c)
	}
	return all
}

// As returns what the file says as v.
func (f *File[S]) As(v *Version[S]) (*S, error) {
	r := f.asVersion(v)
	if r.err != nil {
		return nil, r.err
	}
	return r.decodedContent()
}

// A Text is what a checksum covers, under the name of a type.
type Text struct {
	Field, TypeName, Text string
	Sum, Stored           uint64
}

// Texts returns what is hashed of the file as v; if that is nil, as what it is.
func (f *File[S]) Texts(v *Version[S]) (*Version[S], []Text, error) {
	if v == nil {
		r := f.identify().is
		if r == nil {
			return nil, nil, fmt.Errorf("no %s format fits the file", f.kind.Name())
		}
		v = r.version
	}
	r := f.asVersion(v)
	r.decode()
	if r.err != nil {
		return v, nil, fmt.Errorf("does not decode as %s/%s: %s", f.kind.Name(), v.Name, kubeletErrorText(r.err, r.typeNames()))
	}
	var all []Text
	for i := range v.Sums {
		s := &v.Sums[i]
		for _, name := range s.AllNames() {
			text, err := v.hashedText(i, r.document, name)
			if err != nil {
				return v, nil, err
			}
			all = append(all, Text{s.Field, name, text, s.hash(text), v.field(r.document, s.Field).Uint()})
		}
	}
	return v, all, nil
}
