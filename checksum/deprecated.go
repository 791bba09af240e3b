package checksum

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
)

// MaxDepth is how deeply a value may be nested.
//
// Deprecated: Whatever is deeper is an error of [Sum].
const MaxDepth = maxDepth

// A Reason says why a value cannot be summed.
//
// Deprecated: Treat every error of [Sum] and [Dump] alike: the type has to change.
type Reason string

// The reasons of an [UnsoundError].
//
// Deprecated: See [Reason].
const (
	SelfContaining Reason = "self-containing" // a map or slice that contains itself
	EndlessPointer Reason = "endless-pointer" // a pointer to a pointer or to an interface
	TooDeep        Reason = "too-deep"        // nesting beyond MaxDepth
	Address        Reason = "address"         // a channel, function, unsafe.Pointer or uintptr
	NaNKey         Reason = "nan-key"         // a map with a NaN as a key
	PointerKey     Reason = "pointer-key"     // a map with pointers or channels as keys
	UnorderedKeys  Reason = "unordered-keys"  // any other map whose keys are not strings or integers
	UnexportedKeys Reason = "unexported-keys" // such a map in an unexported field

	// No error has these two: such values are summed.
	EmptyPointer  Reason = "empty-pointer"
	RenamedInside Reason = "renamed-inside"
)

// UnsoundError reports a part of a value that cannot be summed.
//
// Deprecated: See [Reason].
type UnsoundError struct {
	Path   string // such as `.Entries["a"][2]`; "." is the value itself
	Type   string
	Reason Reason

	steps []pathStep // collected while the dump unwinds, the innermost first
}

type pathStep struct {
	from reflect.Value
	text string
}

func (e *UnsoundError) Error() string {
	switch e.Reason {
	case SelfContaining:
		return fmt.Sprintf("no sound dump: %s of type %q contains itself", e.Path, e.Type)
	case TooDeep:
		return fmt.Sprintf("a %s is nested too deeply to be summed", e.Type)
	}
	return fmt.Sprintf("a %s cannot be summed: JSON has nothing like it", e.Type)
}

func unsupported(v reflect.Value) error {
	e := &UnsoundError{Type: v.Type().String(), Reason: UnorderedKeys}
	switch {
	case v.CanComplex():
		return errors.New(e.Error()) // no Reason fits
	case v.Kind() == reflect.Pointer:
		e.Reason = EndlessPointer
	case v.Kind() != reflect.Map:
		e.Reason = Address
	case v.Type().Key().Kind() == reflect.Pointer || v.Type().Key().Kind() == reflect.Chan:
		e.Reason = PointerKey
	case slices.ContainsFunc(v.MapKeys(), func(key reflect.Value) bool { return key.CanFloat() && math.IsNaN(key.Float()) }):
		e.Reason = NaNKey
	case !v.CanInterface():
		e.Reason = UnexportedKeys
	}
	return e
}

// within adds the step from v towards the cause of err.
func within(err error, v reflect.Value, step string) error {
	if e, ok := err.(*UnsoundError); ok {
		e.steps = append(e.steps, pathStep{v, step})
	}
	return err
}

func keyStep(key reflect.Value) string {
	if key.Kind() == reflect.String {
		return fmt.Sprintf("[%q]", key.String())
	}
	return fmt.Sprintf("[%v]", key)
}

// withPath joins the steps of err, up to where they start to repeat.
func withPath(err error) error {
	e, ok := err.(*UnsoundError)
	if !ok {
		return err
	}
	var path []string
	seen := map[uintptr]bool{}
	for _, step := range slices.Backward(e.steps) {
		if v := step.from; e.Reason == TooDeep && (v.Kind() == reflect.Map || v.Kind() == reflect.Slice) {
			if seen[v.Pointer()] {
				e.Type, e.Reason = v.Type().String(), SelfContaining
				break
			}
			seen[v.Pointer()] = true
		}
		path = append(path, step.text)
	}
	if ends := 12; len(path) > 2*ends {
		path = slices.Replace(path, ends, len(path)-ends, "…")
	}
	e.Path, e.steps = "."+strings.TrimPrefix(strings.Join(path, ""), "."), nil
	return e
}
