package chain

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
)

// If sum does not set the form of an omitted map or slice, a Sealed version guesses it. A slice counts as nil. For a map, the version
// accepts both checksums, and writes that of nil. But if the value has such a map that is empty and not nil, all omitted maps count as
// empty. The maps of a type with its own JSON methods are left as those methods decode them.

// warnedTypes has the types for which warnOfGuesses has logged its warning.
var warnedTypes sync.Map

// warnOfGuesses logs a warning if a Sealed version has to guess whether an omitted map or slice is nil or empty. That is not an error,
// because the guess is right for some programs. written is a document of that version.
func (v Version[T]) warnOfGuesses(written []byte) {
	if v.seal.examined.Swap(true) {
		return
	}
	guessed, ok := v.seal.guessedFields([]byte("{}"))
	if !ok { // sum relies on something that only real values have
		guessed, _ = v.seal.guessedFields(written)
	}
	if len(guessed) == 0 {
		return
	}
	typ := reflect.TypeFor[T]()
	if typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if _, warned := warnedTypes.LoadOrStore(typ, nil); warned {
		return
	}

	var paths []string
	for _, field := range guessed {
		paths = append(paths, field.Path)
	}
	example := "c." + paths[0]
	if typ != reflect.TypeFor[T]() {
		example = "(*c)." + paths[0]
	}
	// The example is meant for the type's own package, where that package's name is not written.
	ownPackage, _, _ := strings.Cut(typ.String(), ".")
	exampleType := regexp.MustCompile(`\b`+regexp.QuoteMeta(ownPackage)+`\.`).ReplaceAllString(guessed[0].Type.String(), "")
	slog.Warn(fmt.Sprintf("migrate: other programs may reject files of version %s (%s), "+
		"because Sealed has to guess whether these omitempty fields are nil or empty: %s. "+
		"Set each field in the function sum that you pass to Sealed. "+
		"If the file's reader initializes the field before it decodes, as the kubelet does, write: if len(%[4]s) == 0 { %[4]s = %[5]s{} }. "+
		"If the reader leaves the field nil, use nil in place of the empty value. "+
		"If the field is behind a pointer, skip the field while that pointer is nil.",
		v.Name(), typ, strings.Join(paths, ", "), example, exampleType))
}

// guessedFields returns the omitted maps and slices whose form sum does not set. It gives sum two values that are decoded from
// data, one with nil in all these fields and one with empty ones. ok is false if sum panics or refuses such a value.
func (s *seal[T]) guessedFields(data []byte) (guessed []roundtrip.OmittedField, ok bool) {
	fields := roundtrip.OmittedFields[T]()
	if len(fields) == 0 {
		return nil, true
	}
	defer func() { _ = recover() }()

	var withNil, withEmpty T
	if json.Unmarshal(data, &withNil) != nil || json.Unmarshal(data, &withEmpty) != nil {
		return nil, false
	}
	nilValue, emptyValue := reflect.ValueOf(&withNil).Elem(), reflect.ValueOf(&withEmpty).Elem()
	for _, field := range fields {
		field.In(nilValue).SetZero()
		field.MakeIn(emptyValue)
	}
	if s.sum(&withNil) == nil || s.sum(&withEmpty) == nil {
		return nil, false
	}
	for _, field := range fields {
		if field.IsNilIn(nilValue) != field.IsNilIn(emptyValue) {
			guessed = append(guessed, field)
		}
	}
	return guessed, true
}

// maxMixedForms limits the fields whose forms are combined. Each field doubles the work for a corrupt file, and the chance that its
// checksum matches by accident. With more fields, a file can be rejected if it was written while only some of the forms were set.
const maxMixedForms = 6

// unmarshalGuessed decodes a document that was written while Sealed still guessed whether some maps or slices were nil or empty. It
// returns nil if no guess makes the checksum match.
func (v Version[T]) unmarshalGuessed(data []byte) *T {
	var withNil, withEmpty T
	if v.seal == nil || json.Unmarshal(data, &withNil) != nil || json.Unmarshal(data, &withEmpty) != nil {
		return nil
	}
	roundtrip.MakeOmittedMaps(&withEmpty)
	for _, guess := range []*T{&withNil, &withEmpty} {
		// The first round collects in paths the fields whose form now differs from the guess. The release that wrote the document may
		// already have set some of these forms, so each combination is tried. Bit i of alreadySet stands for paths[i].
		var paths []string
		for alreadySet := 0; alreadySet < 1<<min(len(paths), maxMixedForms); alreadySet++ {
			wasGuessed := func(path string) bool {
				if !slices.Contains(paths, path) {
					paths = append(paths, path)
				}
				return alreadySet>>slices.Index(paths, path)&1 == 0
			}
			if value := v.unmarshalWithForms(data, guess, wasGuessed); value != nil {
				return value
			}
		}
	}
	return nil
}

// unmarshalWithForms decodes data, and verifies it with the forms that the chosen fields have in guess. It returns nil if that fails.
// The result has the forms that sum sets.
func (v Version[T]) unmarshalWithForms(data []byte, guess *T, isChosen func(path string) bool) *T {
	value := new(T)
	if json.Unmarshal(data, value) != nil {
		return nil
	}
	err := v.applySeal(value, func(names checksum.Names, doc any, sum *checksum.Checksum) error {
		roundtrip.CopyForms(value, guess, isChosen)
		return names.Verify(doc, sum)
	})
	if err != nil {
		return nil
	}
	v.seal.sum(value)
	if v.verify == nil || (*v.verify)(value) == nil {
		return value
	}
	roundtrip.CopyForms(value, guess, isChosen) // verify may have a checksum of its own, which covers the guessed forms
	if (*v.verify)(value) != nil {
		return nil
	}
	v.seal.sum(value)
	return value
}
