//go:build !unix

package input

import (
	"io"
	"os"
)

const openFlags = 0

// newNonblockingReader returns f itself: only Unix has regular files whose reads wait.
func newNonblockingReader(f *os.File) (io.Reader, error) { return f, nil }
