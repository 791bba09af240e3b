package format

import (
	"encoding/json"
	"reflect"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// reading is the file as one version reads it.
type reading[S any] struct {
	file    *File[S]
	version *Version[S]
	stored  uint64            // the checksum that decides
	sums    map[string]uint64 // the computed checksum, by Go type name
	legacy  *legacySum        // the checksum of the legacy half; nil until it is needed
	spelled bool              // the file, or its legacy half, is exact for this version

	document Document[S] // nil until somebody needs it; half-filled if err is set
	err      error
	// blank is set if the file has no checksum, so that the kubelet keeps the default checksum of an empty
	// document.
	blank bool

	content   *S
	canonical *S // content as a kubelet writes it
	badInner  error
}

// legacySum is the checksum of the older half of a file.
type legacySum struct {
	stored, computed uint64
	at, end          int // where it stands in an exact file
}

// decode decodes the file as r's version into r.document, unless that has been done. It sets r.err, and sets r.blank if
// the file has no checksum of its own. It uses encoding/json only if no faster way applies. The faster ways need a file
// that is byte for byte what a kubelet writes in some version, which f.exact then holds.
func (r *reading[S]) decode() {
	if r.document != nil {
		return
	}
	f, v := r.file, r.version
	r.document = v.New()
	switch {
	case f.exact == r:
		r.err = fastsum.Decode(string(f.blob), r.document)
	case f.exact != nil && r.copyFromExact(f.exact): // the call has filled the document
	case r.spelled:
		r.err = fastsum.Decode(string(f.older), r.document)
	default:
		r.err = oldjson.Unmarshal(f.blob, r.document)
	}
	if r.err == nil && v.Prefilled && f.exact == nil {
		// New has stored a checksum. Decode into a document without it, to see whether the file has its own.
		bare := reflect.New(v.typ).Interface().(Document[S])
		r.blank = oldjson.Unmarshal(f.blob, bare) == nil && v.storedChecksum(bare) == 0
	}
	r.err = withWords(v.outerWords, r.err)
	if halves, ok := r.document.(Halves[S]); ok && r.err == nil {
		r.err = withWords(v.innerWords, r.decodeInner(halves))
	}
}

// decodeInner decodes the data half of a file with two halves. If the data half starts with the same text as the
// legacy half, it copies those members and decodes only the rest.
func (r *reading[S]) decodeInner(doc Halves[S]) error {
	text, into := doc.Inner()
	if r.file.exact != r {
		return oldjson.Unmarshal([]byte(*text), into)
	}
	rest, ok := strings.CutPrefix(*text, r.file.repeated)
	if !ok {
		return fastsum.Decode(*text, into)
	}
	copyMembers(reflect.ValueOf(into).Elem(), reflect.ValueOf(doc.Legacy()).Elem(), nil)
	return fastsum.Decode("{"+strings.TrimPrefix(rest, ","), into)
}

// copyFromExact fills r.document by copying from exact, a reading of the same file as the version in which a kubelet
// wrote it. That avoids decoding the file again. It returns true if the caller need not decode the file.
//
// A member that has another Go type in r's version cannot be copied. A small sample of it is decoded instead, and the
// error is stored in r.err. If the sample gives no error, copyFromExact returns false.
func (r *reading[S]) copyFromExact(exact *reading[S]) bool {
	exact.decode()
	known := true
	copyMembers(reflect.ValueOf(r.document).Elem(), reflect.ValueOf(exact.document).Elem(), func(name string, said reflect.Value) {
		// All entries have one type, and an error names no entry.
		text, err := json.Marshal(map[string]any{name: firstEntriesOnly(said).Interface()})
		if err == nil && r.err == nil {
			r.err = oldjson.Unmarshal(text, r.version.New())
		}
		known = r.err != nil
	})
	if !known {
		r.document = r.version.New()
	}
	return known
}

// decodedContent returns the file's content as r's version. If decoding the file failed halfway, it returns the part
// that was decoded, and r.err says why. The error that it returns is only about embedded JSON.
func (r *reading[S]) decodedContent() (*S, error) {
	if r.content != nil || r.badInner != nil {
		return r.content, r.badInner
	}
	r.decode()
	if in, ok := r.document.(InString[S]); ok && r.version.legacy == nil {
		r.badInner = withWords(r.version.innerWords, r.decodeWithin(in))
		if r.badInner != nil {
			return nil, r.badInner
		}
	}
	r.content = r.document.Content()
	return r.content, nil
}

// decodeWithin decodes the string that has the content. If another version has already decoded the same string into
// members of the same types, it copies those instead.
func (r *reading[S]) decodeWithin(doc InString[S]) error {
	text, into := doc.Inner()
	if r.file.exact == r {
		return fastsum.Decode(*text, into)
	}
	if decoded := r.exactWithin(); decoded != nil {
		sameTypes := true
		copyMembers(reflect.ValueOf(into).Elem(), reflect.ValueOf(decoded).Elem(), func(string, reflect.Value) { sameTypes = false })
		if sameTypes {
			return nil
		}
	}
	return oldjson.Unmarshal([]byte(*text), into)
}

// exactWithin lets r reuse embedded JSON that is already decoded. r.file.exact is the reading of the version, if any,
// in which the file is byte for byte what a kubelet writes. If it has the same embedded JSON as r, exactWithin returns
// the decoded value. Otherwise, and for files that contain the state twice, it returns nil.
func (r *reading[S]) exactWithin() any {
	doc, ok := r.document.(InString[S])
	exact := r.file.exact
	if !ok || exact == nil || r.version.legacy != nil || exact.version.legacy != nil {
		return nil
	}
	exact.decodedContent()
	if same, ok := exact.document.(InString[S]); ok {
		text, _ := doc.Inner()
		if whole, into := same.Inner(); *text == *whole {
			return into
		}
	}
	return nil
}

// asWritten returns the content in the form that a kubelet writes.
func (r *reading[S]) asWritten() *S {
	if r.canonical == nil {
		r.canonical = r.file.kind.Canonical(r.content)
	}
	return r.canonical
}

// versionTagError returns an error if the file has a version field that names another version than r's.
func (r *reading[S]) versionTagError() error {
	if !r.version.tagged {
		return nil
	}
	r.decode()
	return r.document.(Tagged).Foreign()
}

// typeNames returns the names of Go types in the errors of the newest kubelet that
// reads the version.
func (r *reading[S]) typeNames() checksum.Names {
	names := r.version.types.Names
	for _, g := range r.file.kind.Generations() {
		for i := range g.Attempts {
			if g.Attempts[i].Version == r.version {
				names = g.Attempts[i].names()
			}
		}
	}
	return names
}

// matchingTypeName returns the first of the given Go type names with which the computed checksum equals the stored one,
// and whether there is one. The name matters because it is part of the hashed text.
func (r *reading[S]) matchingTypeName(names []string) (string, bool) {
	if r.err != nil {
		return "", false
	}
	for _, name := range names {
		if r.sum(name) == r.stored {
			return name, true
		}
	}
	return "", false
}

// sum returns the computed value of the checksum that the newest kubelet checks. name is the Go type name with which
// the hashed text starts. The results are cached.
func (r *reading[S]) sum(name string) uint64 {
	sum, known := r.sums[name]
	if !known {
		r.decode()
		if r.exactWithin() != nil && r.version.Sums[0].CRC == r.file.exact.version.Sums[0].CRC {
			return r.file.exact.sum(name) // of the same text
		}
		text, err := r.version.text(0, r.document, name)
		if err != nil {
			panic(err) // decoded JSON has no part that could not be hashed
		}
		sum = text.Sum
		r.sums[name] = sum
	}
	return sum
}

// sumOfLegacy returns the checksum of the older half.
func (r *reading[S]) sumOfLegacy() *legacySum {
	if r.legacy == nil {
		r.decode()
		text, _ := r.version.text(1, r.document, r.version.Sums[1].Names[0])
		r.legacy = &legacySum{stored: text.Stored, computed: text.Sum}
	}
	return r.legacy
}

// goodName returns the Go type name with which the computed checksum equals the stored one, or "" if there is none.
func (r *reading[S]) goodName() string {
	name, _ := r.matchingTypeName(r.version.Sums[0].AllNames())
	return name
}

// hasValidChecksum reports whether the checksum that the newest kubelet checks matches. It returns false if the file
// has no checksum (r.blank) or stores 0, which some kubelets treat as no checksum.
func (r *reading[S]) hasValidChecksum() bool {
	if r.stored == 0 || r.blank {
		return false
	}
	_, ok := r.matchingTypeName(r.version.Sums[0].AllNames())
	return ok
}

// isCertain reports whether the file is certainly of r's version, whether or not its checksum matches.
func (r *reading[S]) isCertain() bool {
	if r.document == nil {
		return r.version.legacy != nil // only an exact file is not decoded yet
	}
	switch doc := r.document.(type) {
	case Halves[S]:
		text, _ := doc.Inner()
		return *text != "" || r.stored != 0
	case Sure:
		return doc.Sure()
	}
	return false
}
