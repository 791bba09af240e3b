package host

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
)

// The expected results follow parseUserNsFileAndRecord in the kubelet's pkg/kubelet/userns.
func TestLengthOfUserNamespace(t *testing.T) {
	const wide = `{"hostId":1357774848,"containerId":0,"length":131072}`
	record := func(uids, gids string) string { return `{"uidMappings":[` + uids + `],"gidMappings":[` + gids + `]}` }
	both := func(mappings string) string { return record(mappings, mappings) }
	if got := lengthOfUserNamespace([]byte(both(wide) + "\n")); got != 131072 {
		t.Errorf("an intact record has the length %d, want 131072", got)
	}
	for title, damaged := range map[string]string{
		"zeros":                "\x00\x00\x00",
		"text after the end":   both(wide) + "}",
		"a wrong type":         both(`{"hostId":"1","length":65536}`),
		"no mapping":           "{}",
		"two mappings":         both(wide + "," + wide),
		"other IDs for groups": record(wide, `{"hostId":131072,"containerId":0,"length":131072}`),
		"no root":              both(`{"hostId":65536,"containerId":1,"length":65536}`),
	} {
		if got := lengthOfUserNamespace([]byte(damaged)); got != node.DamagedRecord {
			t.Errorf("a record with %s has the length %d, want it to be damaged", title, got)
		}
	}
}
