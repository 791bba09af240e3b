package host

import (
	"reflect"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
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

const passwdWithKubelet = "kubelet:x:990:990::/:/bin/false\n"

func TestRangeOfKubelet(t *testing.T) {
	for subuid, want := range map[string]*config.IDRange{
		"kubelet:65536:131072": {First: 65536, Count: 131072},
		"# kubelet:1:1\nkubelet2:2:2\nkubelet:3\nkubelet:65536:4294967296\n": {First: 65536, Count: 1 << 32},
		"ubuntu:100000:65536\n":                       nil,
		"kubelet:65536:65536\nkubelet:131072:65536\n": nil,
	} {
		if got := rangeOfKubelet(passwdWithKubelet, subuid); !reflect.DeepEqual(got, want) {
			t.Errorf("%q gives the range %v, want %v", subuid, got, want)
		}
	}
}

func FuzzRangeOfKubelet(f *testing.F) {
	f.Add("ubuntu:100000:65536\nkubelet:65536:7208960\n")
	f.Add("kubelet:9223372036854775807:1")
	f.Fuzz(func(t *testing.T, subuid string) {
		if r := rangeOfKubelet(passwdWithKubelet, subuid); r != nil && (r.First < 0 || r.End() < r.First) {
			t.Errorf("the range %v is negative or overflows", r)
		}
	})
}
