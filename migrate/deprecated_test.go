package migrate

import "testing"

func TestLostString(t *testing.T) {
	lost := Lost{Loss{"claims.a.node", "v1 has no such field"}, "v2", "v1"}
	if got, want := lost.String(), "claims.a.node (v2 to v1): v1 has no such field"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
