// Package chain implements migrate.Version. It is a separate package so that package checkpoint can use parts that are not public.
package chain

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
)

// A Document is a value in one of its versions.
type Document struct {
	Version string
	JSON    []byte
}

// A Version is the type T with its version name, and the chain of all earlier versions. It is comparable.
type Version[T any] struct {
	name        string
	checksummed bool
	verify      *func(*T) error
	older       *older[T]
}

// older links a version of type T to the versions before it. Its functions convert from and to T.
type older[T any] struct {
	links  []Link
	decode func(Document) (T, error)
	encode func(T, *roundtrip.Cache) (Document, error)
}

// A Link describes one version of a chain, independently of its Go type.
type Link struct {
	Name        string
	Checksummed bool                    // it has a checksum of its JSON within it
	Verify      func(data []byte) error // nil unless it is Verified
	MemberNames func() []string
	HasMember   func(name string) bool
	Dropped     func(root string, data []byte) ([]string, error)
}

var name = regexp.MustCompile(`^v[1-9][0-9]{0,8}((alpha|beta)[1-9][0-9]{0,8})?$`)

// IsName reports whether a string has the form of a version's name.
func IsName(s string) bool { return name.MatchString(s) }

// First returns the first version of a chain, which has the given name and the Go type T. This implements migrate.First.
func First[T any](name string) Version[T] { return Version[T]{name: name} }

// Next returns the version that follows before in a chain, under the given name. up converts an old value to the new type, and
// down converts a new value to the old type. If down is nil, the older version is read but not written. This implements
// migrate.Next.
func Next[Old, New any](before Version[Old], name string, up func(Old) (New, error), down func(New) Old) Version[New] {
	o := &older[New]{links: before.Links()}
	o.decode = func(d Document) (value New, err error) {
		old, err := before.Decode(d)
		if err != nil {
			return value, err
		}
		value, err = up(old)
		if errors.Is(err, checksum.ErrCorruptCheckpoint) && d.Version == before.Name() {
			// up may verify a checksum that was computed with nil maps, which Decode has made empty. Try again without that.
			if old, derr := before.unmarshal(d.JSON); derr == nil {
				value, err = up(old)
			}
		}
		if err != nil {
			err = &StepError{before.Name(), name, err}
		}
		return value, err
	}
	if down != nil {
		o.encode = func(value New, cache *roundtrip.Cache) (Document, error) {
			old := down(value)
			d, _, err := before.marshal(&old, cache, 0)
			return d, err
		}
	}
	return Version[New]{name: name, older: o}
}

// Verified returns v with a function that checks each decoded value of this version, usually against a checksum within the value.
// A nil verify removes the check. This implements migrate.Version.Verified.
func (v Version[T]) Verified(verify func(*T) error) Version[T] {
	v.verify = nil
	if verify != nil {
		v.verify = &verify
	}
	return v
}

// Checksummed returns v marked as a version whose JSON has a member "checksum" with the checksum of that same JSON. Encode fills
// in that member. This implements migrate.Version.Checksummed.
func (v Version[T]) Checksummed() Version[T] {
	v.checksummed = true
	return v
}

// Name returns the name of the newest version.
func (v Version[T]) Name() string { return cmp.Or(v.name, "v1") }

// Links returns all versions, the newest first.
func (v Version[T]) Links() []Link {
	links := []Link{{
		Name: v.Name(), Checksummed: v.checksummed,
		MemberNames: roundtrip.MemberNames[T], HasMember: roundtrip.HasMember[T], Dropped: roundtrip.Dropped[T],
	}}
	if v.verify != nil {
		links[0].Verify = func(data []byte) error { _, err := v.unmarshal(data); return err }
	}
	if v.older != nil {
		links = append(links, v.older.links...)
	}
	return links
}

// Decode returns the value in a document, which must be of a version in the chain. A document of an older version is converted to
// T. Nil maps become empty ones, unless v is Verified: its check may depend on which maps are nil.
func (v Version[T]) Decode(d Document) (value T, err error) {
	if d.Version == v.Name() {
		value, err = v.unmarshal(d.JSON)
	} else {
		value, err = v.older.decode(d)
	}
	if v.verify == nil {
		roundtrip.Fill(&value)
	}
	return value, err
}

// unmarshal decodes JSON of this very version, and checks it if the version is Verified. Nil maps stay nil, unless the check
// passes only with empty ones.
func (v Version[T]) unmarshal(data []byte) (value T, err error) {
	if err = json.Unmarshal(data, &value); err != nil {
		return value, &DecodeError{v.Name(), err}
	}
	if v.verify == nil {
		return value, nil
	}
	if err = (*v.verify)(&value); err != nil {
		// The file does not say whether an omitted map was nil or empty, but the checksum does.
		var filled T
		if json.Unmarshal(data, &filled) == nil {
			roundtrip.Fill(&filled)
			if (*v.verify)(&filled) == nil {
				return filled, nil
			}
		}
	}
	return value, v.wrapError(err)
}

// Caches speed up the next Encode of a similar value.
type Caches struct{ newest, older *roundtrip.Cache }

// NewCaches returns empty caches. The zero Caches remember nothing.
func NewCaches() Caches { return Caches{&roundtrip.Cache{}, &roundtrip.Cache{}} }

// Encode returns the document of a value in the newest version, followed by that in the previous version if there is a conversion
// down to it. It also returns the requested number of independent copies of the value, as decoded from the newest document. The
// documents are valid until the caches are used again.
func (v Version[T]) Encode(value *T, caches Caches, copies int) (docs []Document, backs []T, err error) {
	if v.older == nil || v.older.encode == nil {
		newest, backs, err := v.marshal(value, caches.newest, copies)
		return []Document{newest}, backs, err
	}
	newest, backs, err := v.marshal(value, caches.newest, copies+1) // down may edit its argument
	if err != nil {
		return []Document{newest}, nil, err
	}
	before, err := v.older.encode(backs[copies], caches.older)
	return []Document{newest, before}, slices.Clone(backs[:copies]), err
}

// marshal returns the document of a value in this version, and that many independent copies of the value as decoded from the
// document. It fails if encoding would lose a part of the value.
func (v Version[T]) marshal(value *T, cache *roundtrip.Cache, copies int) (d Document, backs []T, err error) {
	d.Version = v.Name()
	if v.verify == nil {
		d.JSON, backs, err = roundtrip.MarshalCached(cache, value, copies)
		if err == nil && v.checksummed {
			d.JSON, err = setOwnChecksum(d.JSON)
		}
		return d, backs, v.wrapError(err)
	}
	// Nil maps must stay nil here. Instead of comparing values, the version's own checksum shows that nothing is lost.
	d.JSON, err = json.Marshal(value)
	if err != nil {
		return d, nil, v.wrapError(err)
	}
	backs = make([]T, max(copies, 1)) // decode at least once, because that verifies the checksum
	for i := 0; err == nil && i < len(backs); i++ {
		backs[i], err = v.Decode(d)
		roundtrip.Fill(&backs[i])
	}
	if errors.Is(err, checksum.ErrCorruptCheckpoint) {
		err = fmt.Errorf("%w; before you encode a value, set its checksum with Names.Seal(&value, &value.Checksum)", err)
	}
	return d, backs[:copies], err
}

func (v Version[T]) wrapError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("version %s: %w", v.Name(), err)
}

// DecodeError reports a document that is not JSON of its version's type.
type DecodeError struct {
	Version string
	Err     error
}

func (e *DecodeError) Error() string { return fmt.Sprintf("version %s: %v", e.Version, e.Err) }
func (e *DecodeError) Unwrap() error { return e.Err }

// StepError reports a failed conversion to the next version.
type StepError struct {
	From, To string
	Err      error
}

func (e *StepError) Error() string {
	return fmt.Sprintf("from version %s to %s: %v", e.From, e.To, e.Err)
}
func (e *StepError) Unwrap() error { return e.Err }
