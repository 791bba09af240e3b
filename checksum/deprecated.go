package checksum

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// MaxDepth is how deeply a value may be nested.
//
// Deprecated: [Sum] returns an error for a value that is nested more deeply.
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
	EndlessPointer Reason = "endless-pointer" // a chain of more than MaxDepth pointers
	TooDeep        Reason = "too-deep"        // nesting beyond MaxDepth
	Address        Reason = "address"         // a channel, function, unsafe.Pointer or uintptr that is not zero
	NaNKey         Reason = "nan-key"         // a map with a NaN as a key
	PointerKey     Reason = "pointer-key"     // a map with pointers or channels as keys
	UnorderedKeys  Reason = "unordered-keys"  // a map with keys that sort alike
	UnexportedKeys Reason = "unexported-keys" // a map with composite keys in an unexported field
	RenamedInside  Reason = "renamed-inside"  // a renamed type in a key, or in a function or channel type

	EmptyPointer Reason = "empty-pointer" // no error has it: such values are summed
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
	return fmt.Sprintf("cannot compute a reproducible checksum: %s of type %q %s", e.Path, e.Type, map[Reason]string{
		SelfContaining: "contains itself",
		EndlessPointer: "is too long a chain of pointers",
		TooDeep:        "is nested too deeply",
		Address:        "contains an address, which differs between processes",
		NaNKey:         "has a key with a NaN, which cannot be ordered",
		PointerKey:     "has a key with a pointer, which cannot be ordered",
		UnorderedKeys:  "has keys that cannot be ordered",
		UnexportedKeys: "has keys that cannot be sorted in an unexported field",
		RenamedInside:  "uses a renamed type in a place where it cannot be renamed",
	}[e.Reason])
}

func unsoundError(v reflect.Value, why Reason) error {
	return &UnsoundError{Type: v.Type().String(), Reason: why}
}

// addPathStep adds the step from v towards the cause of err.
func addPathStep(err error, v reflect.Value, step string) error {
	if e, ok := err.(*UnsoundError); ok {
		e.steps = append(e.steps, pathStep{v, step})
	}
	return err
}

func keyStep(key reflect.Value) string {
	const long = 64
	switch {
	case key.Kind() == reflect.String && key.Len() > long:
		return fmt.Sprintf("[%q]", key.String()[:long]+"…")
	case key.Kind() == reflect.String:
		return fmt.Sprintf("[%q]", key.String())
	case key.Kind() == reflect.Bool || key.CanInt() || key.CanUint():
		return fmt.Sprintf("[%v]", key)
	}
	return "[…]"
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
