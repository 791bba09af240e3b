//go:build !unix

package input

import (
	"io"
	"os"
)

const openFlags = 0

func newNonblockingReader(f *os.File) (io.Reader, error) { return f, nil }
