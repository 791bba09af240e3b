package format

import (
	"cmp"
	"slices"
)

// damage returns why the file cannot or must not be decoded, or nil.
func (f *File[S]) damage() *Damage {
	if d := SyntaxDamage(f.blob); d != nil {
		return d
	}
	if why := f.kind.TooLarge(f.blob); why != "" {
		return &Damage{Reason: DamageTooLarge, Error: why}
	}
	return nil
}

// Good reports whether the file is a version of its kind with a good checksum.
func (f *File[S]) Good() bool {
	return f.AsWritten() || (f.damage() == nil && f.identify().good)
}

// identity is what a file was found to be.
type identity[S any] struct {
	is   *reading[S] // nil: nothing fits
	name string      // the Go type name that the checksum is computed with
	good bool        // the checksum matches
}

// identify finds the file's version. It prefers the version that the file clearly claims to be, then one whose
// checksum matches, and then one that merely decodes. Among equals, it chooses the one with the fewest unknown
// fields.
func (f *File[S]) identify() *identity[S] {
	if f.identity == nil {
		id := f.searchIdentity()
		f.identity = &id
	}
	return f.identity
}

// searchIdentity finds the file's version. It prefers a version that the file clearly claims to be, then one whose
// checksum matches, and then one that merely decodes. Among equals, it chooses the one with the fewest unknown fields.
// The result is empty if no version fits.
func (f *File[S]) searchIdentity() identity[S] {
	if f.AsWritten() {
		return identity[S]{is: f.exact, name: f.exact.goodName(), good: true}
	}
	var withValidChecksum, decodable []*reading[S]
	for _, v := range f.kind.Versions() {
		r := f.asVersion(v)
		if r.err != nil {
			continue
		}
		if f.hasWriter(v) {
			decodable = append(decodable, r)
		}
		if r.hasValidChecksum() {
			withValidChecksum = append(withValidChecksum, r)
		}
	}
	best := f.bestFit(withValidChecksum)
	for _, v := range f.kind.Versions() {
		// The older half of a file may by itself be a good file of an older
		// version. It is still what it claims to be.
		r := f.asVersion(v)
		if !r.isCertain() {
			continue
		}
		// A matching checksum wins if its version can also recognise itself (tells), or leaves no more fields unknown.
		fitsBetter := best == nil || (!best.version.tells && f.countUnknown(r) < f.countUnknown(best))
		if fitsBetter {
			return identity[S]{is: r, name: v.Sums[0].AllNames()[0]}
		}
	}
	if best != nil {
		return identity[S]{is: best, name: best.goodName(), good: true}
	}
	best = f.bestFit(decodable)
	if best == nil {
		return identity[S]{}
	}
	return identity[S]{is: best, name: best.version.Sums[0].AllNames()[0]}
}

// bestFit returns the first of the readings with the fewest unknown fields, or nil if there are none.
func (f *File[S]) bestFit(all []*reading[S]) (best *reading[S]) {
	switch len(all) {
	case 0:
		return nil
	case 1:
		return all[0]
	}
	return slices.MinFunc(all, func(a, b *reading[S]) int { return cmp.Compare(f.countUnknown(a), f.countUnknown(b)) })
}

// checksums returns the stored and computed checksums of r. The deciding one is computed with the Go type name
// given.
func (f *File[S]) checksums(r *reading[S], name string) (all []Checksum) {
	for i := range r.version.Sums {
		s := &r.version.Sums[i]
		c := Checksum{Field: s.Field, Algorithm: s.Algorithm(), Authoritative: i == 0}
		if i > 0 {
			name = s.AllNames()[0]
			old := r.sumOfLegacy()
			c.Stored, c.Computed = old.stored, old.computed
		} else {
			c.Stored, c.Computed = r.stored, r.sum(name)
		}
		if !s.CRC {
			c.TypeName = name
		}
		if r.blank {
			c.Stored = 0
		}
		c.OK = c.Computed == c.Stored && !r.blank
		all = append(all, c)
	}
	return all
}
