package checkpoint_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/migrate"
)

func add(list ...string) func(uids) { return func(u uids) { maps.Copy(u, uidsOf(list...)) } }

func fileOn(t *testing.T, disk afero.Fs) []byte {
	t.Helper()
	file, err := afero.ReadFile(disk, dir+"/claims")
	must(t, err)
	return file
}

// allFind returns an error unless the drivers find the same claims, and those are one of the allowed sets.
func allFind(disk afero.Fs, drivers []driver, allowed ...uids) error {
	for _, d := range drivers {
		got, err := d.load(disk)
		if err != nil || !slices.ContainsFunc(allowed, func(want uids) bool { return maps.Equal(got, want) }) {
			return fmt.Errorf("%T finds %q and the error %v, want one of %v", d, got.sorted(), err, allowed)
		}
		allowed = []uids{got}
	}
	return nil
}

// The old release and the port take turns, and each adds and removes claims.
func TestRollbacksLoseNoClaim(t *testing.T) {
	for _, a := range adoptions {
		for first := range 2 {
			disk, want, drivers := afero.NewMemMapFs(), uids{}, []driver{a.old, a.port}
			for turn := range 6 {
				d := drivers[(first+turn)%2]
				for _, change := range []func(uids){
					add(fmt.Sprint("<stays>-", turn), fmt.Sprint("goes-", turn)),
					func(u uids) { delete(u, fmt.Sprint("goes-", turn-1)) },
				} {
					change(want)
					if err := errors.Join(d.update(disk, change), allFind(disk, drivers, want)); err != nil {
						t.Fatalf("%s, turn %d of %T, want no error: %v\n%s", a.name, turn, d, err, fileOn(t, disk))
					}
				}
			}
			must(t, a.port.update(disk, func(uids) {}))
			if f := statefile.Parse(fileOn(t, disk)); f.Format != statefile.State2 || f.Check() != nil || len(f.Others) > 0 {
				t.Errorf("%s: want a good State 2 file, got %v in %s", a.name, f.Check(), fileOn(t, disk))
			}
		}
	}
}

// Whenever the port is interrupted, a rollback finds what the port finds.
func TestRollbackAfterCrashOrFault(t *testing.T) {
	before, after := uidsOf("a"), uidsOf("a", "b")
	for _, a := range adoptions {
		drivers := []driver{a.old, a.port}
		work := func(disk afero.Fs) error { return a.port.update(disk, add("b")) }
		for _, last := range drivers {
			prepare := func(disk afero.Fs) error { return last.update(disk, add("a")) }
			_, crashErr := checkpointtest.Crashes(prepare, work, func(disk afero.Fs, done bool) error {
				if done {
					return allFind(disk, drivers, after)
				}
				return allFind(disk, drivers, before, after)
			})
			_, faultErr := checkpointtest.Faults(prepare, work, func(disk afero.Fs, err error) error {
				switch {
				case err == nil:
					return allFind(disk, drivers, after)
				case errors.Is(err, filestore.ErrUncertain):
					return allFind(disk, drivers, before, after)
				}
				return allFind(disk, drivers, before)
			})
			if err := errors.Join(crashErr, faultErr); err != nil {
				t.Errorf("%s, last written by %T: want no loss, got %v", a.name, last, err)
			}
		}
	}
}

// Damage to any byte is never taken for a change by the old program.
func TestDamageBesideAnExport(t *testing.T) {
	for _, a := range adoptions {
		disk := afero.NewMemMapFs()
		must(t, a.port.update(disk, add("a", "b")))
		file := fileOn(t, disk)
		for i := 0; i < len(file); i += effort.Every(1) {
			for _, bit := range []byte{1, 2, 0x20} {
				damaged := bytes.Clone(file)
				damaged[i] ^= bit
				must(t, afero.WriteFile(disk, dir+"/claims", damaged, 0o600))
				got, err := a.port.load(disk)
				if err != nil || !maps.Equal(got, uidsOf("a", "b")) {
					t.Errorf("%s: want claims a and b from %s, got %v and the error %v", a.name, damaged, got, err)
				}
			}
		}
	}
}

func TestEventsOfAnExport(t *testing.T) {
	disk, port := afero.NewMemMapFs(), portWithExport(objectDriver, "v1")
	must(t, port.update(disk, add("a")))
	file := string(fileOn(t, disk))
	for text, want := range map[string][]checkpoint.Kind{
		file: nil,
		strings.Replace(file, `"uid":"a"`, `"uid":"b"`, 1): {checkpoint.Dropped},
		strings.Replace(file, `"a":true`, `"b":true`, 1):   {checkpoint.FellBack},
	} {
		got, told, err := loadText(t, []byte(text), port.options)
		if err != nil || !got.Claims["a"] || !slices.Equal(told.kinds(), want) {
			t.Errorf("%s: want claim a and the events %v, got %v, %v and the error %v", text, want, got, told, err)
		}
		if good := statefile.Parse([]byte(text)).Check() == nil; good != (text == file) {
			t.Errorf("%s: Check says good: %v, want the opposite", text, good)
		}
	}
}

// Without Export, the old program must not take the file for an empty state.
func TestOldProgramFailsWithoutExport(t *testing.T) {
	// This reader has no "kind", and its only member is not a field of the State's type.
	listDriver := oldDriver{
		decode: func(file []byte) (uids, error) {
			var f struct{ List []string }
			err := json.Unmarshal(file, &f)
			return uidsOf(f.List...), err
		},
		encode: func(u uids, _ []byte) ([]byte, error) { return json.Marshal(map[string][]string{"list": u.sorted()}) },
	}
	sameTypeDriver := oldDriver{decode: func(file []byte) (uids, error) {
		var c portedClaims
		err := json.Unmarshal(file, &c)
		return c.Claims, err
	}}
	for name, c := range map[string]struct {
		old   oldDriver
		first driver // nil on a new node
	}{
		"after an import":          {listDriver, listDriver},
		"after the last export":    {listDriver, portWithExport(listDriver, "v1")},
		"an object, on a new node": {objectDriver, nil},
		"same type, on a new node": {sameTypeDriver, nil},
	} {
		disk, port := afero.NewMemMapFs(), portWithExport(c.old, "v1")
		if c.first != nil {
			must(t, c.first.update(disk, add("a")))
		}
		port.options.Export = nil
		s, err := openOn(disk, port.options)
		must(t, err)
		for _, uid := range []string{"a", "b"} {
			must(t, s.Update(t.Context(), func(c *portedClaims) error { c.Claims[uid] = true; return nil }))
		}
		port.options.Import = nil // a later release
		must(t, port.update(disk, add("c")))
		if got, err := c.old.load(disk); err == nil {
			t.Errorf("%s: want an error, but the old program reads %v from %s", name, got, fileOn(t, disk))
		}
		got, told, err := loadText(t, fileOn(t, disk), port.options)
		if err != nil || len(got.Claims) != 3 || len(told) > 0 {
			t.Errorf("%s: want 3 claims and no event, got %v, %v and the error %v", name, got, told, err)
		}
	}
}

func TestErrorsOfImportThatAreNoDamage(t *testing.T) {
	const old = `{"apiVersion":"v3","claims":["a"]}`
	for _, reason := range []error{
		checkpoint.ErrNewer, errors.ErrUnsupported, context.DeadlineExceeded, context.Canceled, os.ErrDeadlineExceeded,
		os.ErrPermission, &os.PathError{Op: "read", Path: "/etc/cdi", Err: syscall.EIO},
	} {
		disk, port := afero.NewMemMapFs(), portWithExport(objectDriver, "v1")
		must(t, afero.WriteFile(disk, dir+"/claims", []byte(old), 0o600))
		port.options.StartEmpty = true
		port.options.Import = func([]byte) (c portedClaims, _ error) { return c, fmt.Errorf("import: %w", reason) }
		err := port.update(disk, add("b"))
		if !errors.Is(err, reason) || errors.Is(err, checkpoint.ErrDamaged) || string(fileOn(t, disk)) != old {
			t.Errorf("want the error %q and the file left alone, got %v and %s", reason, err, fileOn(t, disk))
		}
	}
}

func TestThirdVersionKeepsWhatOnlyV2Has(t *testing.T) {
	disk, old := afero.NewMemMapFs(), twoSumsDriver(true)
	second, err := openOn(disk, twoSumsPort.options)
	must(t, err)
	must(t, second.Update(t.Context(), func(c *summedClaims) error {
		c.Claims, c.Phase = uidsOf("a"), "prepared"
		return nil
	}))

	exportsV2 := thirdVersionPort
	exportsV2.options.Export = func(c thirdClaims) ([]byte, error) { return old.encode(c.Prepared, nil) }
	if err := exportsV2.update(disk, add("refused")); err == nil || !strings.Contains(err.Error(), "leave the member out of Export") {
		t.Errorf("an Export with v2 gives %v, want the advice to leave that member out", err)
	}

	for _, writer := range []string{"a State", "the old program"} {
		must(t, thirdVersionPort.update(disk, add("b")))
		must(t, allFind(disk, []driver{old, twoSumsPort, thirdVersionPort}, uidsOf("a", "b")))
		var file twoSumsFile
		must(t, json.Unmarshal(fileOn(t, disk), &file))
		if file.V2 == nil || file.V2.Phase != "prepared" {
			t.Fatalf("%s wrote the phase, but an update has dropped it from v2: %s", writer, fileOn(t, disk))
		}
		// After a rollback, the old program writes only the members that it knows.
		rewritten, err := json.Marshal(file)
		must(t, err)
		must(t, afero.WriteFile(disk, dir+"/claims", rewritten, 0o600))
	}
}

func TestFileWithOnlyARetiredVersion(t *testing.T) {
	disk := afero.NewMemMapFs()
	port := portedDriver[portedClaims]{claims: func(c portedClaims) uids { return c.Claims }}
	must(t, port.update(disk, add("a")))
	port.options.Version = migrate.First[portedClaims]("v2")
	if _, err := port.load(disk); !errors.Is(err, checkpoint.ErrNewer) || !strings.Contains(err.Error(), "run the release that wrote the file") {
		t.Errorf("got %v, want ErrNewer with the advice to run the release that wrote the file", err)
	}
}

func TestExportThatCannotBeWritten(t *testing.T) {
	for text, want := range map[string]string{
		`a=gpu-0`: "not a JSON object", `null`: "not a JSON object", `{"V1":{}}`: "another name", `{"checksums":1}`: "is reserved", "": "no export",
	} {
		disk, port := afero.NewMemMapFs(), portWithExport(objectDriver, "v1")
		must(t, port.update(disk, add("a")))
		port.options.Export = func(portedClaims) ([]byte, error) {
			if text == "" {
				return nil, errors.New("no export")
			}
			return []byte(text), nil
		}
		if err := port.update(disk, add("b")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("export %s: got %v, want an error with %q", text, err, want)
		}
		must(t, allFind(disk, []driver{objectDriver, port}, uidsOf("a")))
		port.options.Import = nil
		if _, err := port.load(disk); err == nil || !strings.Contains(err.Error(), "Options.Import") {
			t.Errorf("Export without Import: got %v, want an error that asks for it", err)
		}
	}
}

func TestChecksummedVersion(t *testing.T) {
	disk, old := afero.NewMemMapFs(), twoSumsDriver(true)
	must(t, old.update(disk, add("a")))
	file := fileOn(t, disk)
	at := bytes.LastIndex(file, []byte(`"a"`))
	if got, _, err := loadText(t, slices.Concat(file[:at], []byte(`"b"`), file[at+3:]), twoSumsPort.options); err == nil {
		t.Errorf("the old program's v2 is damaged: got %v, want an error", got)
	}

	// A State that did not know of the checksum has left it stale.
	unaware := twoSumsPort
	unaware.options.Version = twoSumsVersion
	disk = afero.NewMemMapFs()
	must(t, unaware.update(disk, add("a")))
	must(t, twoSumsPort.update(disk, func(uids) {}))
	must(t, allFind(disk, []driver{old, twoSumsPort}, uidsOf("a")))

	docs, err := twoSumsPort.options.Version.Encode(summedClaims{Checksum: 7, Claims: uidsOf("a")})
	must(t, err)
	_, err = twoSumsPort.options.Version.Decode(docs[0])
	must(t, err)
	docs[0].JSON = bytes.Replace(docs[0].JSON, []byte(`"a"`), []byte(`"b"`), 1)
	if _, err := twoSumsPort.options.Version.Decode(docs[0]); !errors.Is(err, checkpoint.ErrCorruptCheckpoint) {
		t.Errorf("Decode of %s: got %v, want ErrCorruptCheckpoint", docs[0].JSON, err)
	}

	for name, err := range map[string]error{
		"no field":       migrate.First[portedClaims]("v1").Checksummed().Check(),
		"a narrow field": migrate.First[struct{ Checksum int32 }]("v1").Checksummed().Check(),
		"a string":       migrate.First[struct{ Checksum string }]("v1").Checksummed().Check(),
	} {
		if err == nil {
			t.Errorf("Checksummed with %s: want an error", name)
		}
	}
}

// An old file may have any members, also those of a State.
func TestImportGetsWhateverNoStateWrote(t *testing.T) {
	const nested = `"v1":{"checksums":[1]}`
	for _, old := range []string{
		`{"checksum":"7f3a9c1e","cpus":[7,8]}`,
		`{"checksum":0,"cpus":[0,1]}`,
		`{"cpus":[2,3],"checksums":{"cpus":"9c1e"}}`,
		`{"cpus":[2,3],"checksums":{"cp`,
		`{"checksums":[12,13],"cpus":[2,3]}`,
		`{"checksums":[3249945941,237658818],"values":[2,3]}`,
		`{"checksums":[12],"v1":{"cpus":[2,3]}}`,
		`{"checksum":5,"checksums":[5],"values":[2,3]}`,
		`{"checksum":5,"cpus":[5],"v1":{}}`,
		`{"exported":{"members":["cpus"],"checksum":5},"cpus":[2,3]}`,
		`{"ckpt":{"versions":[]},"cpus":[2,3]}`,
		`"checksums": [1]`,
		fmt.Sprintf(`{"checksum":%d,%s}`, checksum.New([]byte(`{"checksum":0,`+nested+`}`)), nested),
	} {
		got, _, err := loadText(t, []byte(old), checkpoint.Options[[]string]{
			StartEmpty: true,
			Import:     func(file []byte) ([]string, error) { return []string{string(file)}, nil },
		})
		if err != nil || !slices.Equal(got, []string{old}) {
			t.Errorf("%s: got %q and the error %v, want what Import returns", old, got, err)
		}
	}
}
