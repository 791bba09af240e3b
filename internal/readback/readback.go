// Package readback finds out whether the bytes of a checkpoint would be read as corrupt, before they are written.
//
// The program's own reader starts from a value that this package cannot know, such as the result of a constructor. The program may
// even read the bytes with another type. A wrong checksum in a scratch value is therefore only a suspicion. [Checker.Check] refuses
// the bytes only if it can rule out those explanations.
//
// The methods of a checkpoint are called only on private copies, never on the caller's value.
package readback

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"time"

	"github.com/kubeckpt/ckpt/checksum"
)

// Checkpoint has the methods of checkpoint.Checkpoint.
type Checkpoint interface {
	MarshalCheckpoint() ([]byte, error)
	UnmarshalCheckpoint(blob []byte) error
	VerifyChecksum() error
}

// maxStalls is how many checks of a type may run out of time in a row. After that, the type's methods are assumed to wait for
// something that the caller holds, and the type is no longer checked.
const maxStalls = 3

// A Checker serves one goroutine at a time. Its zero value is ready for use.
type Checker struct {
	stalls map[reflect.Type]int
}

var errStalled = errors.New("the check has run out of time")

// Check returns an error if data, the result of written.MarshalCheckpoint, would not match its checksum when it is read. It returns
// nil if the checksum would match, or if it cannot tell.
func (c *Checker) Check(written Checkpoint, data []byte) error {
	typ := reflect.TypeOf(written)
	if c.stalls[typ] == maxStalls {
		return nil
	}
	err := check(written, bytes.Clone(data)) // a stalled check outlives this call, and the caller may reuse data
	if err != errStalled {
		delete(c.stalls, typ)
		return err
	}
	if c.stalls == nil {
		c.stalls = map[reflect.Type]int{}
	}
	c.stalls[typ]++
	return nil
}

// check is like [Checker.Check], but returns errStalled if it runs out of time.
func check(written Checkpoint, data []byte) error {
	limit := time.Second + time.Duration(len(data))*4*time.Microsecond

	// The written value without its entries is the best guess at what a constructor returns.
	decoded, err := snapshot(written, withoutEntries)
	if decoded == nil {
		return err
	}
	suspect, err := within(limit, func() bool { return read(decoded, data) == mismatch })
	if !suspect {
		return err
	}

	original, err := snapshot(written, withEntries)
	if original == nil {
		return err
	}
	refusal, err := within(limit, func() error { return confirm(original, decoded, data) })
	if err != nil {
		return err
	}
	return refusal
}

// confirm returns an error if it can prove that storing original as data has broken its checksum. decoded has read data, and has
// found a mismatch. Both values are private copies.
func confirm(original, decoded Checkpoint, data []byte) error {
	// The program may start from a zero value, or from a value that already has entries.
	if read(zeroLike(original), data) == verified || read(clone(original, withEntries), data) != mismatch {
		return nil
	}
	// If the decoder adds to a number, it has added to the written one.
	again := clone(decoded, withoutEntries)
	if read(again, data) != mismatch || !reflect.DeepEqual(again, decoded) {
		return nil
	}
	// JSON keeps the number of entries. If that number differs, a constructor may supply the rest.
	changes := compare(original, decoded)
	if changes.resized {
		return nil
	}
	// A copy can behave unlike the caller's value, for example if a method compares addresses. So the copy must fail too.
	sealed := clone(original, withEntries)
	rewritten, err := sealed.MarshalCheckpoint()
	if err != nil || read(clone(original, withoutEntries), rewritten) != mismatch {
		return nil
	}
	// The bytes may be meant for another type. Either of these results shows that they are meant for this one.
	if isJSONOfIntact(sealed, rewritten) || (!changes.dropped && readsBack(decoded)) {
		return changes.refusal()
	}
	return nil
}

// isJSONOfIntact reports whether data is simply the JSON of c, and c matches its own checksum.
func isJSONOfIntact(c Checkpoint, data []byte) bool {
	plain, err := json.Marshal(c)
	return err == nil && bytes.Equal(plain, data) && c.VerifyChecksum() == nil
}

// readsBack reports whether the methods of c can read what they write for c.
func readsBack(c Checkpoint) bool {
	data, err := c.MarshalCheckpoint()
	return err == nil && read(clone(c, withoutEntries), data) == verified
}

// An outcome is the result of reading bytes into a scratch value.
type outcome int

const (
	unknown  outcome = iota // there is no scratch value, it cannot decode the bytes, or a method panics
	verified                // the checksum matches
	mismatch                // the checksum does not match
)

// read does what GetCheckpoint does. scratch may be nil.
func read(scratch Checkpoint, data []byte) (result outcome) {
	if scratch == nil {
		return unknown
	}
	defer func() { _ = recover() }()
	err := scratch.UnmarshalCheckpoint(bytes.Clone(data)) // a decoder may work in place
	switch {
	case errors.Is(err, checksum.ErrCorruptCheckpoint): // some decoders verify the checksum themselves
		return mismatch
	case err != nil:
		return unknown
	case scratch.VerifyChecksum() != nil:
		return mismatch
	}
	return verified
}

// within returns the result of f, or errStalled if f takes longer than limit.
func within[T any](limit time.Duration, f func() T) (result T, err error) {
	select {
	case result = <-start(f):
		return result, nil
	case <-time.After(limit):
		return result, errStalled
	}
}

// start calls f in a new goroutine. The channel delivers the result of f, or a zero value if f panics.
func start[T any](f func() T) <-chan T {
	result := make(chan T, 1)
	go func() {
		defer close(result)
		defer func() { _ = recover() }()
		result <- f()
	}()
	return result
}
