package checkpoint_test

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/checksum"
)

// This file has the ways in which programs implement a Checkpoint.

// reset has the style of the README: its decoder starts from a zero value.
type reset[T any] struct {
	Value    T
	Checksum checksum.Checksum
}

func resetOf[T any](value T) *reset[T] { return &reset[T]{Value: value} }

func (c *reset[T]) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.Value)
	return json.Marshal(c)
}

func (c *reset[T]) UnmarshalCheckpoint(data []byte) error {
	*c = reset[T]{}
	return json.Unmarshal(data, c)
}

func (c *reset[T]) VerifyChecksum() error { return c.Checksum.Verify(c.Value) }

// withV2 is like reset, but encodes with encoding/json/v2.
type withV2[T any] struct{ reset[T] }

func withV2Of[T any](value T) *withV2[T] { return &withV2[T]{*resetOf(value)} }

func (c *withV2[T]) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.Value)
	return jsonv2.Marshal(c.reset)
}

// merged has the style of the kubelet: it decodes into what a constructor has made.
type merged[T any] struct {
	Value    T
	Checksum checksum.Checksum
}

func mergedOf[T any](value T) *merged[T] { return &merged[T]{Value: value} }

func (c *merged[T]) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.Value)
	return json.Marshal(c)
}

func (c *merged[T]) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c) }
func (c *merged[T]) VerifyChecksum() error                 { return c.Checksum.Verify(c.Value) }

type entries struct {
	Map   map[string]omitting `json:",omitempty"`
	Since time.Time
}

type omitting struct {
	List []string `json:",omitempty"`
}

// Dated is exported, because JSON cannot allocate an embedded pointer to an unexported type.
type Dated struct {
	At time.Time `json:",omitzero"`
}

// wrapper guards its data with a mutex. The zero wrapper panics.
type wrapper[T any] struct {
	mu    sync.Mutex
	inner *merged[T]
}

func wrapperOf[T any](value T) *wrapper[T] { return &wrapper[T]{inner: mergedOf(value)} }

func (c *wrapper[T]) MarshalCheckpoint() ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.inner.MarshalCheckpoint()
}

func (c *wrapper[T]) UnmarshalCheckpoint(data []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.inner.UnmarshalCheckpoint(data)
}

func (c *wrapper[T]) VerifyChecksum() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.inner.VerifyChecksum()
}

// sealedEarlier gets its checksum from its constructor, and verifies it while it decodes.
type sealedEarlier struct {
	Name     string
	Checksum checksum.Checksum
}

func (c *sealedEarlier) MarshalCheckpoint() ([]byte, error) { return json.Marshal(c) }
func (c *sealedEarlier) VerifyChecksum() error              { return c.Checksum.Verify(c.Name) }

func (c *sealedEarlier) UnmarshalCheckpoint(data []byte) error {
	if err := json.Unmarshal(data, c); err != nil {
		return err
	}
	return c.VerifyChecksum()
}

// counting numbers its writes.
type counting struct {
	merged[struct {
		omitting
		Writes int
	}]
}

func (c *counting) MarshalCheckpoint() ([]byte, error) {
	c.Value.Writes++
	return c.merged.MarshalCheckpoint()
}

func (c *counting) VerifyChecksum() error { return logged(c.merged.VerifyChecksum()) }

// noted has a field that its checksum does not cover.
type noted struct {
	merged[entries]
	Note string
}

func (c *noted) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.Value)
	return json.Marshal(c)
}

func (c *noted) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c) }

// calls counts the calls of a logging checkpoint's methods, and the mismatches that it would log.
var calls struct{ marshal, unmarshal, mismatches int }

func logged(err error) error {
	if err != nil {
		calls.mismatches++
	}
	return err
}

type logging[T any] struct{ merged[T] }

func loggingOf[T any](value T) *logging[T] { return &logging[T]{*mergedOf(value)} }

func (c *logging[T]) MarshalCheckpoint() ([]byte, error) {
	calls.marshal++
	return c.merged.MarshalCheckpoint()
}

func (c *logging[T]) UnmarshalCheckpoint(data []byte) error {
	calls.unmarshal++
	return c.merged.UnmarshalCheckpoint(data)
}

func (c *logging[T]) VerifyChecksum() error { return logged(c.merged.VerifyChecksum()) }

// beside has a field of type F beside its data.
type beside[F any] struct {
	logging[string]
	_ F
}

// guarded takes its own mutex in each method.
type guarded struct {
	mu       sync.Mutex
	Claims   map[string]int
	Pools    []string `json:",omitempty"`
	Checksum checksum.Checksum
}

func newGuarded() *guarded { return &guarded{Claims: map[string]int{}, Pools: []string{}} }

func (c *guarded) MarshalCheckpoint() ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Checksum = checksum.New([]any{c.Claims, c.Pools})
	return json.Marshal(c)
}

func (c *guarded) UnmarshalCheckpoint(data []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return json.Unmarshal(data, c)
}

func (c *guarded) VerifyChecksum() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Checksum.Verify([]any{c.Claims, c.Pools})
}

// neverRead is never read by its program.
type neverRead struct{ merged[string] }

func (c *neverRead) UnmarshalCheckpoint([]byte) error { panic("not implemented") }

// gate stands for a global lock that the caller holds.
var gate chan struct{}

type gated struct{ merged[string] }

func (c *gated) UnmarshalCheckpoint(data []byte) error {
	<-gate
	return c.merged.UnmarshalCheckpoint(data)
}
