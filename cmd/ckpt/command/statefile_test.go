package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/migrate"
)

// stateLayouts returns a file of each layout that a State has written, and those that resemble other programs' files.
func stateLayouts(t *testing.T) map[string][]byte {
	read := func(path string) []byte {
		file, err := os.ReadFile("../../../checkpoint/" + path)
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	layouts := map[string][]byte{}
	for _, path := range []string{
		"state1/state-plain/claims", "state1/state-legacy-json-v3/claims", "state1/state-legacy-dump-v2/claims", "state1/state-older-wrote/claims",
		"state2/state-plain/claims", "state2/state-v3/claims",
		"oldmembers/export", "oldmembers/export-checksum", "oldmembers/guards", "oldmembers/checksummed",
	} {
		layouts[path] = read("testdata/" + path)
	}
	docs := []chain.Document{{Version: "v2", JSON: []byte(`{"preparedClaims":{"a":["gpu-0"]}}`)}}
	layouts["a driver's claims, with guards"] = statefile.EncodeWithGuards(docs, []string{"kind", "preparedClaims"})
	for name, export := range map[string][]byte{
		"an API object":     []byte(`{"kind":"Checkpoint","apiVersion":"checkpoint.example.com/v1","preparedClaims":[{"uid":"a"}]}`),
		"a driver's v1":     []byte(`{"checksum":1,"v1":{"preparedClaims":{"a":[]}}}`),
		"a kubelet's state": []byte(`{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`),
	} {
		file, err := statefile.EncodeWithExport(docs, export)
		if err != nil {
			t.Fatal(err)
		}
		layouts["the export of "+name] = file
	}
	return layouts
}

// loadState returns what a program that knows v1 to v3 makes of a file.
func loadState(path string) (value json.RawMessage, events []string, err error) {
	same := func(v json.RawMessage) (json.RawMessage, error) { return v, nil }
	value, err = checkpoint.Read(path, &checkpoint.Options[json.RawMessage]{
		Version: migrate.Next(migrate.Next(migrate.First[json.RawMessage]("v1"), "v2", same, nil), "v3", same, nil),
		Observe: func(e checkpoint.Event) { events = append(events, fmt.Sprint(e.Kind, e.Lost)) },
	})
	return value, events, err
}

// Whichever byte is damaged, a file that verify calls good loads as the intact one does.
func TestVerifyAgreesWithLoad(t *testing.T) {
	for name, intact := range effort.FewOf(1, stateLayouts(t)) {
		files, r := [][]byte{intact}, rand.New(rand.NewPCG(1, uint64(len(intact))))
		for i := 0; i < len(intact); i += effort.Every(1) {
			for range effort.Times(1) {
				damaged := bytes.Clone(intact)
				damaged[i] = []byte{intact[i] ^ 1, intact[i] ^ (1 << r.IntN(8)), 0, '1'}[r.IntN(4)]
				files = append(files, damaged)
			}
		}
		dir, args := t.TempDir(), []string{"verify", "-o", "tsv"}
		for i, file := range files {
			args = append(args, filepath.Join(dir, fmt.Sprint(i)))
			if err := os.WriteFile(args[len(args)-1], file, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		paths := args[3:]
		_, out, _ := runCkpt(args...)
		want, wantEvents, err := loadState(paths[0])
		if err != nil || !strings.HasPrefix(out, paths[0]+"\tgood\t") || strings.Count(out, "\n") != len(files) {
			t.Fatalf("%s: want a line for each file, and the first good; got the error %v and %.300q", name, err, out)
		}
		for i, path := range paths {
			if !strings.Contains(out, path+"\tgood\t") {
				continue
			}
			if got, events, err := loadState(path); err != nil || !bytes.Equal(got, want) || !reflect.DeepEqual(events, wantEvents) {
				t.Errorf("%s: verify calls %q good, but it loads as %s with the events %v and the error %v", name, files[i], got, events, err)
			}
		}
	}
}
