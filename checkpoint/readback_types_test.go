package checkpoint_test

import (
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint"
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

// The zero wrapper panics.
type wrapper struct{ inner checkpoint.Checkpoint }

func (c *wrapper) MarshalCheckpoint() ([]byte, error)    { return c.inner.MarshalCheckpoint() }
func (c *wrapper) UnmarshalCheckpoint(data []byte) error { return c.inner.UnmarshalCheckpoint(data) }
func (c *wrapper) VerifyChecksum() error                 { return c.inner.VerifyChecksum() }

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

type stamped struct{ reset[time.Time] }

func (c *stamped) MarshalCheckpoint() ([]byte, error) {
	c.Value = time.Now()
	return c.reset.MarshalCheckpoint()
}

// appending adds to its receiver. Only a constructor sets seed and salt.
type appending struct {
	Items       []string
	Checksum    checksum.Checksum
	count, seed int
	salt        []byte
}

func (c *appending) content() []any {
	if c.seed == 0 {
		return []any{c.Items, c.salt}
	}
	return []any{c.Items, c.count, c.seed}
}

func (c *appending) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.content())
	return json.Marshal(c)
}

func (c *appending) UnmarshalCheckpoint(data []byte) error {
	var stored appending
	err := json.Unmarshal(data, &stored)
	c.Items, c.Checksum = append(c.Items, stored.Items...), stored.Checksum
	if c.seed != 0 {
		c.count += len(stored.Items)
	}
	return err
}

func (c *appending) VerifyChecksum() error { return c.Checksum.Verify(c.content()) }

// makesMap writes the checksum of an empty map, which only its reader has.
type makesMap struct{ merged[entries] }

func (c *makesMap) MarshalCheckpoint() ([]byte, error) {
	return mergedOf(entries{Map: map[string]omitting{}}).MarshalCheckpoint()
}

// olderFormat, envelope and flagged write bytes that the program reads with another type.

type olderFormat struct{ *merged[entries] }

func (c *olderFormat) MarshalCheckpoint() ([]byte, error) {
	return json.Marshal(struct{ Checksum checksum.Checksum }{checksum.New(0)})
}

type envelope struct{ *reset[string] }

func (c *envelope) MarshalCheckpoint() ([]byte, error) {
	data, err := c.reset.MarshalCheckpoint()
	if err != nil {
		return nil, err
	}
	return json.Marshal(struct {
		Content  json.RawMessage
		Checksum checksum.Checksum
	}{data, checksum.New(json.RawMessage(nil))})
}

type flagged struct {
	reset[string]
	older bool
}

func (c *flagged) MarshalCheckpoint() ([]byte, error) {
	if c.older {
		return mergedOf(c.Value).MarshalCheckpoint()
	}
	return json.Marshal(reset[string]{c.Value, checksum.New("v2" + c.Value)})
}

func (c *flagged) UnmarshalCheckpoint(data []byte) error {
	*c = flagged{}
	return json.Unmarshal(data, c)
}

func (c *flagged) VerifyChecksum() error { return c.Checksum.Verify("v2" + c.Value) }

var defaultKey = "key"

// keyed has a checksum that depends on the address in Key.
type keyed struct {
	Key      *string
	Checksum checksum.Checksum
}

func (c *keyed) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.Key == &defaultKey)
	return json.Marshal(c)
}

func (c *keyed) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c) }
func (c *keyed) VerifyChecksum() error                 { return c.Checksum.Verify(c.Key == &defaultKey) }

// inPlace changes the bytes that it decodes.
type inPlace struct{ *reset[string] }

func (c *inPlace) MarshalCheckpoint() ([]byte, error) {
	data, err := c.reset.MarshalCheckpoint()
	slices.Reverse(data)
	return data, err
}

func (c *inPlace) UnmarshalCheckpoint(data []byte) error {
	slices.Reverse(data)
	return c.reset.UnmarshalCheckpoint(data)
}

// oneWay is a checkpoint that its program writes but never reads. Its decoder may fail or panic.
type oneWay struct{ Part any }

func (c *oneWay) MarshalCheckpoint() ([]byte, error) { return []byte("{}"), nil }
func (c *oneWay) VerifyChecksum() error              { return errors.ErrUnsupported }

func (c *oneWay) UnmarshalCheckpoint([]byte) error {
	switch c.Part {
	case "panic":
		panic("not implemented")
	case "error":
		return errors.ErrUnsupported
	}
	return nil
}

// notifying tells the rest of the program when it is decoded.
type notifying struct {
	merged[string]
	onLoad func()
	loads  *int
}

func (c *notifying) UnmarshalCheckpoint(data []byte) error {
	if c.onLoad != nil {
		c.onLoad()
	}
	if c.loads != nil {
		*c.loads++
	}
	return c.merged.UnmarshalCheckpoint(data)
}

var registry = map[string][]byte{}

// A handle keeps its data in registry.
type handle struct{ name string }

func (c *handle) MarshalCheckpoint() ([]byte, error) { return registry[c.name], nil }
func (c *handle) VerifyChecksum() error              { return nil }

func (c *handle) UnmarshalCheckpoint(data []byte) error {
	registry[c.name] = data
	return nil
}

type selfLocking struct {
	mu    sync.Mutex
	inner reset[time.Time]
}

func (c *selfLocking) MarshalCheckpoint() ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.inner.MarshalCheckpoint()
}

func (c *selfLocking) UnmarshalCheckpoint(data []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.inner.UnmarshalCheckpoint(data)
}

func (c *selfLocking) VerifyChecksum() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.inner.VerifyChecksum()
}

// lockedByCaller expects its mutex to be held for a write, and takes it for a read.
type lockedByCaller struct {
	mu       sync.RWMutex
	Value    string
	Checksum checksum.Checksum
}

func (c *lockedByCaller) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.Value)
	return json.Marshal(c)
}

func (c *lockedByCaller) UnmarshalCheckpoint(data []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return json.Unmarshal(data, c)
}

func (c *lockedByCaller) VerifyChecksum() error { return c.Checksum.Verify(c.Value) }

// summedMutex has a checksum that covers the state of its mutex.
type summedMutex struct {
	mu       sync.Mutex
	Checksum checksum.Checksum
}

func (c *summedMutex) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(&c.mu)
	return json.Marshal(c)
}

func (c *summedMutex) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c) }
func (c *summedMutex) VerifyChecksum() error                 { return c.Checksum.Verify(&c.mu) }

// gate stands for a global lock that the caller holds.
var gate chan struct{}

type gated struct{ merged[string] }

func (c *gated) UnmarshalCheckpoint(data []byte) error {
	<-gate
	return c.merged.UnmarshalCheckpoint(data)
}

type indented[T any] struct{ reset[T] }

func indentedOf[T any](value T) *indented[T] { return &indented[T]{*resetOf(value)} }

func (c *indented[T]) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.Value)
	return json.MarshalIndent(c, "", " ")
}

// null is encoded like a zero metav1.Time.
type null struct{}

func (null) MarshalJSON() ([]byte, error) { return []byte("null"), nil }

type changing[T any] struct {
	merged[T]
	later T
}

func (c *changing[T]) MarshalCheckpoint() ([]byte, error) {
	defer func() { c.Value = c.later }()
	return c.merged.MarshalCheckpoint()
}

// optional is a wrapper whose checksum covers a pointer that may be nil.
type optional struct {
	inner *reset[time.Time]
	limit *int
}

func (c *optional) MarshalCheckpoint() ([]byte, error) {
	c.inner.Checksum = checksum.New(c.limit)
	return json.Marshal(c.inner)
}

func (c *optional) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c.inner) }
func (c *optional) VerifyChecksum() error                 { return c.inner.Checksum.Verify(c.limit) }

// device decodes itself, and keeps the path that its constructor has set.
type device struct{ ID, path string }

func (d *device) UnmarshalJSON(data []byte) error {
	type plain device
	return json.Unmarshal(data, (*plain)(d))
}

// The members of unsorted change their order if JSON decodes them into a map.
type unsorted struct {
	UID     string
	Devices []string
}

// anyValue stores any value, and its reader passes a pointer. Its checksum covers the JSON.
type anyValue struct {
	Data     any
	Checksum checksum.Checksum
}

func (c *anyValue) text() string {
	data, _ := json.Marshal(c.Data)
	return string(data)
}

func (c *anyValue) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.text())
	return json.Marshal(c)
}

func (c *anyValue) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c) }
func (c *anyValue) VerifyChecksum() error                 { return c.Checksum.Verify(c.text()) }

// defaulted gets a default configuration while it decodes, unless its constructor has set one.
type defaulted struct {
	Claims   map[string]string `json:",omitempty"`
	Checksum checksum.Checksum
	config   *unsorted
}

func (c *defaulted) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(*c.config)
	return json.Marshal(c)
}

func (c *defaulted) UnmarshalCheckpoint(data []byte) error {
	if c.config == nil {
		c.config = &unsorted{UID: "default"}
	}
	return json.Unmarshal(data, c)
}

func (c *defaulted) VerifyChecksum() error { return c.Checksum.Verify(*c.config) }

// forNode is verified only by a reader that expects its node.
type forNode struct {
	Node     string
	Checksum checksum.Checksum
	want     string
}

func (c *forNode) MarshalCheckpoint() ([]byte, error)    { return json.Marshal(c) }
func (c *forNode) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c) }

func (c *forNode) VerifyChecksum() error {
	if c.Node != c.want {
		return errors.New("the checkpoint is from another node")
	}
	return c.Checksum.Verify(c.Node)
}

// indexed fills a map from its constructor. A panic in its decoder would leave indexLock locked.
type indexed struct {
	reset[string]
	index map[string]bool
}

var indexLock sync.Mutex

func (c *indexed) UnmarshalCheckpoint(data []byte) error {
	err := c.reset.UnmarshalCheckpoint(data)
	indexLock.Lock()
	c.index[c.Value] = true
	indexLock.Unlock()
	return err
}
