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
	readings map[*Version[S]]*reading[S]
	scanner  fastsum.Scanner
	identity *identity[S]
	checked  *S                // the content that Kind.Check last ran on
	faults   []finding.Finding // the findings of that check

	// exact is set if the file is byte for byte what a kubelet writes in some version.
	exact    *reading[S]
	compared bool // the search for an exact version has run
	// For an exact file with two halves, older is the legacy half as a file of its own, and repeated is the text
	// that the data half is expected to start with. For other files, older is the whole file.
	older    []byte
	repeated string
}

// Open begins to read a file of kind k.
func Open[S any](k Kind[S], blob []byte) *File[S] {
	return &File[S]{kind: k, blob: blob, readings: map[*Version[S]]*reading[S]{}, older: blob}
}

// OpenPlainly is like Open, but turns off the fast path for exact files. Tests check that both give the same
// results.
func OpenPlainly[S any](k Kind[S], blob []byte) *File[S] {
	f := Open(k, blob)
	f.compared = true
	return f
}

// AsWritten reports whether the file is byte for byte what a kubelet writes, and its checksum matches.
func (f *File[S]) AsWritten() bool {
	if !f.compared {
		f.findExact()
	}
	return f.exact != nil && f.exact.hasValidChecksum()
}

// findExact looks for a version in which the file is byte for byte what a kubelet writes, and stores that reading in
// f.exact. It prefers the first one whose checksum matches.
//
// If the file contains the state twice, it also stores the copy for older kubelets. f.older is that copy as a file of
// its own, and f.repeated is its text up to the checksum.
func (f *File[S]) findExact() {
	f.compared = true
	for _, v := range f.kind.Versions() {
		r := f.scan(v)
		if r == nil {
			continue
		}
		if f.exact == nil || r.hasValidChecksum() {
			f.exact = r
		}
		if r.hasValidChecksum() {
			break
		}
	}
	if r := f.exact; r != nil && r.version.legacy != nil {
		f.repeated = string(f.blob[:r.legacy.at-len(`,"checksum":`)])
		f.older = append(bytes.Clone(f.blob[:r.legacy.end]), '}') // the rest is unknown to older versions
	}
}

// scan computes the checksums of the file as version v without decoding it, and returns that reading. It returns nil
// unless the file is spelled exactly as a kubelet writes v. Once a file is known to contain the state twice, only the
// copy for older kubelets (f.older) is scanned.
func (f *File[S]) scan(v *Version[S]) *reading[S] {
	if !v.Scan(&f.scanner, f.older) {
		return nil
	}
	found := &f.scanner.Sums
	r := f.reading(v)
	r.stored, r.spelled = found[0].Stored, true
	for i, name := range orTextName(v.Sums[0].Names) {
		r.sums[name] = uint64(found[0].Computed[i])
	}
	if v.legacy != nil {
		r.legacy = &legacySum{stored: found[1].Stored, computed: uint64(found[1].Computed[0]), at: found[1].At, end: found[1].End}
	}
	return r
}

func (f *File[S]) reading(v *Version[S]) *reading[S] {
	r := &reading[S]{file: f, version: v, sums: map[string]uint64{}}
	f.readings[v] = r
	return r
}

// asVersion returns the reading of the file as version v, and caches it. There are shortcuts if the file is byte for
// byte what a kubelet writes in some version (f.exact). One of them applies if v is an earlier release's variant of
// another version: the result may then be the reading of that other version.
func (f *File[S]) asVersion(v *Version[S]) *reading[S] {
	r := f.readings[v]
	if r != nil {
		return r
	}
	if f.exact != nil {
		if slices.Contains(f.exact.version.older, v) {
			return f.exact // no type can be wrong in it, and Restore ignores what v does not know
		}
		if r := f.scan(v); r != nil {
			return r
		}
		// If the file decodes for a newer release, it also decodes for the older ones.
		for _, newer := range f.kind.Versions() {
			if slices.Contains(newer.older, v) {
				if r := f.asVersion(newer); r.err == nil && r.exactWithin() != nil {
					return r
				}
			}
		}
	}
	r = f.reading(v)
	r.decode()
	r.stored = v.storedChecksum(r.document)
	return r
}
