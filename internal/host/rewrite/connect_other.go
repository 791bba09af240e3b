//go:build !unix

package rewrite

import "io/fs"

func connect(string) error { return fs.ErrNotExist }
