package host

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
)

// The expected results follow parseUserNsFileAndRecord in the kubelet's pkg/kubelet/userns.
func TestParseUserNamespace(t *testing.T) {
	const wide = `{"hostId":1357774848,"containerId":0,"length":131072}`
	record := func(uids, gids string) string { return `{"uidMappings":[` + uids + `],"gidMappings":[` + gids + `]}` }
	both := func(mappings string) string { return record(mappings, mappings) }
	if first, got := parseUserNamespace([]byte(both(wide) + "\n")); first != 1357774848 || got != 131072 {
		t.Errorf("an intact record has %d IDs from %d, want 131072 from 1357774848", got, first)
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
		if _, got := parseUserNamespace([]byte(damaged)); got != node.DamagedRecord {
			t.Errorf("a record with %s has the length %d, want it to be damaged", title, got)
		}
	}
}
