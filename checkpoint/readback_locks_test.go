package checkpoint_test

import (
	"sync"
	"time"
)

// This file has checkpoints that are guarded by a lock in an unusual place.

type lockedWrapper struct {
	sync.Mutex
	Item *reset[time.Time]
}

func (c *lockedWrapper) MarshalCheckpoint() ([]byte, error) { return c.Item.MarshalCheckpoint() }
func (c *lockedWrapper) UnmarshalCheckpoint(data []byte) error {
	return c.Item.UnmarshalCheckpoint(data)
}
func (c *lockedWrapper) VerifyChecksum() error { return c.Item.VerifyChecksum() }

type readLocking struct {
	mu sync.RWMutex
	reset[string]
}

func (c *readLocking) MarshalCheckpoint() ([]byte, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return resetOf(c.Value).MarshalCheckpoint()
}

var globalLock sync.Mutex

type pooled struct {
	Claims  map[string]int
	Pending string `json:",omitempty"`
	pools   []string
}

type globallyLocked struct{ merged[pooled] }

func (c *globallyLocked) MarshalCheckpoint() ([]byte, error) {
	globalLock.Lock()
	defer globalLock.Unlock()
	return c.merged.MarshalCheckpoint()
}

type lockedThroughPointer struct {
	merged[int]
	mu *sync.Mutex
}

func (c *lockedThroughPointer) MarshalCheckpoint() ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.merged.MarshalCheckpoint()
}
