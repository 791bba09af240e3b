//go:build !linux

package host

import (
	"io/fs"
	"time"
)

// installTime returns when a file was put in its place. Outside Linux, the modification time has to stand in for that.
func installTime(info fs.FileInfo) time.Time { return info.ModTime() }
