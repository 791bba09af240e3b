//go:build !linux

package rewrite

// copyAttributes does nothing: kubelets with state files to repair run on Linux.
func copyAttributes(string, string) error { return nil }

// checkNotProtected finds nothing, for the same reason.
func checkNotProtected(string) error { return nil }
