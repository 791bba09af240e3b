package migrate_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The intact V1 within a damaged V3 is not the state.
func TestDetectDamage(t *testing.T) {
	c := V3{V1: V1{Devices: map[string]string{"a": "gpu-0"}}, Shared: map[string]bool{"a": true}}
	must(t, errors.Join(names.Seal(&c.V1, &c.Checksum), names.Seal(&c, &c.FullChecksum)))
	file, err := json.Marshal(c)
	must(t, err)
	for i := range file {
		flipped := bytes.Clone(file)
		flipped[i] ^= 1
		if _, version, err := upgrade(flipped); err == nil {
			t.Errorf("%s is taken for %s", flipped, version)
		}
	}
	if _, _, err := upgrade(bytes.Replace(file, []byte("true"), []byte("false"), 1)); !errors.Is(err, checksum.ErrCorruptCheckpoint) {
		t.Errorf("a changed value: %v", err)
	}
	if _, err := v2.Detect(file); err == nil || !strings.Contains(err.Error(), "Verified") {
		t.Errorf("without checksums: %v", err)
	}
}

func TestChecksumOfOmittedMap(t *testing.T) {
	type doc struct {
		Entries  map[string]string `json:",omitempty"`
		Checksum checksum.Checksum
	}
	verify := func(d *doc) error { return checksum.Names{}.Verify(d, &d.Checksum) }
	verified := migrate.First[doc]("v1").Verified(verify)
	inUp := migrate.Next(migrate.First[doc]("v1"), "v2", func(d doc) (doc, error) { return d, verify(&d) }, nil)
	for _, entries := range []map[string]string{nil, {}} {
		file, err := json.Marshal(doc{entries, checksum.New(&doc{Entries: entries})})
		must(t, err)
		for _, v := range []migrate.Version[doc]{verified, inUp} {
			if got, err := v.Decode(migrate.Document{Version: "v1", JSON: file}); err != nil || (got.Entries == nil) != (v == verified && entries == nil) {
				t.Errorf("%#v, read by %s: %#v, %v", entries, v.Name(), got, err)
			}
		}
	}
}

func TestEncodeNamesSeal(t *testing.T) {
	version := migrate.First[V1]("v1").Verified(func(c *V1) error { return names.Verify(c, &c.Checksum) })
	unsealed := V1{Devices: map[string]string{"a": "gpu-0"}}
	sealedByValue, sealed := unsealed, unsealed
	must(t, names.Seal(sealedByValue, &sealedByValue.Checksum))
	must(t, names.Seal(&sealed, &sealed.Checksum))

	for mistake, value := range map[string]V1{"no Seal": unsealed, "Seal without a pointer": sealedByValue} {
		_, err := version.Encode(value)
		if !errors.Is(err, checksum.ErrCorruptCheckpoint) || !strings.Contains(err.Error(), "Names.Seal on the same data") {
			t.Errorf("%s: got %v, want a corruption error that names Seal", mistake, err)
		}
	}
	_, err := version.Encode(sealed)
	must(t, err)

	// Seal is no advice for a file that is read.
	_, err = version.Decode(migrate.Document{Version: "v1", JSON: []byte(`{"Checksum":1}`)})
	if err == nil || strings.Contains(err.Error(), "Seal") {
		t.Errorf("Decode of a corrupt file: got %v, want an error that does not name Seal", err)
	}
}

func TestDownMustSealItsResult(t *testing.T) {
	v1 := migrate.First[V1]("v1").Verified(func(c *V1) error { return names.Verify(c, &c.Checksum) })
	v2 := migrate.Next(v1, "v2", func(c V1) (V2, error) { return V2{Devices: c.Devices}, nil }, func(c V2) V1 { return V1{Devices: c.Devices} })
	_, err := v2.Encode(V2{Devices: map[string]string{"a": "gpu-0"}})
	if !errors.Is(err, checksum.ErrCorruptCheckpoint) || !strings.HasPrefix(err.Error(), "the down function from v2 to v1 must seal its result") {
		t.Errorf("got %v, want an error that names the down function", err)
	}
}

func TestDetectNamesAWrongTypeNameAsACause(t *testing.T) {
	withoutPackage := checksum.Name[StateV1]("State")
	v1 := migrate.First[StateV1]("v1").Sealed(withoutPackage, func(s *StateV1) *checksum.Checksum { return &s.Checksum })
	v2 := migrate.Next(v1, "v2", func(StateV1) (StateV2, error) { return StateV2{}, nil }, nil).
		Sealed(nil, func(s *StateV2) *checksum.Checksum { return &s.Checksum })

	_, err := v2.Detect([]byte(`{"Devices":{"web-0":"gpu-0"},"Checksum":2342153915}`))
	if !errors.Is(err, checksum.ErrCorruptCheckpoint) || strings.Count(err.Error(), "type name may be wrong; checksum.Dump") != 1 {
		t.Errorf("got %v, want a corruption error that names checksum.Dump once", err)
	}
	if _, err := v2.Detect([]byte(`{"Checksum":"text"}`)); err == nil || strings.Contains(err.Error(), "Dump") {
		t.Errorf("no checksum was compared: got %v, want an error without that advice", err)
	}
}

func TestDetectNamesAMissingChecksum(t *testing.T) {
	for file, isMissing := range map[string]bool{
		`{"Devices":{"a":"gpu-0"},"Checksum":0}`: true,
		`{"Devices":{"a":"gpu-0"}}`:              true,
		`{"Devices":{"a":"gpu-0"},"Checksum":1}`: false, // it lacks only the second checksum of V3
	} {
		_, _, err := upgrade([]byte(file))
		if !errors.Is(err, checksum.ErrCorruptCheckpoint) {
			t.Fatalf("%s: got %v, want a corruption error", file, err)
		}
		if strings.Contains(err.Error(), "0 or missing") != isMissing || strings.Contains(err.Error(), "type name") == isMissing {
			t.Errorf("%s: the error names the wrong cause: %v", file, err)
		}
	}
}

func TestDetectNeedsATypeNameForEachVersionOfAnIdleFile(t *testing.T) {
	type entryV1 struct{ Device string }
	type entryV2 struct{ Devices []string }
	type fileV1 struct {
		Entries  map[string]entryV1
		Checksum checksum.Checksum
	}
	type fileV2 struct {
		Entries  map[string]entryV2
		Checksum checksum.Checksum
	}
	oldNames := checksum.Merge(checksum.Name[fileV1]("main.File"), checksum.Name[entryV1]("main.Entry"))
	older := migrate.First[fileV1]("v1").Sealed(oldNames, func(f *fileV1) *checksum.Checksum { return &f.Checksum })
	idle, err := older.EncodeAs("v1", fileV1{Entries: map[string]entryV1{}})
	must(t, err)

	for nameOfV2, want := range map[string]string{"main.File": "v2", "main.FileV2": "v1"} {
		newNames := checksum.Merge(checksum.Name[fileV2](nameOfV2), checksum.Name[entryV2]("main.Entry"))
		newer := migrate.Next(older, "v2", func(fileV1) (fileV2, error) { return fileV2{}, nil }, nil).
			Sealed(newNames, func(f *fileV2) *checksum.Checksum { return &f.Checksum })
		if doc, err := newer.Detect(idle.JSON); err != nil || doc.Version != want {
			t.Errorf("with v2 named %s, the idle file of v1 is detected as %q, %v; want %s", nameOfV2, doc.Version, err, want)
		}
	}
}
