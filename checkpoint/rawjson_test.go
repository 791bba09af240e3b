package checkpoint_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

// rawConfigs is the type of the program that wrote testdata/go1.26.
type rawConfigs struct {
	ByClaim  map[string]json.RawMessage
	Checksum checksum.Checksum
}

func rawConfigsV1(names checksum.Names) migrate.Version[rawConfigs] {
	return migrate.First[rawConfigs]("v1").Sealed(names, func(c *rawConfigs) *checksum.Checksum { return &c.Checksum })
}

const storedConfig = `{"mtu":9000}`

func TestRawJSONOfGo126(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/go1.26")))

	manager, err := checkpoint.NewCheckpointManager(dir)
	must(t, err)
	var fromManager reset[json.RawMessage]
	must(t, manager.GetCheckpoint("manager", &fromManager))

	sealed := readFile(t, filepath.Join(dir, "sealed"))
	doc, err := rawConfigsV1(nil).Detect(sealed)
	must(t, err)
	detected, err := rawConfigsV1(nil).Decode(doc)
	must(t, err)

	state := open(t, filepath.Join(dir, "state"), &checkpoint.Options[rawConfigs]{Version: rawConfigsV1(nil)})
	loaded, err := state.Load()
	must(t, err)
	must(t, state.Update(t.Context(), func(c *rawConfigs) error { clear(c.ByClaim); return nil }))

	for reader, got := range map[string]json.RawMessage{"manager": fromManager.Value, "Detect": detected.ByClaim["a"], "State": loaded.ByClaim["a"]} {
		if string(got) != storedConfig {
			t.Errorf("%s: got %s, want %s", reader, got, storedConfig)
		}
	}

	forRollback, err := rawConfigsV1(checksum.Name[json.RawMessage]("json.RawMessage")).EncodeAs("v1", detected)
	if err != nil || string(forRollback.JSON) != string(sealed) {
		t.Errorf("with the old name, got %s, %v, want %s", forRollback.JSON, err, sealed)
	}
}
