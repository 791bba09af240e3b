package filestore_test

import (
	"os"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
)

func TestWaiterGoesFirst(t *testing.T) {
	dir := t.TempDir()
	busy := open(t, dir)
	waiter, err := filestore.Open(&another{}, dir)
	must(t, err)
	unlock, err := busy.Lock(t.Context(), "k")
	must(t, err)
	done := make(chan error, 1)
	go func() { done <- waiter.Write("k", []byte("waiter")) }()
	for queued := false; !queued && len(done) == 0; time.Sleep(time.Millisecond) {
		if f, err := os.Open(busy.Path(".k.nxt")); err == nil {
			queued = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil
			must(t, f.Close())
		}
	}
	unlock()
	must(t, busy.Write("k", []byte("busy")))
	must(t, <-done)
	wantValue(t, busy, "k", "busy")
}

func TestStoppedWaiterIsPassed(t *testing.T) {
	t.Parallel()
	s := open(t, t.TempDir())
	f, err := os.Create(s.Path(".k.nxt"))
	must(t, err)
	must(t, syscall.Flock(int(f.Fd()), syscall.LOCK_EX))
	must(t, s.Write("k", nil))
	must(t, f.Close())
	must(t, s.Write("k", nil))
	if _, err := os.Stat(f.Name()); err == nil {
		t.Error("the file of a waiter that has died is still there")
	}
}

// A program that guards against a second instance never calls unlock.
func TestLockOutlivesItsUnlockFunction(t *testing.T) {
	s := open(t, t.TempDir())
	_, err := s.Lock(t.Context(), "instance")
	must(t, err)
	other, err := os.Open(s.Path(".instance.lck"))
	must(t, err)
	defer other.Close()
	for range 5 {
		runtime.GC()
		time.Sleep(10 * time.Millisecond) // unreachable files are closed in the background
		if syscall.Flock(int(other.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			t.Fatal("the garbage collector has released the lock")
		}
	}
}
