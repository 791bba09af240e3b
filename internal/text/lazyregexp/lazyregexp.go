// Package lazyregexp compiles regular expressions when they are first used. Most runs of ckpt need few of its patterns,
// and compiling all of them takes longer than verifying a file.
package lazyregexp

import (
	"regexp"
	"sync"
)

var declared []string

// New returns a function that returns the compiled pattern, and is safe for concurrent use. Call New only to initialise a
// package-level variable. An invalid pattern panics when it is first used.
//
// New is not inlined, because a copy for each pattern would enlarge the binary.
//
//go:noinline
func New(pattern string) func() *regexp.Regexp {
	declared = append(declared, pattern)
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// Declared returns all patterns of the program, so that a test can check them.
func Declared() []string { return declared }
