package checksum

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// CorruptCheckpointError reports that the stored checksum differs from the checksum of the data. errors.Is matches any two of these
// errors, as values or as pointers, regardless of their fields. To get the checksums from an error of this package, use errors.As with
// a variable of type *CorruptCheckpointError. The errors of other packages, such as kubelet.ReadError, may match only in errors.Is.
type CorruptCheckpointError struct {
	ActualCS   uint64 // computed from the content
	ExpectedCS uint64 // stored beside it
}

// ErrCorruptCheckpoint is for code that was written for Kubernetes 1.30 or earlier, where this error was a plain value.
// errors.Is(err, ErrCorruptCheckpoint) is true for every [CorruptCheckpointError]. Do not compare it with ==.
var ErrCorruptCheckpoint error = CorruptCheckpointError{}

// Error returns the same text as the kubelet, because people search logs for it. The text does not include the checksums.
func (CorruptCheckpointError) Error() string {
	return "checkpoint is corrupted"
}

// Is reports whether target is a CorruptCheckpointError or a pointer to one.
func (CorruptCheckpointError) Is(target error) bool {
	switch target.(type) {
	case CorruptCheckpointError, *CorruptCheckpointError:
		return true
	}
	return false
}

// A Reason says why a value cannot be summed.
type Reason string

// The reasons of an [UnsoundError].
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
)

// UnsoundError is returned by [Sum] and [Dump] if a part of a value has no reproducible text. Change the type or the value of
// that part.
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
