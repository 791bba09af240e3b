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

	damageFound    *Damage // the cache of damage
	damageSearched bool

	// exact is set if the file is byte for byte what a kubelet writes in some version.
	exact         *reading[S]
	exactSearched bool // the search for an exact version has run
	// textToScan is the whole file, until cutOutLegacyHalf replaces it with the file's copy for older kubelets.
	textToScan []byte
	// legacyPrefix is the text that the embedded JSON is expected to start with. It is set by cutOutLegacyHalf.
	legacyPrefix string
}

// Open begins to read a file of kind k.
func Open[S any](k Kind[S], blob []byte) *File[S] {
	return &File[S]{kind: k, blob: blob, readings: map[*Version[S]]*reading[S]{}, textToScan: blob}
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
// f.exact. It takes the first such version whose checksum matches, or else the first one. If that version stores the
// state twice, findExact also cuts out the copy for older kubelets.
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
	if f.exact != nil && f.exact.version.storesStateTwice() {
		f.cutOutLegacyHalf(f.exact.legacyChecksum) // scan has set legacyChecksum for such a version
	}
}

// cutOutLegacyHalf stores the file's copy of the state for older kubelets in f.textToScan, so that it can be scanned as
// a file of an older version. That copy comes first in the file, and ends with the checksum sum. The text before that
// member is stored in f.legacyPrefix.
func (f *File[S]) cutOutLegacyHalf(sum *legacySum) {
	f.legacyPrefix = string(f.blob[:sum.at-len(`,"checksum":`)])
	f.textToScan = append(bytes.Clone(f.blob[:sum.end]), '}')
}

// scan returns a reading of the file as version v that has only the checksums. It is fast, because it decodes nothing.
// It returns nil unless f.textToScan is spelled exactly as a kubelet writes v.
//
// If v stores the state twice, the reading also gets the checksum of the copy for older kubelets.
func (f *File[S]) scan(v *Version[S]) *reading[S] {
	if !v.Scan(&f.scanner, f.textToScan) {
		return nil
	}
	deciding := &f.scanner.Sums[decidingSum]
	r := f.newReading(v)
	r.storedSum, r.wasScanned = deciding.Stored, true
	for i, typeName := range orTextName(v.Sums[decidingSum].Names) { // the checksum depends on the Go type name that is hashed
		r.computedSums[typeName] = uint64(deciding.Computed[i])
	}
	if v.storesStateTwice() {
		legacy := &f.scanner.Sums[legacyHalfSum]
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
	r.storedSum = v.storedChecksum(decidingSum, r.document)
	return r
}

// shortcutTo returns a reading that can serve as version v, so that the file need not be decoded as v. It returns nil if
// there is none. Shortcuts exist only if the file is byte for byte what a kubelet writes in some version (f.exact):
//
//  1. f.exact serves if v is an older variant of its version.
//  2. A scan serves if the file is also spelled as a kubelet writes v.
//  3. Another version's reading serves if v is an older variant of it, and it has the same embedded JSON as f.exact.
//
// An older variant is the same version with fewer fields, as earlier releases know it. Kind.Restore later drops the
// fields that the variant lacks.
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
	for _, newer := range f.kind.Versions() {
		if !slices.Contains(newer.olderVariants, v) {
			continue
		}
		if r := f.asVersion(newer); r.err == nil && r.sharesEmbeddedJSON() {
			return r
		}
	}
	return nil
}
