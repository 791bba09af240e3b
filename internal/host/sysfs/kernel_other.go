//go:build !linux

package sysfs

// Kernel reports whether d is a mounted sysfs, as opposed to a copy.
func (d *Dir) Kernel() bool { return false }
