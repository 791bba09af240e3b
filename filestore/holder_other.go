//go:build !linux

package filestore

import "io/fs"

// flockHolder is unknown without /proc/locks.
func flockHolder(fs.FileInfo) string { return "" }
