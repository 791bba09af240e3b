//go:build !unix

package rewrite

// checkMayWriteIn always returns nil: on other systems, only a write shows whether it is allowed.
func checkMayWriteIn(string) error { return nil }
