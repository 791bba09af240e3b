// Package readback finds out whether the bytes of a checkpoint would be read as corrupt, before they are written.
//
// The program's own reader starts from a value that this package cannot know, such as the result of a constructor. The program may
// even read the bytes with another type. A wrong checksum in a scratch value is therefore only a suspicion. [Checker.Check] refuses
// the bytes only if it can rule out those explanations.
//
// Other goroutines may be changing the caller's value, under a lock that this package cannot see. So scratch values are made from
// its type. Only if none of them can read the bytes does the check look at the value, and even then never inside a map or a slice.
package readback

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"runtime/debug"
	"slices"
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
	types map[reflect.Type]history
}

type history struct {
	stalls    int
	needsMaps bool // the last write was read with empty maps, so the next check tries those first
}

// Check returns an error if data, the result of written.MarshalCheckpoint, would not match its checksum when it is read. It returns
// nil if the checksum would match, or if it cannot tell.
func (c *Checker) Check(written Checkpoint, data []byte) (refusal error) {
	typ := reflect.TypeOf(written)
	past, known := c.types[typ]
	if !known { // a decoder that writes to a nil map would panic, perhaps while it holds a lock
		past.needsMaps = true
	}
	if past.stalls == maxStalls || isHandle(typ) {
		return nil
	}
	// A stalled trial outlives this call, and the caller may reuse data.
	t := &trial{written: written, data: bytes.Clone(data), needsMaps: past.needsMaps}
	select {
	case refusal = <-start(t.run):
		past = history{needsMaps: t.needsMaps}
	case <-time.After(t.limit()):
		past.stalls++
	}
	if c.types == nil {
		c.types = map[reflect.Type]history{}
	}
	c.types[typ] = past
	return refusal
}

// A trial is the check of one write.
type trial struct {
	written   Checkpoint // the caller's value; its methods are never called
	data      []byte
	needsMaps bool
}

func (t *trial) limit() time.Duration {
	return time.Second + time.Duration(len(t.data))*4*time.Microsecond
}

// run reads the bytes into what constructors usually return: a zero value, with or without empty maps.
func (t *trial) run() error {
	for _, needsPointers := range []bool{false, true} {
		var decoded Checkpoint
		for _, needsMaps := range []bool{t.needsMaps, !t.needsMaps} {
			scratch := blank(t.written, needsPointers)
			if needsMaps {
				makeMaps(scratch)
			}
			switch read(scratch, t.data) {
			case verified:
				t.needsMaps = needsMaps
				return nil
			case mismatch:
				decoded = scratch
			}
		}
		if decoded != nil {
			return t.confirm(partsOf(decoded), needsPointers)
		}
	}
	return nil
}

// confirm returns an error if no constructor could make the bytes readable. The parts are of a value that has found a mismatch.
func (t *trial) confirm(parts []part, needsPointers bool) error {
	if needsPointers && slices.ContainsFunc(parts, func(p part) bool { return !p.in(t.written, false).IsValid() }) {
		return nil // blank has allocated a pointer that the program leaves nil
	}
	var decoded Checkpoint
	var supplies []supply
	construct := func() Checkpoint {
		scratch := blank(t.written, needsPointers)
		for _, s := range supplies {
			s.in(scratch, true).Set(s.value())
		}
		return scratch
	}
	// The hidden parts come first, because they seldom change. The others are read only if those do not explain the mismatch.
	for _, hidden := range []bool{true, false} {
		more, ok := suppliesFor(parts, hidden, t.written)
		if !ok {
			return nil
		}
		supplies = append(supplies, more...)
		decoded = construct()
		if read(decoded, t.data) != mismatch || slices.ContainsFunc(supplies, func(s supply) bool { return s.survivesIn(decoded) }) {
			return nil
		}
	}
	if t.verifiesWhenLocked(decoded, parts) {
		return nil
	}
	var causes []string
	for _, s := range supplies {
		switch result := s.in(decoded, true); {
		case result.IsZero() && !s.value().IsZero():
			causes = append(causes, s.path)
			if !s.isStandIn {
				result.Set(s.value())
			}
		case isScalar(result.Type()) && !result.Equal(s.value()): // the decoder computes it, perhaps from what a constructor has set
			return nil
		}
	}
	if len(causes) > 0 && decoded.VerifyChecksum() == nil {
		return refusal(causes)
	}
	causes = append(causes, suspectsIn(decoded)...)
	if len(causes) == 0 {
		return nil
	}

	// The bytes may be meant for another type. Each of these results shows that they are meant for this one.
	rewritten, err := decoded.MarshalCheckpoint()
	if err != nil {
		return nil
	}
	plain, _ := json.Marshal(decoded)
	isSealed := decoded.VerifyChecksum() == nil || isSealedEarlier(blank(t.written, needsPointers), parts)
	if (isSealed && bytes.Equal(plain, rewritten)) || read(construct(), rewritten) == verified {
		return refusal(causes)
	}
	return nil
}

// verifiesWhenLocked reports whether the checksum covers a mutex that the caller holds. The program's reader may hold it too.
func (t *trial) verifiesWhenLocked(decoded Checkpoint, parts []part) bool {
	held := false
	for _, p := range parts {
		if theirs := mutexIn(p.in(t.written, false)); theirs != nil {
			if theirs.TryLock() {
				theirs.Unlock()
			} else if ours := mutexIn(p.in(decoded, true)); ours.TryLock() {
				defer ours.Unlock()
				held = true
			}
		}
	}
	if !held {
		return false
	}
	select {
	case ok := <-start(func() bool { return decoded.VerifyChecksum() == nil }):
		return ok
	case <-time.After(t.limit() / 4): // VerifyChecksum takes the mutex itself, so no reader holds it
		return false
	}
}

// isSealedEarlier reports whether the program has set a checksum that MarshalCheckpoint only passes on.
func isSealedEarlier(empty Checkpoint, parts []part) bool {
	plain, _ := json.Marshal(empty)
	data, err := empty.MarshalCheckpoint()
	return err == nil && bytes.Equal(data, plain) && slices.ContainsFunc(parts, func(p part) bool {
		return p.decoded.Type() == reflect.TypeFor[checksum.Checksum]() && !p.decoded.IsZero()
	})
}

// An outcome is the result of reading bytes into a scratch value.
type outcome int

const (
	unknown  outcome = iota // a method panics, or fails for another reason than the checksum
	verified                // the checksum matches
	mismatch                // the checksum does not match
)

// read does what GetCheckpoint does.
func read(scratch Checkpoint, data []byte) (result outcome) {
	defer func() { _ = recover() }()
	err := scratch.UnmarshalCheckpoint(bytes.Clone(data)) // a decoder may work in place
	if err == nil {
		err = scratch.VerifyChecksum()
	}
	switch {
	case err == nil:
		return verified
	case errors.Is(err, checksum.ErrCorruptCheckpoint):
		return mismatch
	}
	return unknown
}

// start calls f in a new goroutine. The channel delivers the result of f, or a zero value if f panics.
func start[T any](f func() T) <-chan T {
	result := make(chan T, 1)
	go func() {
		defer close(result)
		defer func() { _ = recover() }()
		debug.SetPanicOnFault(true) // a string that is copied while it changes can have the wrong length
		result <- f()
	}()
	return result
}
