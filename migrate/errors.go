package migrate

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// DecodeError is returned if a document is not JSON of its version's type. Its field Version names that version. Its field Err
// has the decoder's error. It has the methods Error and Unwrap.
type DecodeError = chain.DecodeError

// StepError is returned if the conversion to the next version fails. Its fields From and To name the two versions. Its field Err
// has the error of the function that was passed to [Next]. It has the methods Error and Unwrap.
type StepError = chain.StepError

// UnknownVersionError is returned by [Version.Decode] and [Version.EncodeAs] for a version that is not in the chain and does not look
// newer.
type UnknownVersionError struct {
	Found string
	Known []string // the oldest first
}

func (e *UnknownVersionError) Error() string {
	return fmt.Sprintf("version %q is not known here, only %q", e.Found, reversed(e.Known))
}

// NewerVersionError is returned by [Version.Decode] and [Version.EncodeAs] for a version with a higher number than the newest of
// the chain, as after a rollback. A checkpoint.State returns checkpoint.ErrNewer instead.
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
