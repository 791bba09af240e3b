package secret

import (
	"strings"
	"testing"
)

func FuzzAround(f *testing.F) {
	f.Add(`{"policyName":"static",`, 30)
	f.Fuzz(func(t *testing.T, start string, offset int) {
		x := Around([]byte(start+`"x":"pass word=hunter2"}`), offset, false)
		if strings.Contains(x.Before+x.After, "hunter2") && !strings.Contains(start, "hunter2") {
			t.Errorf("the excerpt shows a secret: %q", x)
		}
	})
}
