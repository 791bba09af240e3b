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

// A Document is the JSON of a value in one version of its schema.
type Document struct {
	Version string // the name of that version, such as "v2"
	JSON    []byte
}

// A Version is the type T with its version name, and the chain of all earlier versions. It is comparable.
type Version[T any] struct {
	name        string          // empty stands for "v1"
	checksummed bool            // set by Checksummed
	verify      *func(*T) error // set by Verified; nil if decoded values are not checked
	older       *older[T]       // nil for the first version of a chain
}

// older links a version of type T to the versions before it. Its functions convert from and to T.
type older[T any] struct {
	links  []Link                                      // the earlier versions, the newest first
	decode func(Document) (T, error)                   // decodes a document of any earlier version
	encode func(T, *roundtrip.Cache) (Document, error) // encodes in the previous version; nil if that one is not written
}

// A Link describes one version of a chain, independently of its Go type.
type Link struct {
	Name        string
	Checksummed bool                    // the version's JSON has a member "checksum" that covers that JSON
	Verify      func(data []byte) error // decodes data and calls the function given to Version.Verified; nil without one

	// These are the functions of the same names in package roundtrip, for the version's Go type.
	MemberNames func() []string
	HasMember   func(name string) bool
	Dropped     func(root string, data []byte) ([]string, error)
}

var namePattern = regexp.MustCompile(`^v[1-9][0-9]{0,8}((alpha|beta)[1-9][0-9]{0,8})?$`)

// IsName reports whether s has the form of a version's name, such as "v1" or "v2beta1".
func IsName(s string) bool { return namePattern.MatchString(s) }

// First returns the first version of a chain, which has the given name and the Go type T. This implements migrate.First.
func First[T any](name string) Version[T] { return Version[T]{name: name} }

// Next returns the version that follows before in a chain, under the given name. up converts an old value to the new type, and
// down converts a new value to the old type. If down is nil, the older version is read but not written. This implements
// migrate.Next.
func Next[Old, New any](before Version[Old], name string, up func(Old) (New, error), down func(New) Old) Version[New] {
	previous := &older[New]{links: before.Links()}
	previous.decode = func(doc Document) (New, error) { return decodeAndConvert(doc, before, name, up) }
	if down != nil {
		previous.encode = func(value New, cache *roundtrip.Cache) (Document, error) {
			const noCopies = 0
			old := down(value)
			doc, _, err := before.marshal(&old, cache, noCopies)
			if errors.Is(err, checksum.ErrCorruptCheckpoint) {
				err = fmt.Errorf("the down function from %s to %s must seal its result: %w", name, before.Name(), err)
			}
			return doc, err
		}
	}
	return Version[New]{name: name, older: previous}
}

// decodeAndConvert decodes doc as the previous version of a chain, and then converts the value to the next version, which is named
// nextName. doc may also be of a still earlier version. If the conversion fails, the error is a *StepError.
func decodeAndConvert[Old, New any](
	doc Document, previous Version[Old], nextName string, convert func(Old) (New, error),
) (value New, err error) {
	old, err := previous.Decode(doc)
	if err != nil {
		return value, err
	}
	value, err = convert(old)
	if errors.Is(err, checksum.ErrCorruptCheckpoint) && doc.Version == previous.Name() {
		// convert may verify a checksum that was computed with nil maps, but Decode has made those maps empty. Try again with nil maps.
		if withNilMaps, decodeErr := previous.unmarshal(doc.JSON); decodeErr == nil {
			value, err = convert(withNilMaps)
		}
	}
	if err != nil {
		return value, &StepError{From: previous.Name(), To: nextName, Err: err}
	}
	return value, nil
}

// Verified returns v with a function that checks each decoded value of this version, usually against a checksum within the value.
// A nil verify removes the check. This implements migrate.Version.Verified.
func (v Version[T]) Verified(verify func(*T) error) Version[T] {
	v.verify = nil
	if verify != nil {
		v.verify = &verify // a pointer, because a func field would keep Versions from being compared with ==
	}
	return v
}

// Checksummed returns v marked as a version whose JSON has a member "checksum" with the checksum of that same JSON. Encode fills
// in that member. This implements migrate.Version.Checksummed.
func (v Version[T]) Checksummed() Version[T] {
	v.checksummed = true
	return v
}

// Name returns the name of the newest version in the chain. A Version without a name is "v1".
func (v Version[T]) Name() string { return cmp.Or(v.name, "v1") }

// Links returns all versions, the newest first.
func (v Version[T]) Links() []Link {
	newest := Link{
		Name:        v.Name(),
		Checksummed: v.checksummed,
		MemberNames: roundtrip.MemberNames[T],
		HasMember:   roundtrip.HasMember[T],
		Dropped:     roundtrip.Dropped[T],
	}
	if v.verify != nil {
		newest.Verify = func(data []byte) error {
			_, err := v.unmarshal(data) // this calls v.verify
			return err
		}
	}
	links := []Link{newest}
	if v.older != nil {
		links = append(links, v.older.links...)
	}
	return links
}

// Decode returns the value in a document, which must be of a version in the chain. A document of an older version is converted to
// T. Nil maps in the result become empty ones. They stay nil if v has a verify function, because a checksum can depend on them.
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

// unmarshal decodes JSON of the version v itself, without any conversion. If v has a verify function, the value must pass it.
// Maps that the JSON omits are nil in the result, unless the value passes only with empty maps.
func (v Version[T]) unmarshal(data []byte) (value T, err error) {
	if err = json.Unmarshal(data, &value); err != nil {
		return value, &DecodeError{v.Name(), err}
	}
	if v.verify == nil {
		return value, nil
	}
	verify := *v.verify
	if err = verify(&value); err == nil {
		return value, nil
	}
	// The JSON does not say whether an omitted map was nil or empty, but the checksum depends on that. Try empty maps too.
	var withEmptyMaps T
	if json.Unmarshal(data, &withEmptyMaps) == nil {
		roundtrip.Fill(&withEmptyMaps)
		if verify(&withEmptyMaps) == nil {
			return withEmptyMaps, nil
		}
	}
	return value, v.wrapError(err)
}

// Caches speed up the next Encode of a similar value.
type Caches struct{ newest, older *roundtrip.Cache }

// NewCaches returns empty caches. The zero Caches remember nothing.
func NewCaches() Caches { return Caches{&roundtrip.Cache{}, &roundtrip.Cache{}} }

// Encode returns the JSON documents of a value: one in the newest version, and then one in the previous version if there is a
// conversion down to it. The documents are valid until the caches are used again.
//
// It also returns copyCount independent copies of the value, as decoded from the newest document. The copies always have empty maps
// in place of nil ones. In this they can differ from the result of Decode, which keeps nil maps if the version is Verified.
func (v Version[T]) Encode(value *T, caches Caches, copyCount int) (docs []Document, decoded []T, err error) {
	writesPrevious := v.older != nil && v.older.encode != nil
	if !writesPrevious {
		newest, decoded, err := v.marshal(value, caches.newest, copyCount)
		return []Document{newest}, decoded, err
	}
	// The conversion down may change its argument, so it gets an extra copy.
	newest, decoded, err := v.marshal(value, caches.newest, copyCount+1)
	if err != nil {
		return []Document{newest}, nil, err
	}
	forCaller, extra := decoded[:copyCount], decoded[copyCount]
	previous, err := v.older.encode(extra, caches.older)
	return []Document{newest, previous}, slices.Clone(forCaller), err
}

// marshal encodes value as version v, without converting it to an older version. It fails if encoding would lose a part of the value.
// It also returns copyCount copies of the value, as decoded from the document, which callers can keep or change independently.
func (v Version[T]) marshal(value *T, cache *roundtrip.Cache, copyCount int) (doc Document, decoded []T, err error) {
	if v.verify != nil {
		return v.marshalVerified(value, copyCount)
	}
	doc.Version = v.Name()
	doc.JSON, decoded, err = roundtrip.MarshalCached(cache, value, copyCount)
	if err == nil && v.checksummed {
		doc.JSON, err = setOwnChecksum(doc.JSON)
	}
	return doc, decoded, v.wrapError(err)
}

// marshalVerified returns the JSON document of a value whose version has a verify function, and copyCount decoded copies of the
// value. It fails unless the decoded value passes that function, which shows that encoding has lost nothing.
//
// It encodes with package json directly. Package roundtrip would write nil maps as empty ones, which changes the value's checksum.
func (v Version[T]) marshalVerified(value *T, copyCount int) (doc Document, decoded []T, err error) {
	doc.Version = v.Name()
	doc.JSON, err = json.Marshal(value)
	if err != nil {
		return doc, nil, v.wrapError(err)
	}
	decoded = make([]T, max(copyCount, 1)) // decode at least once, because that verifies the checksum
	for i := range decoded {
		decoded[i], err = v.Decode(doc)
		// Decode leaves the nil maps of such a version nil. The copies get empty maps, like those of any other version.
		roundtrip.Fill(&decoded[i])
		if err != nil {
			break
		}
	}
	if errors.Is(err, checksum.ErrCorruptCheckpoint) {
		err = fmt.Errorf("%w; before you encode a value, set its checksum with Names.Seal(&value, &value.Checksum); "+
			"if you did, look for a time.Time that is not in UTC or a resource.Quantity, which can change in decoding, "+
			"and use UTC or a string instead; also give each empty map or slice with the tag omitempty the value that the old program has after decoding: "+
			"empty if that program initializes the field first, and nil otherwise; "+
			"initialize the same fields in the function that you pass to Verified", err)
	}
	return doc, decoded[:copyCount], err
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
