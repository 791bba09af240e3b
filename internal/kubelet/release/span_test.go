package release

import "testing"

func TestSpanString(t *testing.T) {
	for want, span := range map[string]Span{
		"1.35":      {From: 35, To: 35},
		"1.29–1.36": {From: 29, To: 36},
		"1.37+":     {From: 37},
		"1.0+":      {},
	} {
		if got := span.String(); got != want {
			t.Errorf("%#v is printed as %q, want %q", span, got, want)
		}
	}
}
