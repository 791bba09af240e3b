package command

import (
	"regexp"
	"testing"
)

// On these nodes, a problem has several rows, or shares its row with another.
func TestSummaryHasNoCountThatTheRowsContradict(t *testing.T) {
	summary := regexp.MustCompile(`^kubelet [\d.]+ \D*more than one \D*\n`)
	for _, trial := range []string{"5-006-4", "1302-047-1"} {
		if _, said, _ := runCkpt("verify", "../../../testdata/trials/"+trial+"/node.tar.gz"); !summary.MatchString(said) {
			t.Errorf("verify says\n%swant a summary without a count", said)
		}
	}
}
