//go:build !linux

package effort

// UseTmpfs does nothing outside Linux.
func UseTmpfs() {}
