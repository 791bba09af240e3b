package filestore

import (
	"os"
	"strconv"
	"syscall"
	"testing"
	"testing/fstest"
)

func TestLockHolder(t *testing.T) {
	s, err := Open(OS{}, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	path, pid := s.Path("lock"), strconv.Itoa(os.Getpid())
	if owner := s.lockOwner(path); owner != "" {
		t.Errorf("a missing file is held by %q", owner)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !hasOpen(pid, info) || flockHolder(info) != "" {
		t.Fatalf("want a file that is open and not locked: %v", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	const comm = "/proc/self/comm"
	name, err := os.ReadFile(comm)
	if err == nil {
		defer os.WriteFile(comm, name[:len(name)-1], 0)
		err = os.WriteFile(comm, []byte("a\x1bb"), 0)
	}
	if owner := s.lockOwner(path); err != nil || owner != "a?b, pid "+pid {
		t.Errorf("held by %q: %v", owner, err)
	}
	if inMemory, _ := (fstest.MapFS{}).Stat("."); flockHolder(inMemory) != "" {
		t.Error("a file without an inode has a holder")
	}
}
