package main

import (
	"regexp"
	"testing"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// An invalid pattern would otherwise go unnoticed until some input needs it.
func TestLazyPatternsCompile(t *testing.T) {
	if len(lazyregexp.Declared()) == 0 {
		t.Fatal("the command declares no pattern")
	}
	for _, pattern := range lazyregexp.Declared() {
		if _, err := regexp.Compile(pattern); err != nil {
			t.Error(err)
		}
	}
}
