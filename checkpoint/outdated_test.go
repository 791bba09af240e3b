package checkpoint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

// withSecondGPU returns the file after an old program has added a GPU to v1, and has kept the members that it does not know.
func withSecondGPU(t *testing.T, file []byte) []byte {
	const v1 = `{"checksum":0,"GPUs":{"a":"gpu-0","c":"gpu-1"}}`
	return rewritten(t, file, fmt.Sprintf(`{"checksum":%d,"v1":%s}`, checksum.New([]byte(`{"checksum":0,"v1":`+v1+`}`)), v1))
}

func TestOldProgramChangesThePreviousVersion(t *testing.T) {
	plain := devicesAfter(gpusV1)
	for _, version := range []migrate.Version[devices]{plain, plain.Checksummed(), sealDevices(plain)} {
		file := withSecondGPU(t, fileOf(t, withNICs, deviceOptions{Version: version}))
		for _, o := range []deviceOptions{{Version: version}, {Version: followedBy(version, "v3")}} {
			got, told, err := loadText(t, file, o)
			if got.GPUs["c"] != "gpu-1" || len(told) != 1 || told[0].Kind != checkpoint.Dropped || !slices.Equal(told[0].Lost, []string{"v2"}) {
				t.Errorf("%s: got %v, %v and the error %v, want the new GPU, and an event that drops v2", file, got, told, err)
			}
		}

		disk := afero.NewMemMapFs()
		must(t, afero.WriteFile(disk, dir+"/claims", file, 0o600))
		s, err := openOn(disk, deviceOptions{Version: version})
		must(t, err)
		must(t, s.Update(t.Context(), func(*devices) error { return nil }))
		if kept, err := afero.ReadFile(disk, dir+"/claims.old-00000001"); !bytes.Equal(kept, file) {
			t.Errorf("the copy has %s, with the error %v; want %s", kept, err, file)
		}
	}

	// A file with one version has nothing that could be out of date.
	file := withSecondGPU(t, fileOf(t, gpus{GPUs: onlyGPUs.GPUs}, checkpoint.Options[gpus]{}))
	if got, _, err := loadText(t, file, checkpoint.Options[gpus]{}); got.GPUs["c"] != "gpu-1" {
		t.Errorf("%s: got %v and the error %v, want the new GPU", file, got, err)
	}
}

func TestChangedPreviousVersionWithoutProof(t *testing.T) {
	o := deviceOptions{Version: devicesAfter(gpusV1)}
	file := withSecondGPU(t, fileOf(t, withNICs, o))

	// The old program's version is damaged too.
	start, end := bytes.Index(file, []byte(`"v1":`)), bytes.Index(file, []byte(`,"v2":`))
	for _, v1 := range changedBytes(file[start:end]) {
		damaged := slices.Concat(file[:start], v1, file[end:])
		if got, _, err := loadText(t, damaged, o); got.GPUs["c"] != "gpu-1" && !errors.Is(err, checkpoint.ErrDamaged) {
			t.Errorf("%q: got %v and the error %v, want the new GPU or ErrDamaged", damaged, got, err)
		}
	}

	// This release cannot compute the text that the State wrote for v1.
	o.Version = migrate.Next(gpusV1, "v2", func(old gpus) (devices, error) { return devices{GPUs: old.GPUs}, nil }, nil)
	if got, _, err := loadText(t, file, o); !errors.Is(err, checkpoint.ErrDamaged) {
		t.Errorf("got %v and the error %v, want ErrDamaged", got, err)
	}
	o.StartEmpty = true
	if got, told, err := loadText(t, file, o); got.GPUs["c"] != "gpu-1" || !slices.Contains(told.kinds(), checkpoint.FellBack) {
		t.Errorf("got %v, %v and the error %v, want a fall-back to the new GPU", got, told, err)
	}
}

// Digits that are missing from the header do not show a change by the old program.
func TestShortenedChecksumIsNoRollback(t *testing.T) {
	o := deviceOptions{Version: devicesAfter(gpusV1)}
	file := fileOf(t, withNICs, o)
	for _, before := range []byte{':', '['} {
		at := bytes.IndexByte(file, before) + 3
		damaged := slices.Concat(file[:at], file[at+4:])
		if got, _, err := loadText(t, damaged, o); got.NICs["b"] != "vf-3" {
			t.Errorf("%s: got %v and the error %v, want the NIC", damaged, got, err)
		}
	}
}

func TestOldProgramKeepsTheOrderOfMembers(t *testing.T) {
	const a, b = `{"uid":"a"}`, `{"uid":"b"}`
	for _, c := range []struct {
		before, after uids
		old, changed  string
	}{
		{uidsOf("a"), uidsOf("a", "b"), a, a + "," + b},
		{uidsOf("a", "b"), uidsOf("a"), "," + b, ""},
		{uidsOf("a"), uidsOf(), `,"preparedClaims":[` + a + `]`, ""},
		{uidsOf(), uidsOf("a"), `"Checkpoint"`, `"Checkpoint","preparedClaims":[` + a + `]`},
	} {
		o := portWithExport(objectDriver, "v1").options
		file := bytes.Replace(fileOf(t, portedClaims{c.before}, o), []byte(c.old), []byte(c.changed), 1)
		withoutExport := o
		withoutExport.Export = nil
		for _, o := range []checkpoint.Options[portedClaims]{o, withoutExport} {
			if got, _, err := loadText(t, file, o); !errors.Is(err, checkpoint.ErrDamaged) {
				t.Errorf("%s: got %v and the error %v, want ErrDamaged", file, got, err)
			}
		}

		// The manual advises this edit to keep the old program's changes.
		edited := slices.Concat([]byte("{"), file[bytes.Index(file, []byte(`"apiVersion":`)):])
		if got, _, err := loadText(t, edited, o); err != nil || !slices.Equal(got.Claims.sorted(), c.after.sorted()) {
			t.Errorf("%s: got %v and the error %v, want %v", edited, got, err, c.after)
		}

		o.StartEmpty = true
		got, told, err := loadText(t, file, o)
		if !slices.Equal(got.Claims.sorted(), c.after.sorted()) || !slices.Equal(told.kinds(), []checkpoint.Kind{checkpoint.FellBack}) {
			t.Errorf("%s: got %v, %v and the error %v, want a fall-back to %v", file, got, told, err, c.after)
		}
	}
}

// The newest version stays in use if the old program's members have the same value, or if Import rejects them.
func TestExportThatHasNoOtherValue(t *testing.T) {
	for _, c := range []struct {
		driver       oldDriver
		old, changed string
	}{
		{objectDriver, `"Checkpoint"`, `"Checkpoint","note":"x"`},
		{objectDriver, `"Checkpoint"`, `"Check"`},
		{valueSumDriver, `["a"]`, `["other"]`},
	} {
		o := portWithExport(c.driver, "v2").options
		file := bytes.Replace(fileOf(t, portedClaims{uidsOf("a")}, o), []byte(c.old), []byte(c.changed), 1)
		if got, told, err := loadText(t, file, o); !got.Claims["a"] || !slices.Equal(told.kinds(), []checkpoint.Kind{checkpoint.Dropped}) {
			t.Errorf("%s: got %v, %v and the error %v, want claim a and the event Dropped", file, got, told, err)
		}
	}
}

// A sorted file has such names before "exported", but its versions do not follow the list of checksums.
func TestDamagedVersionNameIsNoRollback(t *testing.T) {
	o := exporting(devicesAfter(gpusV1), "gpus", false)
	file := bytes.Replace(fileOf(t, withNICs, o), []byte(`"v2":`), []byte(`"d2":`), 1)
	if got, _, err := loadText(t, file, o); got.NICs["b"] != "vf-3" {
		t.Errorf("%s: got %v and the error %v, want the NIC", file, got, err)
	}
}

func TestOldProgramWritesItsMembersLast(t *testing.T) {
	o := deviceOptions{Version: devicesAfter(gpusV1)}
	var m map[string]json.RawMessage
	must(t, json.Unmarshal(withSecondGPU(t, fileOf(t, withNICs, o)), &m))
	file := fmt.Appendf(nil, `{"checksums":%s,"v2":%s,"checksum":%s,"v1":%s}`, m["checksums"], m["v2"], m["checksum"], m["v1"])
	if got, _, err := loadText(t, file, o); got.GPUs["c"] != "gpu-1" {
		t.Errorf("%s: got %v and the error %v, want the new GPU", file, got, err)
	}
}
