package chain

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
)

// A seal describes the kubelet's kind of checksum in a value of type T.
type seal[T any] struct {
	names checksum.Names
	sum   func(*T) *checksum.Checksum

	examined atomic.Bool // warnOfGuesses has run
}

var (
	errNoSealField          = errors.New("the function that is passed to Sealed must return the address of the checksum field")
	errSealedAndChecksummed = errors.New("a version cannot be both Sealed and Checksummed")
)

// Sealed returns v marked as a version whose values contain the kubelet's kind of checksum, in the field that sum returns. This
// implements migrate.Version.Sealed.
func (v Version[T]) Sealed(names checksum.Names, sum func(*T) *checksum.Checksum) Version[T] {
	v.seal = &seal[T]{names: names, sum: sum}
	return v
}

// IsSealed reports whether the newest version in the chain is Sealed.
func (v Version[T]) IsSealed() bool { return v.seal != nil }

// marshalSealed returns the JSON document of a value whose version is Sealed, and copyCount decoded copies of the value. The copies
// keep their nil maps, because the bytes of an older Sealed version depend on them.
func (v Version[T]) marshalSealed(value *T, copyCount int) (doc Document, decoded []T, err error) {
	sealed, err := v.sealedCopy(value)
	if err != nil {
		return Document{Version: v.Name()}, nil, v.wrapError(err)
	}
	doc, decoded, err = v.marshalAndReadBack(&sealed, copyCount)
	v.warnOfGuesses(doc.JSON)
	if errors.Is(err, checksum.ErrCorruptCheckpoint) {
		err = fmt.Errorf("%w; the value changes when it is decoded; see the documentation of migrate.Version.Sealed", err)
	}
	return doc, decoded, err
}

// sealedCopy returns the value as a reader will have it after decoding, with its checksum set. The copy shares nothing with value.
func (v Version[T]) sealedCopy(value *T) (sealed T, err error) {
	// The checksum covers the decoded copy, so it cannot show that encoding has lost something.
	if _, _, err := roundtrip.Marshal(value); err != nil {
		return sealed, err
	}
	data, err := json.Marshal(value)
	if err != nil {
		return sealed, err
	}
	if err := json.Unmarshal(data, &sealed); err != nil {
		return sealed, err
	}
	// The JSON does not show whether the reader makes its maps before it decodes. An empty map in the value suggests that it does.
	if roundtrip.HasMadeOmittedMap(value) {
		roundtrip.MakeOmittedMaps(&sealed)
	}
	return sealed, v.applySeal(&sealed, checksum.Names.Seal)
}

// applySeal calls action, which is Names.Seal or Names.Verify, for a value of a Sealed version.
func (v Version[T]) applySeal(value *T, action func(checksum.Names, any, *checksum.Checksum) error) error {
	if v.checksummed {
		return errSealedAndChecksummed
	}
	if v.seal.sum == nil {
		return errNoSealField
	}
	// The kubelet sums a pointer to its struct. A second pointer would change the checksum.
	pointer := reflect.ValueOf(value)
	if inner := pointer.Elem(); inner.Kind() == reflect.Pointer {
		if inner.IsNil() { // the JSON was null
			inner.Set(reflect.New(inner.Type().Elem()))
		}
		pointer = inner
	}
	field := v.seal.sum(value)
	if field == nil {
		return errNoSealField
	}
	return action(v.seal.names, pointer.Interface(), field)
}
