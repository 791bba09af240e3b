package migrate

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// DecodeError reports a document that is not JSON of its version's type. It has the fields
// Version and Err, and the methods Error and Unwrap.
//
// Deprecated: Use errors.As with the errors of encoding/json.
type DecodeError = chain.DecodeError

// StepError reports a failed conversion. It has the fields From, To and Err, and the methods
// Error and Unwrap.
//
// Deprecated: Use errors.Is with the error that the step returns.
type StepError = chain.StepError

// UnknownVersionError reports a version that is not in the chain and does not look newer.
//
// Deprecated: Look the version up in [Version.Names].
type UnknownVersionError struct {
	Found string
	Known []string // the oldest first
}

func (e *UnknownVersionError) Error() string {
	return fmt.Sprintf("version %q is not known here, only %q", e.Found, reversed(e.Known))
}

// NewerVersionError reports a version with a higher number than the newest of the chain.
//
// Deprecated: Look the version up in [Version.Names]. A State returns checkpoint.ErrNewer.
type NewerVersionError struct {
	Found, Newest string

	unknown *UnknownVersionError
}

func (e *NewerVersionError) Error() string {
	if e.unknown != nil {
		return e.unknown.Error()
	}
	return fmt.Sprintf("version %q is newer than %q", e.Found, e.Newest)
}

func unknownVersion(found string, names []string) error {
	err := &UnknownVersionError{found, reversed(names)}
	var number, newest int
	if _, bad := fmt.Sscanf(names[0], "v%d", &newest); bad == nil && IsName(found) {
		if _, bad := fmt.Sscanf(found, "v%d", &number); bad == nil && number > newest {
			return &NewerVersionError{found, names[0], err}
		}
	}
	return err
}

func reversed(names []string) []string {
	names = slices.Clone(names)
	slices.Reverse(names)
	return names
}

// Loss describes data that a document loses when it is converted to another version.
//
// Deprecated: Only kubelet.Migrate uses it. A State lists paths in checkpoint.Event.Lost.
type Loss struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}

// Lost is a Loss and the versions between which it arose.
//
// Deprecated: Nothing returns it. A State lists paths in checkpoint.Event.Lost.
type Lost struct {
	Loss
	From string `json:"from"`
	To   string `json:"to"`
}

func (l Lost) String() string {
	return fmt.Sprintf("%s (%s to %s): %s", l.Path, l.From, l.To, l.Reason)
}
