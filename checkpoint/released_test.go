package checkpoint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/migrate"
)

// The types of the program that wrote testdata/state*.

type stored[C any] struct{ Claims map[string]C }

type sized struct {
	Devices []string
	Bytes   uint64
}

func eachClaim[A, B any](f func(A) B) func(stored[A]) (stored[B], error) {
	return func(in stored[A]) (stored[B], error) {
		out := map[string]B{}
		for uid, claim := range in.Claims {
			out[uid] = f(claim)
		}
		return stored[B]{out}, nil
	}
}

var (
	stored1 = migrate.First[stored[string]]("v1")
	stored2 = migrate.Next(stored1, "v2", eachClaim(func(d string) []string { return []string{d} }), nil)
	stored3 = migrate.Next(stored2, "v3", eachClaim(func(d []string) sized { return sized{Devices: d} }), nil)
)

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

func glob(t testing.TB, pattern string, want int) []string {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) != want {
		t.Fatalf("%s: %q, %v; want %d", pattern, paths, err, want)
	}
	return paths
}

func loadText[T any](t testing.TB, text []byte, o checkpoint.Options[T]) (value T, told events, err error) {
	store, err := filestore.Open(afero.NewMemMapFs(), "/")
	must(t, err)
	must(t, store.Write("claims", text))
	o.Observe = told.add
	s, err := checkpoint.OpenIn(store, "claims", &o)
	must(t, err)
	value, err = s.Load()
	return value, told, err
}

func importNothing[T any]([]byte) (value T, err error) { return value, nil }

func TestStatesOfAllReleases(t *testing.T) {
	for _, sample := range glob(t, "testdata/state?/state-*", 21) {
		t.Run(sample, func(t *testing.T) {
			var want struct {
				Chain int
				Value json.RawMessage
			}
			must(t, json.Unmarshal(readFile(t, sample+"/want.json"), &want))
			switch want.Chain {
			case 3:
				opensWhole(t, sample, stored3, want.Value)
			case 2:
				opensWhole(t, sample, stored2, want.Value)
			default:
				opensWhole(t, sample, stored1, want.Value)
			}
		})
	}
}

func opensWhole[T any](t *testing.T, sample string, version migrate.Version[T], want []byte) {
	dir, text := t.TempDir(), readFile(t, sample+"/claims")
	must(t, os.CopyFS(dir, os.DirFS(sample)))
	o := checkpoint.Options[T]{Version: version, StartEmpty: true, Import: importNothing[T], Observe: func(checkpoint.Event) {}}
	must(t, open(t, dir+"/claims", &o).Update(t.Context(), func(*T) error { return nil }))
	var indented bytes.Buffer
	must(t, json.Indent(&indented, text, "", " "))
	for _, file := range [][]byte{text, indented.Bytes(), readFile(t, dir+"/claims")} {
		value, _, err := loadText(t, file, o)
		must(t, err)
		if got, err := json.Marshal(value); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is read as %s, %v; want %s", file, got, err, want)
		}
	}
	if filepath.Base(filepath.Dir(sample)) == "state1" && !bytes.Equal(readFile(t, glob(t, dir+"/claims.old-*", 1)[0]), text) {
		t.Error("the copy differs from the file")
	}
}

func TestStoresOfAllReleases(t *testing.T) {
	for _, dir := range glob(t, "testdata/state?/store*", 4) {
		store, err := filestore.Open(filestore.OS{}, dir)
		must(t, err)
		keys, err := store.List()
		must(t, err)
		got := map[string][]byte{}
		for _, key := range keys {
			got[key], err = store.Read(key)
			must(t, err)
		}
		if !reflect.DeepEqual(got, map[string][]byte{"empty": {}, "binary": {0, 255, '\n', 128}, "A.b_c-9": []byte("text")}) {
			t.Errorf("%s: got %q, want the three values that were stored", dir, got)
		}
	}
}

type managed struct {
	Checksum checksum.Checksum
	V1       *claimsV1
}

func (m *managed) MarshalCheckpoint() ([]byte, error) { return nil, errors.ErrUnsupported }
func (m *managed) UnmarshalCheckpoint(b []byte) error { return json.Unmarshal(b, m) }
func (m *managed) VerifyChecksum() error {
	return checksum.Merge(checksum.Name[managed]("main.Legacy"), checksum.Name[claimsV1]("main.V1")).Verify(m, &m.Checksum)
}

func TestManagersOfAllReleases(t *testing.T) {
	for _, dir := range glob(t, "testdata/state?/manager", 2) {
		m, err := checkpoint.NewCheckpointManager(dir)
		must(t, err)
		must(t, m.GetCheckpoint("claims", &managed{}))
	}
}

// Neither an older version, nor an earlier write, nor the legacy part stands in for lost data.
func TestDamagedState1(t *testing.T) {
	for _, sample := range []string{"state-legacy-json-v3", "state-older-wrote"} {
		text := readFile(t, "testdata/state1/"+sample+"/claims")
		o := checkpoint.Options[stored[sized]]{Version: stored3}
		want, _, err := loadText(t, text, o)
		must(t, err)
		for i := 0; i < len(text); i += effort.Every(1) {
			flipped := bytes.Clone(text)
			flipped[i] ^= 1
			if got, _, err := loadText(t, flipped, o); !errors.Is(err, checkpoint.ErrDamaged) && !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: got %v and the error %v, want the value or ErrDamaged", flipped, got, err)
			}
			if got, _, err := loadText(t, text[:i], o); err == nil {
				t.Fatalf("%s: got %v, want an error for a truncated file", text[:i], got)
			}
		}
	}
}

func TestState1OfNewerProgram(t *testing.T) {
	text := readFile(t, "testdata/state1/state-v3-dual1/claims")
	if _, _, err := loadText(t, text, checkpoint.Options[claimsV1]{StartEmpty: true}); !errors.Is(err, checkpoint.ErrNewer) {
		t.Errorf("two versions back: %v", err)
	}
	_, told, err := loadText(t, text, checkpoint.Options[stored[[]string]]{Version: stored2})
	if err != nil || len(told) != 2 || !slices.Contains(told[1].Lost, "v3.Claims.a.Bytes") {
		t.Errorf("one version back: %v, %v", told, err)
	}
}

// A program of the kubelet's package may rewrite its part and keep the envelope.
func TestLegacyPartWrittenLast(t *testing.T) {
	text := readFile(t, "testdata/state1/state-legacy-json-v2/claims")
	const v1 = `"v1":{"Claims":{"c":"gpu-3"}}`
	text = fmt.Appendf(nil, `{"checksum":%d,%s,%s`, checksum.New([]byte(`{"checksum":0,`+v1+`}`)), v1, text[bytes.Index(text, []byte(`"ckpt"`)):])
	got, told, err := loadText(t, text, checkpoint.Options[stored[[]string]]{Version: stored2})
	if err != nil || fmt.Sprint(got.Claims) != "map[c:[gpu-3]]" || !slices.Contains(told.kinds(), checkpoint.Dropped) {
		t.Errorf("got %v, %v and the error %v, want claim c and a Dropped event", got, told, err)
	}
}
