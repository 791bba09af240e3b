package filestore

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// flockHolder returns the name and PID of the process that has locked a file. The kernel hides
// those of other PID namespaces.
func flockHolder(info fs.FileInfo) string {
	stat, ok := info.Sys().(*syscall.Stat_t)
	locks, err := os.ReadFile("/proc/locks")
	if !ok || err != nil {
		return ""
	}
	file := fmt.Sprintf("%02x:%02x:%d", stat.Dev>>8&0xfff, stat.Dev&0xff|stat.Dev>>12&0xfff00, stat.Ino)
	for line := range strings.Lines(string(locks)) {
		// 1: FLOCK ADVISORY WRITE PID MAJOR:MINOR:INODE 0 EOF
		f := strings.Fields(line)
		if len(f) < 6 || f[1] != "FLOCK" || f[4] == "0" || !strings.HasSuffix(f[5], fmt.Sprint(":", stat.Ino)) {
			continue
		}
		if f[5] == file || hasOpen(f[4], info) { // on btrfs, stat reports another device
			name, _ := os.ReadFile("/proc/" + f[4] + "/comm") // the process may have ended
			return cmp.Or(strings.TrimSpace(string(name)), "unknown") + ", pid " + f[4]
		}
	}
	return ""
}

func hasOpen(pid string, info fs.FileInfo) bool {
	fds, _ := filepath.Glob("/proc/" + pid + "/fd/*")
	return slices.ContainsFunc(fds, func(fd string) bool {
		open, err := os.Stat(fd)
		return err == nil && os.SameFile(open, info)
	})
}
