// Package readback finds out whether the bytes of a checkpoint would be read as corrupt, before they are written.
//
// It gets only the type and the bytes, because other goroutines may be changing the caller's value. The program's own reader starts
// from the result of a constructor, which this package cannot know. So it checks only plain data, where a constructor can do no more
// than make a map, a slice or a pointer. The comment of package checksum has the rule.
package readback

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/checksum"
)

// Checkpoint has the methods of checkpoint.Checkpoint.
type Checkpoint interface {
	MarshalCheckpoint() ([]byte, error)
	UnmarshalCheckpoint(blob []byte) error
	VerifyChecksum() error
}

// These limit the search for what the constructor has made. Each open part doubles its work.
const (
	maxOpenParts   = 10
	maxSearchBytes = 16 << 20
)

// layouts has a *layout for each type, which is nil if the type is not checked. All managers of the process share it.
var layouts sync.Map

// Check returns an error if data, the result of MarshalCheckpoint for a value of type typ, would not match its checksum when it is
// read. It returns nil if the checksum would match, or if it cannot tell.
func Check(typ reflect.Type, data []byte) error {
	known, ok := layouts.Load(typ)
	if !ok {
		known, _ = layouts.LoadOrStore(typ, layoutOf(typ))
	}
	l := known.(*layout)
	if l == nil || l.stalled.Load() {
		return nil
	}

	// A stalled trial outlives this call, and the caller may reuse data.
	t := &trial{layout: l, data: bytes.Clone(data), limit: time.Second + time.Duration(len(data))*4*time.Microsecond}
	t.timer = time.NewTimer(t.limit)
	defer t.timer.Stop()
	result := make(chan error, 1)
	go func() {
		defer close(result)
		defer func() { _ = recover() }()
		result <- t.run()
	}()
	select {
	case err := <-result:
		return err
	case <-t.timer.C: // a method probably waits for a lock that the caller holds
		l.stalled.Store(true)
		return nil
	}
}

// A trial is the check of one write.
type trial struct {
	*layout
	data  []byte
	limit time.Duration // for each read, so that a long search does not count as a stall
	timer *time.Timer
}

func (t *trial) run() error {
	made := *t.lastMade.Load()
	decoded, err := t.decode(made)
	if err != nil && !isMismatch(err) {
		return nil
	}
	open := t.openParts(decoded, made)
	switch {
	case len(open) == 0:
		if err == nil {
			err = decoded.VerifyChecksum()
		}
		if isMismatch(err) {
			return refusal(decoded)
		}
		return nil
	case len(open) > maxOpenParts || len(t.data) > maxSearchBytes>>len(open):
		return nil
	case err == nil && (encodesTo(decoded, t.data) || !isRepeatable(decoded)):
		return nil
	}
	return t.search(combinations(made, open))
}

// search looks for the constructor of the program's reader. VerifyChecksum may log a mismatch or exit, so it must not see a wrong
// guess. The right guess is the one that is encoded to the same bytes again.
func (t *trial) search(guesses [][]bool) error {
	for _, made := range guesses {
		if decoded, err := t.decode(made); err == nil && encodesTo(decoded, t.data) {
			t.lastMade.Store(&made)
			return nil
		}
	}
	// Other bytes alone are no proof, because the checksum need not cover all of them.
	var decoded Checkpoint
	for _, made := range guesses {
		var err error
		decoded, err = t.decode(made)
		if err == nil {
			err = decoded.VerifyChecksum()
		}
		if !isMismatch(err) {
			return nil
		}
	}
	return refusal(decoded) // the last guess has made all open parts, so the error does not blame them
}

// decode reads the bytes into a new value that has the given parts.
func (t *trial) decode(made []bool) (Checkpoint, error) {
	value := t.construct(made)
	if t.stalled.Load() {
		return value, errors.New("the check has been given up")
	}
	t.timer.Reset(t.limit)
	return value, value.UnmarshalCheckpoint(bytes.Clone(t.data)) // a decoder may work in place
}

// combinations returns each variant of made that differs only in the open parts. The last variant has all of those.
func combinations(made []bool, open []int) (all [][]bool) {
	for bits := range 1 << len(open) {
		variant := slices.Clone(made)
		for bit, part := range open {
			variant[part] = bits&(1<<bit) != 0
		}
		all = append(all, variant)
	}
	return all
}

// encodesTo reports whether value is encoded as data. It ignores the order of JSON members, because encoding/json/v2 does not sort
// the keys of maps.
func encodesTo(value Checkpoint, data []byte) bool {
	again, err := value.MarshalCheckpoint()
	if err != nil || len(again) != len(data) {
		return false
	}
	if bytes.Equal(again, data) {
		return true
	}
	got, gotErr := jsontext.AppendFormat(nil, again, jsontext.ReorderRawObjects(true), jsontext.PreserveRawStrings(true))
	want, wantErr := jsontext.AppendFormat(nil, data, jsontext.ReorderRawObjects(true), jsontext.PreserveRawStrings(true))
	return gotErr == nil && wantErr == nil && bytes.Equal(got, want)
}

// isRepeatable reports whether value gives the same bytes twice. It does not if MarshalCheckpoint adds the time or counts the writes.
func isRepeatable(value Checkpoint) bool {
	data, err := value.MarshalCheckpoint()
	return err == nil && encodesTo(value, data)
}

func isMismatch(err error) bool { return errors.Is(err, checksum.ErrCorruptCheckpoint) }
