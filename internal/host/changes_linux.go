package host

import (
	"io/fs"
	"syscall"
	"time"
)

// installTime returns when a file was put in its place, which is the change time of its inode (ctime). The modification time
// would not do, because package managers set it to the time at which the package was built.
func installTime(info fs.FileInfo) time.Time {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return time.Unix(stat.Ctim.Unix())
	}
	return info.ModTime()
}
