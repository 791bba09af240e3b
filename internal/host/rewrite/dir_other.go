//go:build !unix

package rewrite

// guardFlags is empty: ckpt guards against a replaced file only on Unix.
const guardFlags = 0

// checkMayWriteIn always returns nil: on other systems, only a write shows whether it is allowed.
func checkMayWriteIn(string) error { return nil }
