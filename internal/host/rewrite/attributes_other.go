//go:build !linux

package rewrite

import (
	"io/fs"
	"os"
)

// copyAttributes does nothing: kubelets with state files to repair run on Linux.
func copyAttributes(string, fs.FileInfo, *os.File) error { return nil }

// checkNotProtected always returns nil: ckpt checks for immutable and mounted files only on Linux.
func checkNotProtected(string) error { return nil }
