package checkpoint

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// decodeDamaged reads a file that has changed since a State wrote it. It returns the value that the intact file gave, if the file
// still proves that value. Otherwise it returns an error, or falls back to what is left if Options.StartEmpty is set.
func (s *State[T]) decodeDamaged(f statefile.File) (r reading[T], err error) {
	links := s.version.Links()
	isNewest := func(doc chain.Document) bool {
		newer := links[:s.indexOf(doc.Version)]
		return !slices.ContainsFunc(newer, func(l chain.Link) bool { return f.MayHaveHad(l.Name, doc) })
	}
	best, hasVersion := s.bestVersion(f)
	if hasVersion && isNewest(best) {
		return s.decodeUnlessOutdated(f, best)
	}

	// The newest version is lost. An older release may have written the file, so rebuild each version that can have been the newest.
	var rebuilt []chain.Document
	if hasVersion {
		for _, link := range links[:s.indexOf(best.Version)] {
			if doc, err := link.Convert(best); err == nil {
				rebuilt = append(rebuilt, doc)
			}
		}
	}
	imported, importErr := s.importExport(f)
	if importErr == nil {
		for _, link := range links {
			if doc, err := s.options.Version.EncodeAs(link.Name, imported); err == nil {
				rebuilt = append(rebuilt, chain.Document(doc))
			}
		}
	}
	for _, doc := range rebuilt {
		if f.Confirms(doc) && isNewest(doc) {
			r, err = s.decodeUnlessOutdated(f, doc)
			return r.afterFallingBack(nil), err
		}
	}

	unconfirmed := s.unconfirmedMembers(f, rebuilt)
	switch {
	case hasVersion && s.options.StartEmpty:
		r, err = s.decodeDocument(f, best)
		return r.afterFallingBack(unconfirmed), err
	case hasVersion:
		return r, unconfirmedError(f, "version "+best.Version, unconfirmed)
	case len(f.Intact()) > 0 || importErr == errNoExport:
		return r, s.whyUnreadable(f)
	case importErr != nil:
		return r, importErr
	case s.options.StartEmpty:
		return reading[T]{value: imported}.afterFallingBack(unconfirmed), nil
	}
	return r, unconfirmedError(f, "the export", unconfirmed)
}

// bestVersion returns the newest of provedVersions.
func (s *State[T]) bestVersion(f statefile.File) (doc chain.Document, ok bool) {
	if proved := s.provedVersions(f); len(proved) > 0 {
		return proved[0], true
	}
	return doc, false
}

// provedVersions returns the versions that this program knows, and whose JSON in a damaged file is proved by a checksum. The newest
// comes first.
func (s *State[T]) provedVersions(f statefile.File) (proved []chain.Document) {
	links := s.version.Links()
	found := make([][]byte, len(links))
	for i, link := range links {
		found[i] = f.Find(link.Name)
	}
	for i, link := range links {
		if found[i] != nil {
			proved = append(proved, chain.Document{Version: link.Name, JSON: found[i]})
			continue
		}
		// A checksum within a version is a proof too. But it does not cover the name, which damage can turn into another version's.
		version := f.Version(link.Name)
		doc := chain.Document{Version: link.Name, JSON: version.JSON}
		isRenamed := slices.ContainsFunc(found, func(other []byte) bool { return bytes.Equal(other, doc.JSON) })
		isChecksummed := link.Checksummed && version.Intact && !isRenamed
		if isChecksummed || (link.Sealed && f.AlmostHasChecksum(doc) && link.Verify(doc.JSON) == nil) {
			proved = append(proved, doc)
		}
	}
	return proved
}

var errNoExport = errors.New("the file has no intact export")

// importExport returns the value in the members that Options.Export wrote.
func (s *State[T]) importExport(f statefile.File) (value T, err error) {
	if f.Export == nil || !f.Export.Intact || s.options.Import == nil {
		return value, errNoExport
	}
	return s.importFile(f.Export.Object)
}

// afterFallingBack returns r with a FellBack event, which makes the next Update keep a copy of the file.
func (r reading[T]) afterFallingBack(lost []string) reading[T] {
	r.payload = nil
	r.events = slices.Insert(r.events, 0, Event{Kind: FellBack, Lost: lost})
	return r
}

// unconfirmedMembers lists the JSON members in which a damaged version differs from its rebuilt form. If it finds none, it returns the
// name of the version.
func (s *State[T]) unconfirmedMembers(f statefile.File, rebuilt []chain.Document) []string {
	for _, doc := range rebuilt {
		damaged := f.Version(doc.Version)
		if damaged.JSON == nil || damaged.Intact {
			continue
		}
		if members := roundtrip.Lost(doc.Version, damaged.JSON, doc.JSON); len(members) > 0 {
			return members
		}
		return []string{doc.Version}
	}
	return []string{s.version.Name()}
}

// unconfirmedError is for a file whose only intact part may lack data.
func unconfirmedError(f statefile.File, intactPart string, members []string) error {
	isInFile := func(version string) bool { return strings.HasPrefix(members[0], version) }
	if !slices.ContainsFunc(f.Names(), isInFile) { // the file may never have had that version
		return fmt.Errorf("%w: only %s is intact, and it may lack some of the stored data", ErrDamaged, intactPart)
	}
	return fmt.Errorf("%w: only %s is intact, and it cannot confirm the data in %q", ErrDamaged, intactPart, listMembers(members))
}

// decodePartlyIntact handles a file that has an intact version, but fails another check and shows no sign of a State. Nothing proves
// that such a file is complete, so it is read only with Options.StartEmpty.
func (s *State[T]) decodePartlyIntact(f statefile.File, text []byte) (r reading[T], err error) {
	// The file's checksum covers its first version. If a later version has none of its own, the file may be intact in another layout.
	lacksChecksum := func(v statefile.Version) bool {
		at := s.indexOf(v.Name)
		return !v.Intact && (at < 0 || !s.version.Links()[at].Checksummed || !statefile.HasChecksumMember(v.JSON))
	}
	if f.Fault == nil && (!statefile.HasChecksumMember(text) || slices.ContainsFunc(f.Versions[1:], lacksChecksum)) {
		return r, fmt.Errorf("%w: the checksum covers only a part of the file, so the file was not changed; "+
			"if a version has its own checksum, mark it as Checksummed, and otherwise set Options.Import", ErrIncompatible)
	}
	best, hasVersion := s.bestVersion(f)
	switch {
	case !hasVersion:
		return r, s.whyUnreadable(f)
	case s.options.StartEmpty:
		r, err = s.decodeDocument(f, best)
		return r.afterFallingBack([]string{s.version.Name()}), err
	case f.Fault != nil:
		return r, fmt.Errorf("%w: %w", ErrDamaged, f.Fault)
	}
	return r, fmt.Errorf("%w: version %s is intact, but another part of the file does not match its checksum", ErrDamaged, best.Version)
}

// legacyIsUnchanged reports whether the legacy part of a State 1 file still has the value that the State wrote there. Options.Import
// does not notice all damage, such as a letter of a name in the wrong case.
func (s *State[T]) legacyIsUnchanged(f statefile.File, imported T) bool {
	return slices.ContainsFunc(s.options.Version.Names(), func(name string) bool {
		doc, err := s.options.Version.EncodeAs(name, imported)
		return err == nil && f.LegacyHad(chain.Document(doc))
	})
}
