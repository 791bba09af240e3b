//go:build !linux

package rewrite

// copyAttributes does nothing: kubelets with state files to repair run on Linux.
func copyAttributes(string, string) error { return nil }

// checkNotProtected always returns nil: ckpt checks for immutable and mounted files only on Linux.
func checkNotProtected(string) error { return nil }
