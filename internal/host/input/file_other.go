//go:build !linux

package input

import "os"

// openFile opens path for reading, without waiting for the writer of a pipe.
func openFile(path string) (file, error) {
	return newOSFile(os.OpenFile(path, os.O_RDONLY|openFlags, 0))
}
