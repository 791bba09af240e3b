package checkpoint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/migrate"
)

// gpus and devices are the types of a driver before and after it got NICs. Each can be Sealed or Checksummed.
type gpus struct {
	Checksum checksum.Checksum `json:"checksum"`
	GPUs     map[string]string
}

type devices struct {
	Checksum checksum.Checksum `json:"checksum"`
	GPUs     map[string]string
	NICs     map[string]string `json:",omitempty"`
	Resets   int
}

type deviceOptions = checkpoint.Options[devices]

var (
	onlyGPUs   = devices{GPUs: map[string]string{"a": "gpu-0"}}
	withNICs   = devices{GPUs: onlyGPUs.GPUs, NICs: map[string]string{"b": "vf-3"}}
	withAReset = devices{GPUs: onlyGPUs.GPUs, Resets: 1} // one changed bit makes its text that of onlyGPUs

	gpusV1 = migrate.First[gpus]("v1")
)

func devicesAfter(v1 migrate.Version[gpus]) migrate.Version[devices] {
	return migrate.Next(v1, "v2",
		func(old gpus) (devices, error) { return devices{GPUs: old.GPUs}, nil },
		func(now devices) gpus { return gpus{GPUs: now.GPUs} })
}

// followedBy adds a version that has the same type.
func followedBy(before migrate.Version[devices], name string) migrate.Version[devices] {
	return migrate.Next(before, name, func(d devices) (devices, error) { return d, nil }, func(d devices) devices { return d })
}

func sealDevices(v migrate.Version[devices]) migrate.Version[devices] {
	return v.Sealed(nil, func(d *devices) *checksum.Checksum {
		if len(d.NICs) == 0 {
			d.NICs = nil
		}
		return &d.Checksum
	})
}

// exporting returns options whose export has the GPUs under the given name, and maybe a member "checksum". Import verifies nothing.
func exporting(version migrate.Version[devices], member string, hasChecksum bool) deviceOptions {
	return deviceOptions{
		Version: version,
		Import: func(file []byte) (d devices, err error) {
			var members map[string]json.RawMessage
			if err := json.Unmarshal(file, &members); err != nil {
				return d, err
			}
			err = json.Unmarshal(members[member], &d.GPUs)
			return d, err
		},
		Export: func(d devices) ([]byte, error) {
			if hasChecksum {
				return json.Marshal(map[string]any{"checksum": checksum.New(d.GPUs), member: d.GPUs})
			}
			return json.Marshal(map[string]any{member: d.GPUs})
		},
	}
}

func fileOf[T any](t *testing.T, value T, o checkpoint.Options[T]) []byte {
	t.Helper()
	disk := afero.NewMemMapFs()
	s, err := openOn(disk, o)
	must(t, err)
	must(t, s.Update(t.Context(), func(v *T) error { *v = value; return nil }))
	return fileOn(t, disk)
}

// changedBytes returns copies of a file that each have one other byte.
func changedBytes(file []byte) (files [][]byte) {
	step := effort.Every(4)
	for i, was := range file {
		others := []byte{was ^ 1, was ^ 2, was ^ 3, was ^ 0x20, 0, 0xff, '"', '}', ']', ' ', '1', ','}
		for j := i % step; j < len(others); j += step {
			if others[j] != was {
				files = append(files, slices.Concat(file[:i], others[j:j+1], file[i+1:]))
			}
		}
	}
	return files
}

// widerDamage returns copies of a file that have a block of zeros, or a flipped bit in each of two places.
func widerDamage(file []byte) (files [][]byte) {
	r := rand.New(rand.NewPCG(1, uint64(len(file))))
	for i := 0; i < len(file); i += effort.Every(1) {
		zeroed, flipped := bytes.Clone(file), bytes.Clone(file)
		clear(zeroed[i:min(len(file), i+4<<r.IntN(5))])
		flipped[i] ^= 1 << r.IntN(8)
		flipped[r.IntN(len(file))] ^= 1 << r.IntN(8)
		files = append(files, zeroed, flipped)
	}
	return files
}

// wantWholeValue checks that each changed byte, each cut and wider damage give the value of the intact file, or ErrDamaged. With
// heals, a changed byte must give the value.
func wantWholeValue[T any](t *testing.T, file []byte, o checkpoint.Options[T], heals bool) {
	t.Helper()
	want, _, err := loadText(t, file, o)
	must(t, err)
	check := func(damaged []byte, mayFail bool) {
		t.Helper()
		got, _, err := loadText(t, damaged, o)
		isRefused := mayFail && errors.Is(err, checkpoint.ErrDamaged)
		if !isRefused && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Fatalf("got %v and the error %v, want %v\n intact: %s\ndamaged: %s", got, err, want, file, damaged)
		}
	}
	for _, changed := range changedBytes(file) {
		check(changed, !heals)
	}
	for length := 0; length < len(file); length += effort.Every(1) {
		check(file[:length], true)
	}
	for _, damaged := range widerDamage(file) {
		check(damaged, true)
	}
}

func TestDamageNeverHidesALoss(t *testing.T) {
	plain, alone := devicesAfter(gpusV1), migrate.First[devices]("v2")
	sealed := sealDevices(devicesAfter(gpusV1.Sealed(nil, func(g *gpus) *checksum.Checksum { return &g.Checksum })))
	checksummed := devicesAfter(gpusV1.Checksummed()).Checksummed()
	for name, o := range map[string]deviceOptions{
		"two versions":                  {Version: plain},
		"Sealed":                        {Version: sealed},
		"Checksummed":                   {Version: checksummed},
		"Export":                        exporting(alone, "gpus", false),
		"Export with checksum and v1":   exporting(alone, "v1", true),
		"Export of a Sealed version":    exporting(sealDevices(alone), "gpus", true),
		"Export beside an old version":  exporting(plain, "gpus", false),
		"Export and Checksummed beside": exporting(checksummed, "gpus", true),
	} {
		upgraded := o
		upgraded.Version = followedBy(followedBy(o.Version, "v3").Checksummed(), "v4")
		for i, value := range []devices{onlyGPUs, withNICs, withAReset} {
			t.Run(fmt.Sprint(name, "/", i), func(t *testing.T) {
				t.Parallel()
				file, heals := fileOf(t, value, o), i == 0
				wantWholeValue(t, file, o, heals)
				wantWholeValue(t, file, upgraded, heals)
			})
		}
	}
}

// No run of bytes that is deleted or overwritten makes Load return another value.
func TestDamagedRunsHideNoLoss(t *testing.T) {
	plain := devicesAfter(gpusV1)
	for name, c := range map[string]struct {
		options deviceOptions
		step    int
	}{
		"two versions":                 {deviceOptions{Version: plain}, 1},
		"Checksummed":                  {deviceOptions{Version: plain.Checksummed()}, 4},
		"Export beside an old version": {exporting(plain, "gpus", false), 4},
		"Export with checksum and v1":  {exporting(migrate.First[devices]("v2"), "v1", true), 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := fileOf(t, withNICs, c.options)
			want, _, err := loadText(t, file, c.options)
			must(t, err)
			for _, damaged := range damagedRuns(file, effort.Every(c.step)) {
				got, told, err := loadText(t, damaged, c.options)
				// If only the exported members are left, the file is like one that the old program wrote.
				isOldFile := slices.Contains(told.kinds(), checkpoint.Imported) && !bytes.Contains(damaged, []byte(`"exported"`))
				if err == nil && !isOldFile && !reflect.DeepEqual(got, want) {
					t.Fatalf("%q: got %v, want %v or an error", damaged, got, want)
				}
			}
		})
	}
}

// damagedRuns returns copies of a file in which one run of bytes is deleted, zeroed, or overwritten with spaces.
func damagedRuns(file []byte, step int) (files [][]byte) {
	for from := 0; from < len(file); from += step {
		for to := from + 1; to <= len(file); to += step {
			for _, filler := range [][]byte{nil, {0}, {' '}} {
				files = append(files, slices.Concat(file[:from], bytes.Repeat(filler, to-from), file[to:]))
			}
		}
	}
	return files
}

// After a deletion, the end of a list in the value can look like the end of the list of checksums. The export then confirms v1.
func TestDeletionFromTheHeaderIntoTheNewestVersion(t *testing.T) {
	type lists = map[string][]int
	up := func(int) (lists, error) { return lists{}, nil }
	o := checkpoint.Options[lists]{
		Version: migrate.Next(migrate.First[int]("v1"), "v2", up, func(lists) int { return 0 }),
		Import:  func([]byte) (lists, error) { return lists{}, nil },
		Export:  func(lists) ([]byte, error) { return []byte(`{"n":0}`), nil },
	}
	file := fileOf(t, lists{"a": {1}, "b": {2}, "vf": {3}}, o)
	secondSum := bytes.LastIndexByte(file[:bytes.IndexByte(file, ']')], ',')
	for _, next := range []string{`],"b"`, `],"vf"`, `,"v2"`, `,"exported"`} {
		damaged := slices.Concat(file[:secondSum], file[bytes.Index(file, []byte(next)):])
		if got, _, err := loadText(t, damaged, o); !errors.Is(err, checkpoint.ErrDamaged) {
			t.Errorf("%s: got %v and the error %v, want ErrDamaged", damaged, got, err)
		}
	}
}

// The previous release reads its own version, and its Update repairs the file. Only what the newest version added is lost.
func TestPreviousReleaseRepairsTheNewestVersion(t *testing.T) {
	o := deviceOptions{Version: devicesAfter(gpusV1)}
	file := fileOf(t, withNICs, o)
	start, end := bytes.Index(file, []byte(`"v2":`)), len(file)-len("}")
	for _, newest := range append(changedBytes(file[start:end]), nil, make([]byte, end-start)) {
		damaged, disk := slices.Concat(file[:start], newest, file[end:]), afero.NewMemMapFs()
		must(t, afero.WriteFile(disk, dir+"/claims", damaged, 0o600))
		previous, err := openOn(disk, checkpoint.Options[gpus]{})
		must(t, err)
		if err := previous.Update(t.Context(), func(*gpus) error { return nil }); err != nil {
			t.Fatalf("%q: the previous release fails: %v", damaged, err)
		}
		got, told, err := loadText(t, fileOn(t, disk), o)
		if err != nil || !maps.Equal(got.GPUs, withNICs.GPUs) || len(got.NICs) > 0 || len(told) > 0 {
			t.Errorf("%q: got %v, %v and the error %v, want only the GPU", damaged, got, told, err)
		}
	}
}

// The file has only an older version, and nothing shows that there was a newer one.
func TestDamageAfterAnUpgradeFromOneVersion(t *testing.T) {
	file := fileOf(t, gpus{GPUs: onlyGPUs.GPUs}, checkpoint.Options[gpus]{})
	o := deviceOptions{Version: devicesAfter(gpusV1)}
	wantWholeValue(t, file, o, false)
	header := file[:bytes.Index(file, []byte(`{"checksum":0`))]
	zeroed := bytes.Clone(header)
	clear(zeroed[bytes.IndexByte(header, '[')+2:][:4])
	for _, changed := range append(changedBytes(header), zeroed) {
		got, told, err := loadText(t, slices.Concat(changed, file[len(header):]), o)
		if got.GPUs["a"] != "gpu-0" || slices.Contains(told.kinds(), checkpoint.FellBack) {
			t.Errorf("%s: got %v, %v and the error %v, want the GPU without a fall-back", changed, got, told, err)
		}
	}
}

func TestDamageAfterARollback(t *testing.T) {
	for _, v1 := range []migrate.Version[gpus]{gpusV1, gpusV1.Checksummed()} {
		file := fileOf(t, withNICs, deviceOptions{Version: devicesAfter(v1).Checksummed()})
		wantWholeValue(t, file, checkpoint.Options[gpus]{Version: v1}, false)
	}
}

// The header is damaged, and so is the newest version.
func TestTwoDamagesHideNoLoss(t *testing.T) {
	o := deviceOptions{Version: devicesAfter(gpusV1)}
	file := fileOf(t, withAReset, o)
	header, versions, _ := bytes.Cut(file, []byte(`"v1"`))
	for _, rest := range []string{
		strings.Replace(string(versions), `"Resets":1`, `"Resets":0`, 1),
		strings.Replace(string(versions), `"v2"`, `"xx"`, 1),
		string(versions[:bytes.Index(versions, []byte(`,"v2"`))]) + "}",
	} {
		for _, changed := range append(changedBytes(header), header) {
			damaged := fmt.Appendf(changed[:len(changed):len(changed)], `"v1"%s`, rest)
			if got, _, err := loadText(t, damaged, o); err == nil && got.Resets != 1 {
				t.Errorf("%s: got %v, want the reset or an error", damaged, got)
			}
		}
	}
}

func TestNewestVersionIsUsedIfItIsProved(t *testing.T) {
	plain := deviceOptions{Version: devicesAfter(gpusV1)}
	file := fileOf(t, withNICs, plain)
	var indented bytes.Buffer
	must(t, json.Indent(&indented, file, "", "  "))
	for _, text := range []string{string(file), indented.String()} {
		for old, damaged := range map[string]string{"checksums": "chXcksums", `"v2"`: `"v3"`, `"v2":`: `"v2";`, "gpu-0": "gpu-1"} {
			got, told, err := loadText(t, []byte(strings.Replace(text, old, damaged, 1)), plain)
			if got.NICs["b"] != "vf-3" || slices.Contains(told.kinds(), checkpoint.FellBack) {
				t.Errorf("%s in %s: got %v, %v and the error %v, want the NIC without a fall-back", damaged, text, got, told, err)
			}
		}
	}

	// The checksum within a version stands in for the one in the list.
	for _, o := range []deviceOptions{{Version: plain.Version.Checksummed()}, {Version: sealDevices(plain.Version)}} {
		file := fileOf(t, withNICs, o)
		file[bytes.IndexByte(file, ']')-1] ^= 1
		if got, _, err := loadText(t, file, o); got.NICs["b"] != "vf-3" {
			t.Errorf("%s: got %v and the error %v, want the NIC", file, got, err)
		}
	}
}

func TestFallingBack(t *testing.T) {
	for intact, o := range map[string]deviceOptions{
		"version v1": {Version: devicesAfter(gpusV1)},
		"the export": exporting(migrate.First[devices]("v2"), "gpus", false),
	} {
		damage := func(value devices) []byte {
			return bytes.Replace(fileOf(t, value, o), []byte(`"Resets":0`), []byte(`"Resets":7`), 1)
		}
		disk := afero.NewMemMapFs()
		var told events
		update := func(file []byte) (got devices, err error) {
			must(t, afero.WriteFile(disk, dir+"/claims", file, 0o600))
			o := o
			told, o.Observe = nil, told.add
			store, err := filestore.Open(disk, dir)
			must(t, err)
			s, err := checkpoint.OpenIn(store, "claims", &o)
			must(t, err)
			err = s.Update(t.Context(), func(d *devices) error { got = *d; return nil })
			return got, err
		}
		wantFellBack := func(file []byte, lost ...string) {
			got, err := update(file)
			if err != nil || got.GPUs["a"] != "gpu-0" || len(told) != 1 || told[0].Kind != checkpoint.FellBack || !slices.Equal(told[0].Lost, lost) {
				t.Fatalf("%s: got %v, %v and the error %v, want the GPU and a fall-back that loses %q", file, got, told, err, lost)
			}
			if kept, err := afero.ReadFile(disk, told[0].Copy); !bytes.Equal(kept, file) {
				t.Errorf("the copy has %s, with the error %v; want %s", kept, err, file)
			}
		}
		wantFellBack(damage(onlyGPUs))

		lossy := damage(withNICs)
		_, err := update(lossy)
		want := "only " + intact + ` is intact, and it cannot confirm the data in "v2.NICs, v2.Resets"; if you have an up-to-date backup ` +
			"of the file, restore it; a copy named claims.old-NUMBER is not one, because it lacks all later changes; " +
			"without a backup, run the previous release if its version is intact"
		if !errors.Is(err, checkpoint.ErrDamaged) || !strings.Contains(err.Error(), want) || !bytes.Equal(fileOn(t, disk), lossy) {
			t.Errorf("got %v, want an unchanged file and ErrDamaged with %q", err, want)
		}

		o.StartEmpty = true
		wantFellBack(lossy, "v2.NICs", "v2.Resets")
	}
}

// The file must not pass for one that the old program has rewritten, because importing it would lose the NIC.
func TestDamagedNamesOfAnExport(t *testing.T) {
	o := exporting(migrate.First[devices]("v2"), "v1", true)
	for _, name := range []string{`"v0"]`, `"v2"]`} {
		file := bytes.Replace(fileOf(t, withNICs, o), []byte(`"v1"]`), []byte(name), 1)
		if got, _, err := loadText(t, file, o); got.NICs["b"] != "vf-3" {
			t.Errorf("%s: got %v and the error %v, want the NIC", file, got, err)
		}
	}
}

func TestExportIsNotTakenForANewerVersion(t *testing.T) {
	o := exporting(migrate.First[devices]("v2"), "v1", true)
	file := fileOf(t, withNICs, o)
	keyLikeAVersion := fileOf(t, devices{GPUs: map[string]string{"v3": "gpu-0"}}, o)
	o.Version = followedBy(o.Version, "v3")
	for _, damaged := range [][]byte{
		bytes.Replace(file, []byte(`"v1":`), []byte(`"v3":`), 1),
		bytes.Replace(keyLikeAVersion, []byte("checksums"), []byte("chXcksums"), 1),
	} {
		if got, _, err := loadText(t, damaged, o); err != nil || len(got.GPUs) != 1 {
			t.Errorf("%s: got %v and the error %v, want the value of v2", damaged, got, err)
		}
	}
}

func TestFallingBackInState1(t *testing.T) {
	file := readFile(t, "testdata/state1/state-legacy-json-v3/claims")
	damaged := bytes.Replace(file, []byte(`"Bytes":7`), []byte(`"Bytes":8`), 1)
	if got, _, err := loadText(t, damaged, checkpoint.Options[stored[sized]]{Version: stored3}); !errors.Is(err, checkpoint.ErrDamaged) {
		t.Errorf("only v3 has the sizes: got %v and the error %v, want ErrDamaged", got, err)
	}

	// This up function finds the sizes, so v2 lacks nothing.
	sizes := map[string]uint64{"gpu-0": 1<<63 + 1, "gpu-2": 7}
	v3 := migrate.Next(stored2, "v3", eachClaim(func(d []string) sized { return sized{d, sizes[d[0]]} }), nil)
	got, told, err := loadText(t, damaged, checkpoint.Options[stored[sized]]{Version: v3})
	if got.Claims["b"].Bytes != 7 || !slices.Contains(told.kinds(), checkpoint.FellBack) {
		t.Errorf("got %v, %v and the error %v, want the size 7 and a fall-back", got, told, err)
	}
}

// Import accepts a legacy part in which a name has the wrong case. That does not make it the old program's last write.
func TestDamagedLegacyPartOfState1(t *testing.T) {
	down := func(now stored[[]string]) stored[string] {
		old, _ := eachClaim(func(d []string) string { return d[0] })(now)
		return old
	}
	up := eachClaim(func(d string) []string { return []string{d} })
	o := checkpoint.Options[stored[[]string]]{Version: migrate.Next(stored1, "v2", up, down)}
	o.Import = func(file []byte) (value stored[[]string], err error) {
		var old managed
		if err := errors.Join(old.UnmarshalCheckpoint(file), old.VerifyChecksum()); err != nil {
			return value, err
		}
		return up(stored[string](*old.V1))
	}
	wantWholeValue(t, readFile(t, "testdata/state1/state-legacy-dump-v2/claims"), o, false)
}

// Both versions have the same text, but up gives another value.
func TestDamagedRunsInEqualVersions(t *testing.T) {
	type first struct{ Count int }
	type second struct {
		Count  int
		Driver string `json:",omitempty"`
	}
	o := checkpoint.Options[second]{Version: migrate.Next(migrate.First[first]("v1"), "v2",
		func(old first) (second, error) { return second{old.Count, "gpu"}, nil },
		func(now second) first { return first{now.Count} })}
	want := second{Count: 7}
	for _, damaged := range damagedRuns(fileOf(t, want, o), effort.Every(1)) {
		if got, _, err := loadText(t, damaged, o); err == nil && got != want {
			t.Fatalf("%q: got %v, want %v or an error", damaged, got, want)
		}
	}
}
