package effort

import (
	"os"
	"syscall"
)

// UseTmpfs moves temporary directories to memory, for tests that write many mock nodes: on a
// disk, that takes a third of their time. With more effort, or TMPDIR set, they stay on disk.
func UseTmpfs() {
	const dir, writable, room = "/dev/shm", 2, 1 << 30
	var fs syscall.Statfs_t
	usable := syscall.Statfs(dir, &fs) == nil && syscall.Access(dir, writable) == nil &&
		fs.Flags&syscall.MS_NOEXEC == 0 && fs.Bavail*uint64(fs.Bsize) >= room
	if usable && Times(1) == 1 && os.Getenv("TMPDIR") == "" {
		os.Setenv("TMPDIR", dir)
	}
}
