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
	file           *File[S]
	version        *Version[S]
	storedSum      uint64            // the stored value of the deciding checksum
	computedSums   map[string]uint64 // the computed checksum, by Go type name
	legacyChecksum *legacySum        // the checksum of the legacy half; nil until it is needed
	wasScanned     bool              // File.textToScan is spelled as a kubelet writes this version

	document Document[S] // nil until decode has run; only partly filled if err is set
	err      error       // why the file does not decode as this version
	// lacksChecksum is set if the file has no checksum, so that the kubelet keeps the default checksum of an empty
	// document.
	lacksChecksum bool

	content   *S    // nil until decodedContent has run
	canonical *S    // the cache of canonicalContent
	innerErr  error // why the embedded JSON does not decode; for a file with two halves, that error is in err
}

// legacySum is the checksum of the legacy half of a file.
type legacySum struct {
	stored, computed uint64
	at, end          int // its digits are the bytes [at:end] of the file; set only by File.scan
}

// decode decodes the file as r's version into r.document, unless that has been done. It stores a failure in r.err, with
// the prefix that a kubelet adds. It also sets r.lacksChecksum.
//
// If the version stores the state twice, decode handles the embedded JSON too. For any other version, that is left to
// decodedContent.
func (r *reading[S]) decode() {
	if r.document != nil {
		return
	}
	v := r.version
	r.fillDocument()
	if r.err != nil {
		r.err = withPrefix(v.fileErrorPrefix, r.err)
		return
	}
	if v.Prefilled && r.file.exact == nil {
		// v.New stores a default checksum, so r.document has one even if the file does not. To find out whether the file
		// has its own, decode it again into a zero document. A file that is spelled as a kubelet writes it always has one.
		bare := reflect.New(v.typ).Interface().(Document[S])
		r.lacksChecksum = oldjson.Unmarshal(r.file.blob, bare) == nil && v.storedChecksum(decidingSum, bare) == 0
	}
	if halves, ok := r.document.(Halves[S]); ok {
		r.err = withPrefix(v.innerErrorPrefix, r.decodeDataHalf(halves))
	}
}

// isExact reports whether the file is byte for byte what a kubelet writes, and r's version is the one in which it was
// written. Unlike File.AsWritten, it does not require the checksum to match.
func (r *reading[S]) isExact() bool { return r.file.exact == r }

// fillDocument decodes the outer JSON of the file into r.document, and stores a failure in r.err. The standard decoder
// is slow, so three faster ways are tried first. They apply only to a file that is byte for byte what a kubelet writes.
func (r *reading[S]) fillDocument() {
	file := r.file
	r.document = r.version.New()
	// The file was written in r's version, so the fast decoder can read it.
	if r.isExact() {
		r.err = fastsum.Decode(string(file.blob), r.document)
		return
	}
	// The file was written in another version, from whose reading the members may be copied.
	if other := file.exact; other != nil && r.copyFromExact(other) {
		return
	}
	// A scan has shown that the fast decoder can also read the file, or its copy for older kubelets, as r's version.
	if r.wasScanned {
		r.err = fastsum.Decode(string(file.textToScan), r.document)
		return
	}
	r.err = oldjson.Unmarshal(file.blob, r.document)
}

// decodeDataHalf decodes the embedded JSON of a file that contains the state twice: at the top level for older
// kubelets, and in a string for newer ones. The top level of doc must already be decoded.
//
// If the file is spelled as a kubelet writes it, the string normally starts with the same text as the file
// (r.file.legacyPrefix). Those members are then copied from the top level, and only the rest of the string is decoded.
func (r *reading[S]) decodeDataHalf(doc Halves[S]) error {
	text, into := doc.Inner()
	if !r.isExact() {
		return oldjson.Unmarshal([]byte(*text), into)
	}
	rest, repeatsLegacyHalf := strings.CutPrefix(*text, r.file.legacyPrefix)
	if !repeatsLegacyHalf {
		return fastsum.Decode(*text, into)
	}
	// The members have the same types in both copies, so copyMembers needs no function for mismatches.
	copyMembers(reflect.ValueOf(into).Elem(), reflect.ValueOf(doc.Legacy()).Elem(), nil)
	return fastsum.Decode("{"+strings.TrimPrefix(rest, ","), into)
}

// copyFromExact tries to fill r.document without decoding the file again. exact is the same file, read as the version
// in which a kubelet wrote it. Members that have the same name in both versions are copied from there.
//
// It returns true if r now has either its document, or its decoding error in r.err. It returns false if the caller must
// decode the file after all.
func (r *reading[S]) copyFromExact(exact *reading[S]) (isFinal bool) {
	exact.decode()
	allCopied := true
	// A member that has another Go type in r's version cannot be copied, and most likely does not decode. To get the
	// error quickly, decode only the member's first entry. All entries have the same type, and the error does not name
	// the entry, so the text is the same as for the whole member.
	decodeSample := func(name string, member reflect.Value) {
		allCopied = false
		sample, err := json.Marshal(map[string]any{name: firstEntriesOnly(member).Interface()})
		if err == nil && r.err == nil {
			r.err = oldjson.Unmarshal(sample, r.version.New())
		}
	}
	copyMembers(reflect.ValueOf(r.document).Elem(), reflect.ValueOf(exact.document).Elem(), decodeSample)
	if allCopied || r.err != nil {
		return true
	}
	r.document = r.version.New() // the samples decode, so discard the incomplete copy
	return false
}

// decodedContent returns the state that the file contains when it is read as r's version. It returns an error if the
// version keeps its state as JSON in a string, and that JSON does not decode. The result is cached.
//
// An error in the outer JSON is not returned, but is in r.err. The result is then the part that was decoded, which is
// needed because some kubelets keep that part when they fall back to an older version.
func (r *reading[S]) decodedContent() (*S, error) {
	if r.content != nil || r.innerErr != nil {
		return r.content, r.innerErr
	}
	r.decode()
	in, hasEmbeddedJSON := r.document.(InString[S])
	isDecodedAlready := r.version.storesStateTwice() // for such a version, decode handles the embedded JSON too
	if hasEmbeddedJSON && !isDecodedAlready {
		r.innerErr = withPrefix(r.version.innerErrorPrefix, r.decodeEmbedded(in))
		if r.innerErr != nil {
			return nil, r.innerErr
		}
	}
	r.content = r.document.Content()
	return r.content, nil
}

// decodeEmbedded decodes the JSON that doc embeds in a string, in the fastest way that applies. If the file is byte for
// byte what a kubelet writes in r's version, the fast decoder is enough. If another version has already decoded the same
// JSON into the same member types, that result is copied. Otherwise the standard decoder is used.
func (r *reading[S]) decodeEmbedded(doc InString[S]) error {
	text, into := doc.Inner()
	if r.isExact() {
		return fastsum.Decode(*text, into)
	}
	if decoded := r.reusableInner(); decoded != nil {
		sameTypes := true
		onMismatch := func(string, reflect.Value) { sameTypes = false }
		copyMembers(reflect.ValueOf(into).Elem(), reflect.ValueOf(decoded).Elem(), onMismatch)
		if sameTypes {
			return nil
		}
	}
	return oldjson.Unmarshal([]byte(*text), into)
}

// reusableInner returns the decoded value of the JSON that r's document embeds in a string, or nil if there is none to
// reuse. A file is read once for each version, and this saves decoding the same JSON each time.
//
// The value is taken from r.file.exact, the reading in the version in which a kubelet wrote the file. It is returned only
// if r and that reading find the same embedded JSON.
func (r *reading[S]) reusableInner() any {
	doc, hasEmbeddedJSON := r.document.(InString[S])
	exact := r.file.exact // nil unless the file is byte for byte what a kubelet writes
	if !hasEmbeddedJSON || exact == nil {
		return nil
	}
	if r.version.storesStateTwice() || exact.version.storesStateTwice() {
		return nil // such a version has its own way to decode the embedded JSON, in decodeDataHalf
	}
	exact.decodedContent() // fills exact.document, and decodes the JSON that it embeds
	exactDoc, hasEmbeddedJSON := exact.document.(InString[S])
	if !hasEmbeddedJSON {
		return nil
	}
	text, _ := doc.Inner()
	exactText, decoded := exactDoc.Inner()
	if *text != *exactText {
		return nil
	}
	return decoded
}

// sharesEmbeddedJSON reports whether r can reuse the embedded JSON that r.file.exact has decoded. It is false if
// r.file.exact is nil.
func (r *reading[S]) sharesEmbeddedJSON() bool { return r.reusableInner() != nil }

// isCanonical reports whether each value in r.content is already in the form that a kubelet writes. decodedContent must
// have filled r.content before.
func (r *reading[S]) isCanonical() bool {
	return r.canonicalContent() == r.content // Kind.Canonical returns the same pointer if nothing has to change
}

// canonicalContent returns r.content with each value in the form that a kubelet writes. decodedContent must have filled
// r.content before. The result is cached.
func (r *reading[S]) canonicalContent() *S {
	if r.canonical == nil {
		r.canonical = r.file.kind.Canonical(r.content)
	}
	return r.canonical
}

// versionTagError returns the kubelet's error if the file's version field does not fit r's version, and otherwise nil.
// Most versions do not check such a field, and the result is then always nil.
func (r *reading[S]) versionTagError() error {
	if !r.version.tagged {
		return nil
	}
	r.decode()
	return r.document.(Tagged).Foreign()
}

// typeNames returns the names that our Go types have in the error messages of the newest kubelet that reads r's version.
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
		if r.sum(name) == r.storedSum {
			return name, true
		}
	}
	return "", false
}

// sum returns the computed value of the checksum that the newest kubelet checks. name is the Go type name with which
// the hashed text starts. The results are cached.
func (r *reading[S]) sum(name string) uint64 {
	if cached, ok := r.computedSums[name]; ok {
		return cached
	}
	r.decode()
	// exact is the file read as the version in which a kubelet wrote it. Any other version has the same checksum if it
	// hashes the same embedded JSON with the same algorithm.
	if exact := r.file.exact; r != exact && r.sharesEmbeddedJSON() {
		hasSameAlgorithm := r.version.Sums[decidingSum].CRC == exact.version.Sums[decidingSum].CRC
		if hasSameAlgorithm {
			return exact.sum(name)
		}
	}
	computed, err := r.version.computeSum(decidingSum, r.document, name)
	if err != nil {
		panic(err) // decoded JSON has no part that could not be hashed
	}
	r.computedSums[name] = computed
	return computed
}

// sumOfLegacy returns the stored and the computed checksum of the file's copy of the state for older kubelets. r's
// version must have such a copy. The result is cached.
func (r *reading[S]) sumOfLegacy() *legacySum {
	if r.legacyChecksum == nil {
		r.decode()
		sum := &r.version.Sums[legacyHalfSum]
		typeName := sum.Names[0] // the Go type name that kubelets hash when they write
		computed, _ := r.version.computeSum(legacyHalfSum, r.document, typeName)
		r.legacyChecksum = &legacySum{stored: r.version.storedChecksum(legacyHalfSum, r.document), computed: computed}
	}
	return r.legacyChecksum
}

// validTypeName returns the Go type name with which the computed checksum equals the stored one, or "" if there is none.
// The name is part of the hashed text, and differs between releases.
func (r *reading[S]) validTypeName() string {
	name, _ := r.matchingTypeName(r.version.Sums[decidingSum].AllNames())
	return name
}

// hasValidChecksum reports whether the checksum that the newest kubelet checks matches. It returns false if the file
// has no checksum (r.lacksChecksum) or stores 0, which some kubelets treat as no checksum.
func (r *reading[S]) hasValidChecksum() bool {
	if r.storedSum == 0 || r.lacksChecksum {
		return false
	}
	_, ok := r.matchingTypeName(r.version.Sums[decidingSum].AllNames())
	return ok
}

// isCertain reports whether the file is certainly of r's version, whether or not its checksum matches.
func (r *reading[S]) isCertain() bool {
	if r.document == nil {
		// The file was only scanned, so it is spelled exactly as a kubelet writes this version. That is proof only for a
		// version that stores the state twice. Any other file may have the exact spelling of several versions.
		return r.version.storesStateTwice()
	}
	switch doc := r.document.(type) {
	case Halves[S]: // the version stores the state twice, so the embedded copy or its checksum gives it away
		embeddedJSON, _ := doc.Inner() // the second result is what that JSON is decoded into
		return *embeddedJSON != "" || r.storedSum != 0
	case Sure:
		return doc.Sure()
	}
	return false
}
