package readback

import (
	"bytes"
	"reflect"
	"sync"
	"time"
)

// lockWait is how long snapshot waits for a mutex that another goroutine holds.
const lockWait = 250 * time.Millisecond

// A mutex is a *sync.Mutex or a *sync.RWMutex.
type mutex interface {
	sync.Locker
	TryLock() bool
}

// snapshot is like clone, but for the caller's value. If that value has a mutex, other goroutines may be using it, so snapshot
// takes the mutex unless the caller holds it. The only error is errStalled.
func snapshot(written Checkpoint, mode copyMode) (Checkpoint, error) {
	lock := mutexOf(written)
	if lock == nil {
		return clone(written, mode), nil
	}
	if !lock.TryLock() {
		// A mutex does not say who holds it. But if MarshalCheckpoint leaves the locking to its caller, the caller must hold it.
		locked := zeroLike(written)
		mutexOf(locked).Lock()
		defer mutexOf(locked).Unlock()
		ignoresLock := start(func() bool { return marshalAlike(locked, zeroLike(locked)) })

		deadline := time.After(lockWait)
		for !lock.TryLock() {
			select {
			case ignores := <-ignoresLock:
				if !ignores { // the checksum may cover the state of the mutex, which the reader may also hold
					return nil, nil
				}
				return clone(written, mode), nil
			case <-deadline:
				return nil, errStalled
			case <-time.After(100 * time.Microsecond):
			}
		}
	}
	defer lock.Unlock()
	return clone(written, mode), nil
}

func marshalAlike(a, b Checkpoint) bool {
	dataOfA, errOfA := a.MarshalCheckpoint()
	dataOfB, errOfB := b.MarshalCheckpoint()
	return errOfA == nil && errOfB == nil && bytes.Equal(dataOfA, dataOfB)
}

// mutexOf returns the first field of the checkpoint's own struct that is a mutex, or nil if there is none.
func mutexOf(c Checkpoint) mutex {
	v := reflect.ValueOf(c)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return nil
	}
	for _, field := range v.Elem().Fields() {
		if field.Type() == reflect.TypeFor[sync.Mutex]() || field.Type() == reflect.TypeFor[sync.RWMutex]() {
			return exposed(field).Addr().Interface().(mutex)
		}
	}
	return nil
}
