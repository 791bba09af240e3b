package diagnosis

import "testing"

func TestCPUsAreFormattedAsTheyWereParsed(t *testing.T) {
	for _, list := range []string{"", "0", "1,3-4", "0-63", "63", "64", "31-32,63-64", "0-127", "5,60-200,255", "2,8191"} {
		set, ok := parseCPUs(list)
		if got := formatCPUs(set); !ok || got != list {
			t.Errorf("%q is formatted as %q; it was parsed: %t", list, got, ok)
		}
	}
}
