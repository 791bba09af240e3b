//go:build !unix

package rewrite

import "io/fs"

// connect always reports that the socket does not exist: kubelet sockets are probed only on Unix.
func connect(string) error { return fs.ErrNotExist }
