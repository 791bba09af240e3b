//go:build !unix

package rewrite

// checkMayCreateIn always returns nil: on other systems, only a write shows whether it is allowed.
func checkMayCreateIn(string) error { return nil }

// syncDir does nothing, because other systems cannot sync a directory.
func syncDir(string) error { return nil }
