package checkpoint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/migrate"
)

// rewritten returns a file with sorted members, as a program writes it that keeps them in a map. changes has members to set.
func rewritten(t *testing.T, file []byte, changes string) []byte {
	t.Helper()
	var members map[string]json.RawMessage
	must(t, errors.Join(json.Unmarshal(file, &members), json.Unmarshal([]byte(changes), &members)))
	file, err := json.Marshal(members)
	must(t, err)
	return file
}

func TestDamagedStateIsNeverImported(t *testing.T) {
	for _, version := range []migrate.Version[devices]{migrate.First[devices]("v2"), devicesAfter(gpusV1)} {
		guarded := deviceOptions{Version: version}
		for _, o := range []deviceOptions{exporting(version, "gpus", true), exporting(version, "v7", true), exporting(version, "gpus", false), guarded} {
			o.Import = func([]byte) (devices, error) { return onlyGPUs, nil } // accepts every file
			file := fileOf(t, withNICs, o)
			files := widerDamage(file)
			places := []string{`{"c`, `checksums`, `":[`, `],"v`, `,"v2`, `"v2`, `vf-3`, `exported`, `members`, `gpus"]`}
			for i, first := range places {
				for _, second := range places[:i] {
					damaged := bytes.Clone(file)
					for _, place := range []string{first, second} {
						if at := bytes.Index(file, []byte(place)); at >= 0 {
							damaged[at+2] ^= 1
						}
					}
					files = append(files, damaged)
				}
			}
			for _, damaged := range files {
				if got, _, err := loadText(t, damaged, o); got.NICs["b"] != "vf-3" && !errors.Is(err, checkpoint.ErrDamaged) {
					t.Fatalf("%q: got %v and the error %v, want the NIC or ErrDamaged", damaged, got, err)
				}
			}
		}
	}
}

func TestRewrittenFile(t *testing.T) {
	o := exporting(migrate.First[devices]("v2"), "gpus", false)
	file := fileOf(t, withNICs, o)
	noted := rewritten(t, file, `{"note":"x"}`)
	if got, _, err := loadText(t, noted, o); got.NICs["b"] != "vf-3" {
		t.Errorf("%s: got %v and the error %v, want the NIC", noted, got, err)
	}
	guarded := o
	guarded.Export = nil
	noted = rewritten(t, fileOf(t, withNICs, guarded), `{"note":"x"}`)
	if got, _, err := loadText(t, noted, guarded); got.NICs["b"] != "vf-3" {
		t.Errorf("%s: got %v and the error %v, want the NIC", noted, got, err)
	}
	changed := rewritten(t, file, `{"gpus":{"c":"gpu-1"}}`)
	got, told, err := loadText(t, changed, o)
	if got.GPUs["c"] != "gpu-1" || !slices.Equal(told.kinds(), []checkpoint.Kind{checkpoint.Imported, checkpoint.Dropped}) {
		t.Errorf("%s: got %v, %v and the error %v, want an import that reports the dropped version", changed, got, told, err)
	}
	if got, _, err := loadText(t, changed[:len(changed)-1], o); !errors.Is(err, checkpoint.ErrDamaged) {
		t.Errorf("got %v and the error %v, want ErrDamaged instead of the value from before the rollback", got, err)
	}

	// The export of an idle driver has no member for the claims, so the old program's first claim is a new member.
	port := portWithExport(objectDriver, "v1")
	claimed := rewritten(t, fileOf(t, portedClaims{}, port.options), `{"preparedClaims":[{"uid":"a"}]}`)
	if got, _, err := loadText(t, claimed, port.options); !got.Claims["a"] {
		t.Errorf("%s: got %v and the error %v, want claim a", claimed, got, err)
	}
}

func TestDamagedFileOfTheOldProgram(t *testing.T) {
	o := deviceOptions{Version: devicesAfter(gpusV1).Checksummed()}
	own := fileOf(t, withNICs, o)
	file := slices.Concat(own[:bytes.Index(own, []byte(`"checksums"`))], own[bytes.Index(own, []byte(`"v1"`)):])
	damage := func(pairs ...string) []byte { return []byte(strings.NewReplacer(pairs...).Replace(string(file))) }
	for _, damaged := range [][]byte{
		damage(`"v2"`, `"w2"`), damage(`"v2"`, `"w3"`), damage(`"v2"`, `"t2"`, "vf-3", "vf-2"), damage("vf-3", "vf-2"),
		damage(`"v1"`, `"v0"`), damage(`"v2":{"check`, `"v2":{"chuck`), file[:len(file)-9],
	} {
		o.StartEmpty = false
		if got, _, err := loadText(t, damaged, o); !errors.Is(err, checkpoint.ErrDamaged) {
			t.Errorf("%s: got %v and the error %v, want ErrDamaged", damaged, got, err)
		}
		o.StartEmpty = true
		if got, told, err := loadText(t, damaged, o); got.GPUs["a"] != "gpu-0" || !slices.Contains(told.kinds(), checkpoint.FellBack) {
			t.Errorf("%s: got %v, %v and the error %v, want a fall-back to the intact version", damaged, got, told, err)
		}
	}

	// These files may be intact, in a layout that the options do not describe.
	for _, other := range [][]byte{
		rewritten(t, file, `{"v2":{"GPUs":{}}}`), rewritten(t, file, `{"v3":{"checksum":1}}`), slices.Concat([]byte(`{"a":`), file, []byte("}")),
	} {
		if got, _, err := loadText(t, other, o); !errors.Is(err, checkpoint.ErrIncompatible) {
			t.Errorf("%s: got %v and the error %v, want ErrIncompatible even with StartEmpty", other, got, err)
		}
	}

	o.StartEmpty = false
	var indented bytes.Buffer
	must(t, json.Indent(&indented, file, "", "  "))
	if got, _, err := loadText(t, indented.Bytes(), o); got.NICs["b"] != "vf-3" {
		t.Errorf("%s: got %v and the error %v, want the NIC", &indented, got, err)
	}
	for _, damaged := range widerDamage(file) {
		if got, _, err := loadText(t, damaged, o); err == nil && got.NICs["b"] != "vf-3" {
			t.Errorf("%q: got %v, want the NIC or an error", damaged, got)
		}
	}
}

func TestErrorNamesNoVersionThatTheFileMayNotHaveHad(t *testing.T) {
	file := fileOf(t, gpus{GPUs: onlyGPUs.GPUs}, checkpoint.Options[gpus]{})
	file = slices.Delete(file, bytes.IndexByte(file, '[')+2, bytes.IndexByte(file, '[')+7)
	_, _, err := loadText(t, file, deviceOptions{Version: devicesAfter(gpusV1)})
	if !errors.Is(err, checkpoint.ErrDamaged) || strings.Contains(err.Error(), "v2") {
		t.Errorf("%s: got %v, want ErrDamaged without a mention of v2", file, err)
	}
}
