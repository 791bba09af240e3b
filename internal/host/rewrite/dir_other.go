//go:build !unix

package rewrite

// guardFlags is empty: other systems have no flag that refuses a link.
const guardFlags = 0

// checkMayWriteIn always returns nil: on other systems, only a write shows whether it is allowed.
func checkMayWriteIn(string) error { return nil }
