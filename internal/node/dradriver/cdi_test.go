package dradriver

import (
	"slices"
	"strings"
	"testing"
)

const specHead = "cdiVersion: 0.6.0\nkind: example.com/gpu\n"

func TestReadCDISpec(t *testing.T) {
	for text, want := range map[string]string{
		specHead + "devices: [{name: b}, {name: 0}]":                                    "example.com/gpu=0 example.com/gpu=b",
		`{"cdiVersion":"0.6.0","kind":"example.com\u002fgpu","devices":[{"name":"a"}]}`: "example.com/gpu=a",
		specHead + "devices: [{name: a}, {name: a}]":                                    "",
		specHead + "devices: [{name: a}":                                                "",
		"kind: example.com/gpu\ndevices: [{name: a}]":                                   "",
		"": "",
	} {
		ids, err := ReadCDISpec([]byte(text))
		if got := strings.Join(ids, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q, or an error if that is empty", text, got, err, want)
		}
	}
}

func TestCDIDirsIn(t *testing.T) {
	const config = "# cdi_spec_dirs = [\"/old\"]\n[crio.runtime]\n  cdi_spec_dirs = [\n\t\"/a\",\n\t'/b c',\n]\nroot = \"/c\"\n"
	if got, want := CDIDirsIn([]byte(config)), []string{"/a", "/b c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzReadCDISpec(f *testing.F) {
	f.Add([]byte(specHead + "devices: [{name: a}]"))
	f.Fuzz(func(t *testing.T, blob []byte) {
		if ids, err := ReadCDISpec(blob); (err == nil) == (len(ids) == 0) {
			t.Errorf("got %q and %v, want either devices or an error", ids, err)
		}
	})
}

func FuzzCDIDirsIn(f *testing.F) {
	f.Add(`cdi_spec_dirs = ["/a", '/b']`)
	f.Fuzz(func(t *testing.T, config string) {
		for _, dir := range CDIDirsIn([]byte(config)) {
			if !strings.HasPrefix(dir, "/") || !strings.Contains(config, dir) {
				t.Errorf("got %q, want an absolute path from the file", dir)
			}
		}
	})
}
