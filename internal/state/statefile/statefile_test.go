package statefile

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

func TestVersionName(t *testing.T) {
	for id, want := range map[string]string{"v2": "v2", "claims/v3": "v3", "schema-12": "v12", "a/v1beta2": "v1beta2", "v0": "v1alpha1"} {
		if got := versionName(id); got != want {
			t.Errorf("%q is %q, want %q", id, got, want)
		}
	}
}

// Any text can be parsed, and any JSON, even another State's file, can be a value.
func FuzzParse(f *testing.F) {
	paths, err := filepath.Glob("../../../checkpoint/testdata/state?/*/claims")
	if err != nil || len(paths) == 0 {
		f.Fatal("no samples: ", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	docs := []chain.Document{{Version: "v2", JSON: []byte(`{"checksum":0}`)}}
	exported, err := EncodeWithExport(docs, []byte(`{"checksum":1,"v1":{}}`))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(exported)
	f.Add(EncodeWithGuards(docs, []string{"kind"}))
	f.Fuzz(func(t *testing.T, text []byte) {
		damaged := Parse(text, "v2")
		if found := damaged.Find("v2"); found != nil && !damaged.Confirms(chain.Document{Version: "v2", JSON: found}) {
			t.Errorf("%s is found, but not confirmed", found)
		}
		damaged.MayHaveHad("v3", docs[0])
		damaged.MayHaveReplaced(docs[0], docs[0])
		damaged.AlmostExports(text)
		if damaged.Export != nil && !json.Valid(damaged.OldMembers()) {
			t.Errorf("the old program's members are %s", damaged.OldMembers())
		}
		if file := Parse(text); file.Format != Foreign && file.Check() == nil && (len(file.Intact()) == 0 || !json.Valid(text)) {
			t.Errorf("intact: %q, fault: %v", file.Intact(), file.Fault)
		}
		if !json.Valid(text) {
			return
		}
		text = compact(text)
		file := Parse(Encode([]chain.Document{{Version: "v2", JSON: text}, {Version: "v1", JSON: text}}))
		if file.Format != State2 || len(file.Intact()) != 2 || !bytes.Equal(file.Version("v2").JSON, text) {
			t.Errorf("read back as %+v", file)
		}
		if exported, err := EncodeWithExport(docs, text); err == nil {
			file := Parse(exported)
			if file.Format != State2 || file.Check() != nil || !bytes.Equal(Newest(exported, docs), docs[0].JSON) {
				t.Errorf("as an export it is read back as %+v, want a good file", file)
			}
		}
	})
}
