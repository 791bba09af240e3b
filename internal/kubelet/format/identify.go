package format

// damage returns why the file cannot or must not be decoded, or nil.
func (f *File[S]) damage() *Damage {
	if !f.damageSearched {
		f.damageFound, f.damageSearched = f.findDamage(), true
	}
	if f.damageFound == nil {
		return nil
	}
	return new(*f.damageFound) // each verdict has its own
}

func (f *File[S]) findDamage() *Damage {
	if d := SyntaxDamage(f.blob); d != nil {
		return d
	}
	if why := f.kind.TooLarge(f.blob); why != "" {
		return &Damage{Reason: DamageTooManyCPUs, Error: why}
	}
	if why := whyTooLarge(f.blob); why != "" {
		return &Damage{Reason: DamageTooLarge, Error: why}
	}
	return nil
}

// Good reports whether the file decodes as a version of its kind, and the checksum that the newest kubelet checks matches.
func (f *File[S]) Good() bool {
	return f.AsWritten() || (f.damage() == nil && f.identify().sumMatches)
}

// identity is the result of searching for the version of a file.
type identity[S any] struct {
	identified *reading[S] // the file, read as the version that fits best; nil if no version fits
	typeName   string      // the Go type name that the checksum is computed with
	sumMatches bool        // the deciding checksum matches
}

// identify returns the file's version, and whether its checksum matches. The result is computed once and cached.
func (f *File[S]) identify() *identity[S] {
	if f.identity == nil {
		id := f.searchIdentity()
		f.identity = &id
	}
	return f.identity
}

// searchIdentity finds the file's version. The result is empty if no version fits. In order of preference, the version
// is:
//
//  1. one that the file's members identify for certain, although its checksum may be wrong (see claimOutweighs);
//  2. one whose checksum matches;
//  3. one that some release writes, and as which the file at least decodes.
//
// If several versions qualify in step 2 or 3, the one that leaves the fewest members of the file unknown is chosen.
func (f *File[S]) searchIdentity() identity[S] {
	if f.AsWritten() {
		return identity[S]{identified: f.exact, typeName: f.exact.validTypeName(), sumMatches: true}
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
		if !r.hasValidChecksum() {
			continue
		}
		if v.storesStateTwice() { // its older copy is valid too, and may leave fewer members unknown
			return identity[S]{identified: r, typeName: r.validTypeName(), sumMatches: true}
		}
		withValidChecksum = append(withValidChecksum, r)
	}
	valid := f.bestFit(withValidChecksum)
	for _, v := range f.kind.Versions() {
		if r := f.asVersion(v); r.isCertain() && f.claimOutweighs(r, valid) {
			return r.identityWithoutChecksum()
		}
	}
	if valid != nil {
		return identity[S]{identified: valid, typeName: valid.validTypeName(), sumMatches: true}
	}
	if closest := f.bestFit(decodable); closest != nil {
		return closest.identityWithoutChecksum()
	}
	return identity[S]{}
}

// identityWithoutChecksum returns the identity of a file that is taken to be of r's version although no checksum confirms
// that. Only a matching checksum shows which Go type name was hashed, so it assumes the name that is used for writing.
func (r *reading[S]) identityWithoutChecksum() identity[S] {
	nameForWriting := r.version.Sums[decidingSum].AllNames()[0]
	return identity[S]{identified: r, typeName: nameForWriting}
}

// claimOutweighs reports whether claimed, a version that the file's members clearly point to, fits the file better than
// valid, a version whose checksum matches. For example, a file that contains the state twice is still a valid file of
// an older version if only its newer copy is damaged. The first of these rules that applies decides:
//
//  1. claimed wins if no checksum matches, so that valid is nil.
//  2. claimed wins if valid is only its copy for older kubelets. Newer kubelets never fall back to that copy.
//  3. valid wins if it is also a version that can be recognised by its members (selfIdentifying).
//  4. claimed wins only if it leaves fewer members of the file unknown.
func (f *File[S]) claimOutweighs(claimed, valid *reading[S]) bool {
	if valid == nil || valid.version == claimed.version.legacyVersion {
		return true
	}
	if valid.version.selfIdentifying {
		return false
	}
	return f.countUnknown(claimed) < f.countUnknown(valid)
}

// bestFit returns the first of the readings with the fewest unknown fields, or nil if there are none.
func (f *File[S]) bestFit(all []*reading[S]) (best *reading[S]) {
	if len(all) == 1 {
		return all[0]
	}
	var fewest int
	for _, r := range all {
		unknown := f.countUnknown(r) // slow, because it walks the whole file
		if unknown == 0 {
			return r
		}
		if best == nil || unknown < fewest {
			best, fewest = r, unknown
		}
	}
	return best
}

// checksums returns the stored and the computed value of each checksum of r. The first is the one that the newest
// kubelet checks. It is computed with typeName, the Go type name at the start of the hashed text.
func (f *File[S]) checksums(r *reading[S], typeName string) (all []Checksum) {
	for i := range r.version.Sums {
		sum := &r.version.Sums[i]
		c := Checksum{Field: sum.Field, Algorithm: sum.Algorithm(), Authoritative: i == decidingSum}
		if i == decidingSum {
			c.TypeName, c.Stored, c.Computed = typeName, r.storedSum, r.sum(typeName)
		} else { // the checksum of the file's copy for older kubelets
			legacy := r.sumOfLegacy()
			c.TypeName, c.Stored, c.Computed = sum.AllNames()[0], legacy.stored, legacy.computed
		}
		if sum.CRC {
			c.TypeName = "" // a CRC covers no type name
		}
		if r.lacksChecksum {
			c.Stored = 0 // r.storedSum is only the default of an empty document
		}
		c.OK = c.Computed == c.Stored && !r.lacksChecksum
		all = append(all, c)
	}
	return all
}
