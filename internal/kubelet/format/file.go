package format

import (
	"bytes"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// File is the bytes of one file, read as one kind. It caches what it learns, so that each version decodes the
// bytes at most once. It is not safe for concurrent use.
type File[S any] struct {
	kind     Kind[S]
	blob     []byte
	readings map[*Version[S]]*reading[S] // the cache of asVersion
	scanner  fastsum.Scanner
	identity *identity[S]      // the cache of identify
	checked  *S                // the content that Kind.Check last ran on
	faults   []finding.Finding // the findings of that check

	// exact is set if the file is byte for byte what a kubelet writes in some version.
	exact         *reading[S]
	exactSearched bool // the search for an exact version has run
	// For an exact file with two halves, legacyFile is the legacy half as a file of its own, and legacyPrefix is the
	// text that the data half is expected to start with. For other files, legacyFile is the whole file.
	legacyFile   []byte
	legacyPrefix string
}

// Open begins to read a file of kind k.
func Open[S any](k Kind[S], blob []byte) *File[S] {
	return &File[S]{kind: k, blob: blob, readings: map[*Version[S]]*reading[S]{}, legacyFile: blob}
}

// OpenPlainly is like Open, but turns off the fast path for files that are byte for byte what a kubelet writes. Tests
// check that both ways give the same results.
func OpenPlainly[S any](k Kind[S], blob []byte) *File[S] {
	f := Open(k, blob)
	f.exactSearched = true // pretend that the fast path was tried, and did not apply
	return f
}

// AsWritten reports whether the file is byte for byte what a kubelet writes, and its checksum matches.
func (f *File[S]) AsWritten() bool {
	if !f.exactSearched {
		f.findExact()
	}
	return f.exact != nil && f.exact.hasValidChecksum()
}

// findExact looks for a version in which the file is byte for byte what a kubelet writes, and stores that reading in
// f.exact. It takes the first such version whose checksum matches, or else the first one.
func (f *File[S]) findExact() {
	f.exactSearched = true
	for _, v := range f.kind.Versions() {
		r := f.scan(v)
		if r == nil {
			continue
		}
		if r.hasValidChecksum() {
			f.exact = r
			break
		}
		if f.exact == nil {
			f.exact = r
		}
	}
	if f.exact == nil || f.exact.version.legacyVersion == nil {
		return
	}
	// The file contains the state twice. The copy for older kubelets comes first and ends with its checksum. Cut it out,
	// so that it can be scanned as a file of an older version.
	legacySum := f.exact.legacyChecksum
	f.legacyPrefix = string(f.blob[:legacySum.at-len(`,"checksum":`)])
	f.legacyFile = append(bytes.Clone(f.blob[:legacySum.end]), '}')
}

// scan is the fast way to read the file as version v. It computes the checksums without decoding the file, and returns
// a reading that has only those. It returns nil unless the file is spelled exactly as a kubelet writes v.
//
// The scanned text, f.legacyFile, is normally the whole file. Once findExact has found that the file contains the state
// twice, it is only the copy for older kubelets, because that is the part that the other versions can read.
func (f *File[S]) scan(v *Version[S]) *reading[S] {
	if !v.Scan(&f.scanner, f.legacyFile) {
		return nil
	}
	deciding, legacy := &f.scanner.Sums[decidingSum], &f.scanner.Sums[legacyHalfSum]
	r := f.newReading(v)
	r.storedSum, r.isExactSpelling = deciding.Stored, true
	for i, typeName := range orTextName(v.Sums[decidingSum].Names) { // the checksum depends on the Go type name that is hashed
		r.computedSums[typeName] = uint64(deciding.Computed[i])
	}
	if v.legacyVersion != nil {
		r.legacyChecksum = &legacySum{stored: legacy.Stored, computed: uint64(legacy.Computed[0]), at: legacy.At, end: legacy.End}
	}
	return r
}

// newReading returns an empty reading of the file as version v, and stores it in the cache f.readings.
func (f *File[S]) newReading(v *Version[S]) *reading[S] {
	r := &reading[S]{file: f, version: v, computedSums: map[string]uint64{}}
	f.readings[v] = r
	return r
}

// asVersion returns the file read as version v. A decoding error is in the result's field err. The results are cached.
func (f *File[S]) asVersion(v *Version[S]) *reading[S] {
	if cached := f.readings[v]; cached != nil {
		return cached
	}
	if r := f.shortcutTo(v); r != nil {
		return r
	}
	r := f.newReading(v)
	r.decode()
	r.storedSum = v.storedChecksum(r.document)
	return r
}

// shortcutTo returns a reading that can serve as version v without a full decoding, or nil. There is one only if the
// file is byte for byte what a kubelet writes in some version, which f.exact then holds.
//
// Earlier releases may know a version with fewer fields. A file that decodes with all fields also decodes as such an
// older variant, so the reading with all fields can stand in for it. Kind.Restore later drops the extra fields.
func (f *File[S]) shortcutTo(v *Version[S]) *reading[S] {
	if f.exact == nil {
		return nil
	}
	if slices.Contains(f.exact.version.olderVariants, v) {
		return f.exact
	}
	if r := f.scan(v); r != nil {
		return r
	}
	// v may also be an older variant of a version other than the one in which the file was written. The reading of that
	// version can stand in for v if it has decoded without an error and has the same embedded JSON as f.exact.
	for _, newer := range f.kind.Versions() {
		if !slices.Contains(newer.olderVariants, v) {
			continue
		}
		if r := f.asVersion(newer); r.err == nil && r.reusableInner() != nil {
			return r
		}
	}
	return nil
}
