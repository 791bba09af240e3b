package secret

import "testing"

func TestHasToken(t *testing.T) {
	for path, want := range map[string]bool{
		"/etc/abcdef.0123456789abcdef/ca.crt": true,
		"abcdef.0123456789abcdef/ca.crt":      true,
		"/etc/productioncluster/ca.crt":       false,
	} {
		if got := HasToken(path); got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
}
