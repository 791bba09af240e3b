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
	verify      *func(*T) error // set by Verified
	seal        *seal[T]        // set by Sealed
	older       *older[T]       // nil for the first version of a chain
}

// older links a version of type T to the versions before it. Its functions convert from and to T.
type older[T any] struct {
	links  []Link                    // the earlier versions, the newest first
	decode func(Document) (T, error) // decodes a document of any earlier version

	// encode converts a value down to the earlier version that is named target, and encodes it. It may change the value. It is nil
	// if there is no down function.
	encode func(value T, target string, cache *roundtrip.Cache) (Document, error)
}

// A Link describes one version of a chain, independently of its Go type.
type Link struct {
	Name        string
	Checksummed bool                    // the version's JSON has a member "checksum" that covers that JSON
	Sealed      bool                    // the version's value has the kubelet's kind of checksum, which is set on encoding
	HasDown     bool                    // the version can be converted to the one before it
	Verify      func(data []byte) error // decodes and verifies data; nil unless the version is Sealed or Verified
	WasGuessed  func(data []byte) bool  // reports whether data that fails Verify is intact, but has forms that Sealed has guessed

	// Convert turns a document of an earlier version into the one that a State writes if this version is its newest.
	Convert func(Document) (Document, error)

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
		previous.encode = func(value New, target string, cache *roundtrip.Cache) (Document, error) {
			old := down(value)
			doc, copies, err := before.marshal(&old, cache, before.copiesToReach(target))
			if errors.Is(err, checksum.ErrCorruptCheckpoint) && !before.IsSealed() {
				err = fmt.Errorf("the down function from %s to %s must seal its result: %w", name, before.Name(), err)
			}
			if err != nil || target == before.Name() {
				return doc, err
			}
			return before.older.encode(copies[0], target, nil)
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

func (v Version[T]) hasDown() bool { return v.older != nil && v.older.encode != nil }

// isChecked reports whether decoded values must pass [Version.check].
func (v Version[T]) isChecked() bool { return v.seal != nil || v.verify != nil }

// Links returns all versions, the newest first.
func (v Version[T]) Links() []Link {
	newest := Link{
		Name:        v.Name(),
		Checksummed: v.checksummed,
		Sealed:      v.IsSealed(),
		HasDown:     v.hasDown(),
		MemberNames: roundtrip.MemberNames[T],
		HasMember:   roundtrip.HasMember[T],
		Dropped:     roundtrip.Dropped[T],
		WasGuessed:  func(data []byte) bool { return v.unmarshalGuessed(data) != nil },
		Convert:     v.convert,
	}
	if v.isChecked() {
		newest.Verify = func(data []byte) error {
			_, err := v.unmarshal(data) // this calls v.check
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
// T. Nil maps in the result become empty ones. They stay nil if v is Sealed or Verified, because a checksum can depend on them.
func (v Version[T]) Decode(d Document) (value T, err error) {
	if d.Version == v.Name() {
		value, err = v.unmarshal(d.JSON)
		if errors.Is(err, checksum.ErrCorruptCheckpoint) {
			if guessed := v.unmarshalGuessed(d.JSON); guessed != nil {
				return *guessed, nil
			}
		}
	} else {
		value, err = v.older.decode(d)
	}
	if !v.isChecked() {
		roundtrip.Fill(&value)
	}
	return value, err
}

// convert implements Link.Convert.
func (v Version[T]) convert(d Document) (Document, error) {
	value, err := v.Decode(d)
	if err != nil {
		return Document{}, err
	}
	roundtrip.Fill(&value) // a State stores empty maps, even in a Sealed version
	return v.EncodeAs(v.Name(), &value)
}

// unmarshal decodes JSON of the version v itself, without any conversion. If v is Sealed or Verified, the value must pass that check.
// Maps that the JSON omits are nil in the result, unless the value passes only with empty maps.
func (v Version[T]) unmarshal(data []byte) (value T, err error) {
	if err = json.Unmarshal(data, &value); err != nil {
		return value, &DecodeError{v.Name(), err}
	}
	if !v.isChecked() {
		return value, nil
	}
	if err = v.check(&value); err == nil {
		return value, nil
	}
	// The JSON does not say whether an omitted map was nil or empty, but the checksum depends on that. Try empty maps too: first
	// everywhere, and then only where a program can make them before it decodes.
	var allEmpty, outerEmpty T
	if json.Unmarshal(data, &allEmpty) != nil || json.Unmarshal(data, &outerEmpty) != nil {
		return value, v.wrapError(err)
	}
	roundtrip.Fill(&allEmpty)
	roundtrip.MakeOmittedMaps(&outerEmpty)
	if v.check(&allEmpty) == nil {
		return allEmpty, nil
	}
	if v.check(&outerEmpty) == nil {
		return outerEmpty, nil
	}
	return value, v.wrapError(err)
}

// check verifies a decoded value against its checksum if v is Sealed, and then with the function that was given to Verified.
func (v Version[T]) check(value *T) error {
	if v.seal != nil {
		if err := v.applySeal(value, checksum.Names.Verify); err != nil {
			return err
		}
	}
	if v.verify == nil {
		return nil
	}
	return (*v.verify)(value)
}

// Caches speed up the next Encode of a similar value.
type Caches struct{ newest, older *roundtrip.Cache }

// NewCaches returns empty caches. The zero Caches remember nothing.
func NewCaches() Caches { return Caches{&roundtrip.Cache{}, &roundtrip.Cache{}} }

// Encode returns the JSON documents of a value: one in the newest version, and then one in the previous version if there is a
// conversion down to it. The documents are valid until the caches are used again.
//
// It also returns copyCount independent copies of the value, as decoded from the newest document. The copies have empty maps in
// place of nil ones, unless the version is Sealed.
func (v Version[T]) Encode(value *T, caches Caches, copyCount int) (docs []Document, decoded []T, err error) {
	if !v.hasDown() {
		newest, decoded, err := v.marshal(value, caches.newest, copyCount)
		return []Document{newest}, decoded, err
	}
	// The conversion down may change its argument, so it gets an extra copy.
	newest, decoded, err := v.marshal(value, caches.newest, copyCount+1)
	if err != nil {
		return []Document{newest}, nil, err
	}
	forCaller, extra := decoded[:copyCount], decoded[copyCount]
	previous, err := v.older.encode(extra, v.older.links[0].Name, caches.older)
	return []Document{newest, previous}, slices.Clone(forCaller), err
}

// EncodeAs returns the JSON document of a value in the version that is named target. That version must be in the chain, and each
// later version must have a down function.
func (v Version[T]) EncodeAs(target string, value *T) (Document, error) {
	doc, copies, err := v.marshal(value, nil, v.copiesToReach(target))
	if err != nil || target == v.Name() {
		return doc, err
	}
	return v.older.encode(copies[0], target, nil)
}

// copiesToReach returns how many copies of a value of version v are needed to encode it as target. A down function may change its
// argument, so it gets a copy.
func (v Version[T]) copiesToReach(target string) int {
	if target == v.Name() {
		return 0
	}
	return 1
}

// marshal encodes value as version v, without converting it to an older version. It fails if encoding would lose a part of the value.
// It also returns copyCount copies of the value, as decoded from the document, which callers can keep or change independently.
func (v Version[T]) marshal(value *T, cache *roundtrip.Cache, copyCount int) (doc Document, decoded []T, err error) {
	if v.seal != nil {
		return v.marshalSealed(value, copyCount)
	}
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

// marshalVerified returns the JSON document of a value that the caller has sealed, and copyCount decoded copies of the value. The
// copies get empty maps, like those of a version without a checksum.
func (v Version[T]) marshalVerified(value *T, copyCount int) (doc Document, decoded []T, err error) {
	doc, decoded, err = v.marshalAndReadBack(value, copyCount)
	if errors.Is(err, checksum.ErrCorruptCheckpoint) {
		err = fmt.Errorf("%w; set the checksum first, with Names.Seal on the same data that the verify function checks; "+
			"if you did, see the documentation of migrate.Version.Verified on times and empty maps", err)
	}
	for i := range decoded {
		roundtrip.Fill(&decoded[i])
	}
	return doc, decoded, err
}

// marshalAndReadBack returns the JSON document of a value that contains its checksum, and copyCount decoded copies of the value. It
// fails unless the decoded value passes [Version.check], which shows that encoding has lost nothing.
//
// It encodes with package json directly. Package roundtrip would write nil maps as empty ones, which changes the value's checksum.
func (v Version[T]) marshalAndReadBack(value *T, copyCount int) (doc Document, decoded []T, err error) {
	doc.Version = v.Name()
	doc.JSON, err = json.Marshal(value)
	if err != nil {
		return doc, nil, v.wrapError(err)
	}
	decoded = make([]T, max(copyCount, 1)) // decode at least once, because that verifies the checksum
	for i := range decoded {
		decoded[i], err = v.unmarshal(doc.JSON)
		if err != nil {
			return doc, nil, err
		}
	}
	return doc, decoded[:copyCount], nil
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
