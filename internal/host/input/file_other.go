//go:build !linux

package input

import (
	"io/fs"
	"os"
	"time"
)

// systemChangeTime returns the zero time. Kubelets whose start ckpt simulates run only on Linux.
func systemChangeTime(fs.FileInfo) time.Time { return time.Time{} }

// openFile opens path for reading, without waiting for the writer of a pipe.
func openFile(path string) (file, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|openFlags, 0)
	return osFile{f}, err
}

// openTop opens the directory root as the first step of a walk.
func openTop(root string) (step, error) { return openRootStep(root) }
