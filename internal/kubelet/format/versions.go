package format

import (
	"fmt"
	"reflect"

	"github.com/kubeckpt/ckpt/checksum"
)

// Layout describes the structure of one version, and the checksums of a file that is read as that version.
type Layout struct {
	Type reflect.Type // the struct that the file is decoded into
	Tag  string       // see About.Tag
	// Data is the member that embeds JSON in a string, or empty if there is none. Within lists the Go types of
	// that JSON, the newest first.
	Data   string
	Within []reflect.Type
	Fields []string  // the JSON names of the checksums, the deciding one first
	Sums   []Covered // one for each of Fields; nil unless File.Layouts lists the version as likely
}

// Layouts returns the file as each version of its kind. likely has the identified version and those that fit
// equally well. others has the rest.
func (f *File[S]) Layouts() (likely, others []Layout) {
	var identified *reading[S]
	if f.damage() == nil {
		identified = f.identify().identified
	}
	if identified != nil {
		likely = append(likely, identified.version.layout(f.Covered(identified.version)))
	}
	for _, v := range f.kind.Versions() {
		switch {
		case identified != nil && f.asVersion(v) == identified: // already listed above
		case identified != nil && f.fitsAsWell(v, identified):
			likely = append(likely, v.layout(f.Covered(v)))
		default:
			others = append(others, v.layout(nil))
		}
	}
	return likely, others
}

// fitsAsWell reports whether the file may equally be of version v as of the identified version. That is so if a kubelet
// writes v, and the file decodes as v with equally many unknown fields.
func (f *File[S]) fitsAsWell(v *Version[S], identified *reading[S]) bool {
	r := f.asVersion(v)
	if identified.version.selfIdentifying || v.selfIdentifying {
		return false // a file of such a version cannot be mistaken for another
	}
	return r.err == nil && f.hasWriter(v) && f.countUnknown(r) == f.countUnknown(identified)
}

// layout describes the structure of v: its Go types, the members that store checksums, and the member with embedded
// JSON, if any. sums are the checksums of a file that was read as v, or nil.
func (v *Version[S]) layout(sums []Covered) Layout {
	l := Layout{Tag: v.Tag, Sums: sums}
	l.Type, l.Within = v.Types()
	for _, s := range v.Sums {
		l.Fields = append(l.Fields, s.Field)
	}
	if len(l.Within) > 0 {
		l.Data = v.Sums[decidingSum].Member
	}
	return l
}

// AllGood reports whether all checksums of the file match.
func (f *File[S]) AllGood() bool {
	if !f.Good() {
		return false
	}
	identified := f.identify().identified
	if len(identified.version.Sums) < 2 { // only a file that contains the state twice has a second checksum
		return true
	}
	legacy := identified.sumOfLegacy()
	return legacy.stored == legacy.computed
}

// Types returns the Go type of the document, and the types of its embedded JSON, the newest first.
func (v *Version[S]) Types() (document reflect.Type, within []reflect.Type) {
	for _, variant := range append([]*Version[S]{v}, v.olderVariants...) {
		if in, ok := variant.New().(InString[S]); ok {
			_, into := in.Inner()
			within = append(within, reflect.TypeOf(into).Elem())
		}
	}
	return v.typ, within
}

// Covered is a checksum of a file, and what it covers.
type Covered struct {
	Stored, Computed uint64         // Stored is 0 if the file lacks the checksum
	CRC              bool           // see Sum.CRC
	Covers           any            // the Go value whose dump is hashed, or the string with the embedded JSON
	Names            checksum.Names // the names that the Go types have in that dump
	Member           string         // the JSON name of the member that is covered, or empty for the whole document
}

// Covered returns the checksums of the file as version v, with the values that they cover. It returns nil if the
// file does not decode as v, unless v embeds JSON in a string. For such a version, it uses whatever could be decoded.
func (f *File[S]) Covered(v *Version[S]) (all []Covered) {
	r := f.asVersion(v)
	r.decode()
	// A checksum over a string can be computed even if the JSON in that string does not decode.
	if _, hasEmbeddedJSON := r.document.(InString[S]); r.err != nil && !hasEmbeddedJSON {
		return nil
	}
	for i := range v.Sums {
		sum, coveredValue := &v.Sums[i], v.Covers(i, r.document)
		typeName := sum.AllNames()[0] // the first Go type name is the one used for writing
		computed, _ := v.computeSum(i, r.document, typeName)
		c := Covered{
			Stored: v.storedChecksum(i, r.document), Computed: computed, CRC: sum.CRC,
			Covers: coveredValue, Names: v.dumpNames(coveredValue, typeName), Member: sum.Member,
		}
		// A file without a checksum keeps the default from v.New(). That default is normally 0. For v3 of the DRA file, it is
		// the checksum of an empty state, as in the kubelet. So a stored value that equals the default counts as missing.
		if isDefault := i == decidingSum && c.Stored == v.storedChecksum(i, v.New()); isDefault {
			c.Stored = 0 // 0 stands for a missing checksum
		}
		all = append(all, c)
	}
	return all
}

// As returns the content of the file, read as version v.
func (f *File[S]) As(v *Version[S]) (*S, error) {
	r := f.asVersion(v)
	if r.err != nil {
		return nil, r.err
	}
	return r.decodedContent()
}

// Texts returns the texts that the checksums cover when the file is read as v. If v is nil, it uses the identified version.
// The first result is the version that was used.
func (f *File[S]) Texts(v *Version[S]) (*Version[S], []Text, error) {
	if v == nil {
		r := f.identify().identified
		if r == nil {
			return nil, nil, fmt.Errorf("no %s format fits the file", f.kind.Name())
		}
		v = r.version
	}
	r := f.asVersion(v)
	r.decode()
	if r.err != nil {
		return v, nil, fmt.Errorf("cannot be decoded as %s/%s: %s", f.kind.Name(), v.Name, kubeletErrorText(r.err, r.typeNames()))
	}
	var all []Text
	for i := range v.Sums {
		for _, name := range v.Sums[i].AllNames() {
			text, err := v.hashedText(i, r.document, name)
			if err != nil {
				return v, nil, err
			}
			all = append(all, text)
		}
	}
	return v, all, nil
}
