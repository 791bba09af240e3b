package manifest

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// Archives keep these names and values, whatever becomes of the types.
func TestClaimEvidenceOpensWhole(t *testing.T) {
	const stored = `{"format":2,"facts":{"claimEvidence":{
		"sockets":{"a":"listening","b":"present","c":"stale","d":"missing"},
		"cdi":{"x/y=0":{"id":"x/y=0","definition":"defined","files":["/run/cdi/0.json"]},
			"x/y=1":{"id":"x/y=1","definition":"undefined"},"x/y=2":{"id":"x/y=2","definition":"conflicting"}},
		"invalidCDIFiles":["/run/cdi/1.json"],"settling":true}}}`
	want := dradriver.Evidence{
		Sockets: map[string]dradriver.Socket{"a": dradriver.SocketListening, "b": dradriver.SocketPresent, "c": dradriver.SocketStale, "d": dradriver.SocketMissing},
		CDI: map[string]dradriver.CDIDevice{
			"x/y=0": {ID: "x/y=0", Definition: dradriver.Defined, Files: []string{"/run/cdi/0.json"}},
			"x/y=1": {ID: "x/y=1", Definition: dradriver.Undefined},
			"x/y=2": {ID: "x/y=2", Definition: dradriver.Conflicting},
		},
		InvalidCDIFiles: []string{"/run/cdi/1.json"},
		Settling:        true,
	}
	m, err := Decode([]byte(stored))
	if diff := cmp.Diff(want, m.Facts.ClaimEvidence); err != nil || diff != "" {
		t.Errorf("error %v; read differently (-want +got):\n%s", err, diff)
	}
	if diff := cmp.Diff(want, loadClaimEvidence(storeClaimEvidence(want))); diff != "" {
		t.Errorf("stored differently (-want +got):\n%s", diff)
	}
}
