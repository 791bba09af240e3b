package migrate_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

func sumOfV1(c *V1) *checksum.Checksum { return &c.Checksum }

var sealedV1 = migrate.First[V1]("v1").Sealed(names, sumOfV1)

// fileOfRelease1 has the device gpu-0 for the claim a.
const fileOfRelease1 = `{"Devices":{"a":"gpu-0"},"Checksum":821907850}`

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestSealedPointer(t *testing.T) {
	v1 := migrate.First[*V1]("v1").Sealed(names, func(c **V1) *checksum.Checksum { return &(*c).Checksum })
	doc, err := v1.Detect([]byte(fileOfRelease1))
	must(t, err)
	value, err := v1.Decode(doc)
	must(t, err)
	value.Checksum = 7
	doc, err = v1.EncodeAs("v1", value)
	if err != nil || string(doc.JSON) != fileOfRelease1 || value.Checksum != 7 {
		t.Errorf("got %s and %v, and the caller's checksum is now %d", doc.JSON, err, value.Checksum)
	}

	ofZero, err := sealedV1.EncodeAs("v1", V1{})
	must(t, err)
	if ofNil, err := v1.EncodeAs("v1", nil); err != nil || !reflect.DeepEqual(ofNil, ofZero) {
		t.Errorf("a nil pointer: got %s and %v, want %s", ofNil, err, ofZero)
	}
	if _, err := v1.Detect([]byte("null")); !errors.Is(err, checksum.ErrCorruptCheckpoint) {
		t.Errorf("the file null: %v", err)
	}
}

func TestSealedAndVerifiedBothApply(t *testing.T) {
	errNoDevice := errors.New("no device")
	hasDevice := func(c *V1) error {
		if len(c.Devices) == 0 {
			return errNoDevice
		}
		return nil
	}
	for order, v1 := range map[string]migrate.Version[V1]{
		"Sealed first":   sealedV1.Verified(hasDevice),
		"Verified first": migrate.First[V1]("v1").Verified(hasDevice).Sealed(names, sumOfV1),
	} {
		if doc, err := v1.EncodeAs("v1", V1{Devices: map[string]string{"a": "gpu-0"}}); err != nil || string(doc.JSON) != fileOfRelease1 {
			t.Errorf("%s: got %s, %v", order, doc.JSON, err)
		}
		if _, err := v1.Detect([]byte(`{"Checksum":311702468}`)); err == nil {
			t.Errorf("%s: an intact file without devices is accepted", order)
		}
		if _, err := v1.Encode(V1{}); !errors.Is(err, errNoDevice) {
			t.Errorf("%s: a value without devices gives %v", order, err)
		}
		edited := []byte(strings.Replace(fileOfRelease1, "gpu-0", "gpu-1", 1))
		for _, v := range []migrate.Version[V1]{v1, v1.Verified(nil)} {
			if _, err := v.Detect(edited); !errors.Is(err, checksum.ErrCorruptCheckpoint) {
				t.Errorf("%s: an edited file gives %v", order, err)
			}
		}
	}
}

func TestMisuseOfSealed(t *testing.T) {
	plain := migrate.First[V1]("v1")
	for _, c := range []struct {
		version migrate.Version[V1]
		want    string
	}{
		{sealedV1.Checksummed(), "both Sealed and Checksummed"},
		{plain.Checksummed().Sealed(names, sumOfV1), "both Sealed and Checksummed"},
		{plain.Sealed(names, nil), "the address of the checksum field"},
		{plain.Sealed(names, func(*V1) *checksum.Checksum { return nil }), "the address of the checksum field"},
	} {
		_, err := c.version.Encode(V1{})
		wantError(t, err, c.want)
		_, err = c.version.Decode(migrate.Document{Version: "v1", JSON: []byte(fileOfRelease1)})
		wantError(t, err, c.want)
	}
	wantError(t, sealedV1.Checksummed().Check(), "both Sealed and Checksummed")

	notStored := plain.Sealed(names, func(*V1) *checksum.Checksum { return new(checksum.Checksum) })
	v2 := migrate.Next(notStored, "v2", func(c V1) (V1, error) { return c, nil }, func(c V1) V1 { return c })
	_, err := v2.Encode(V1{})
	if wantError(t, err, "Version.Sealed"); strings.Contains(fmt.Sprint(err), "must seal") {
		t.Errorf("got %v, but down need not seal", err)
	}
}

// The checksum of the decoded value would match, although data is lost.
func TestSealedRefusesALoss(t *testing.T) {
	type cpuSet struct{ ids []int }
	type pinned struct {
		CPUs     cpuSet
		Next     *pinned
		Checksum checksum.Checksum
	}
	v1 := migrate.First[pinned]("v1").Sealed(nil, func(p *pinned) *checksum.Checksum { return &p.Checksum })
	_, err := v1.Encode(pinned{CPUs: cpuSet{[]int{2}}})
	wantError(t, err, "value.CPUs cannot be stored")

	ring := &pinned{}
	ring.Next = ring
	_, err = v1.Encode(*ring)
	wantError(t, err, "contains itself")
}

func TestSealedSumsWhatIsDecoded(t *testing.T) {
	type lease struct {
		A, B     *int
		cache    int
		Checksum checksum.Checksum
	}
	v1 := migrate.First[lease]("v1").Sealed(nil, func(l *lease) *checksum.Checksum { return &l.Checksum })
	shared := new(int)
	doc, err := v1.EncodeAs("v1", lease{A: shared, B: shared, cache: 1})
	must(t, err)
	old := oldProgram[lease]{func() *lease { return &lease{} }, func(l *lease) *checksum.Checksum { return &l.Checksum }}
	if _, ok := old.read(doc.JSON); !ok {
		t.Errorf("the old program rejects %s", doc.JSON)
	}
}

// Everything that may change a value does so here: the function given to Sealed, the seal itself, and down.
func TestEncodingChangesNoValueOfTheCaller(t *testing.T) {
	type body struct {
		Devices  map[string]string
		Checksum checksum.Checksum
	}
	type file struct{ Body *body }
	sum := func(f *file) *checksum.Checksum {
		delete(f.Body.Devices, "temporary")
		return &f.Body.Checksum
	}
	newFile := func() file { return file{&body{Devices: map[string]string{"a": "gpu-0", "temporary": "gpu-1"}}} }
	up := func(f file) (file, error) { return f, nil }
	value, keptByDown := newFile(), newFile()
	emptyAndReturnKept := func(f file) file { clear(f.Body.Devices); return keptByDown }

	for _, mark := range []func(migrate.Version[file]) migrate.Version[file]{
		func(v migrate.Version[file]) migrate.Version[file] { return v },
		func(v migrate.Version[file]) migrate.Version[file] { return v.Sealed(nil, sum) },
		func(v migrate.Version[file]) migrate.Version[file] {
			return v.Verified(func(*file) error { return nil })
		},
	} {
		v2 := mark(migrate.Next(mark(migrate.First[file]("v1")), "v2", up, emptyAndReturnKept))
		v3 := mark(migrate.Next(v2, "v3", up, emptyAndReturnKept))
		_, err := v3.Encode(value)
		must(t, err)
		for _, name := range v3.Names() {
			_, err := v3.EncodeAs(name, value)
			must(t, err)
		}
		if !reflect.DeepEqual(value, newFile()) || !reflect.DeepEqual(keptByDown, newFile()) {
			t.Fatalf("the value is now %v, and the result of down %v", value.Body, keptByDown.Body)
		}
	}
}

func TestEncodeAs(t *testing.T) {
	v3 := migrate.Next(v1.Checksummed(), "v3", func(s second) (second, error) { return s, nil }, func(s second) second { return s })
	_, err := v3.EncodeAs("v1beta1", second{})
	wantError(t, err, "version v1: a Checksummed version needs a field")

	doc, err := v1.EncodeAs("v1beta1", second{map[string][]string{"a": {"x", "y"}}})
	if err != nil || doc.Version != "v1beta1" || string(doc.JSON) != `{"Claims":{"a":"x,y"}}` {
		t.Errorf("without checksums: got %s, %v", doc, err)
	}
	v4 := migrate.Next(v2, "v4", func(s third) (third, error) { return s, nil }, func(s third) third { return s })
	_, err = v4.EncodeAs("v1beta1", third{})
	wantError(t, err, "cannot encode version v1beta1, because version v2 has no down function")

	for _, name := range []string{"v3", "V1", ""} {
		_, err := v4.EncodeAs(name, third{})
		if unknown, ok := errors.AsType[*migrate.UnknownVersionError](err); !ok || unknown.Found != name {
			t.Errorf("version %q: %v", name, err)
		}
	}
	_, err = v4.EncodeAs("v5", third{})
	wantError(t, err, `version "v5" is not known`)
}

func TestEncodeAsSetsTheChecksumOfTheJSON(t *testing.T) {
	type claims struct {
		Checksum checksum.Checksum `json:"checksum"`
	}
	up, down := func(c claims) (claims, error) { return c, nil }, func(c claims) claims { return c }
	v3 := migrate.Next(migrate.Next(migrate.First[claims]("v1").Checksummed(), "v2", up, down), "v3", up, down)
	doc, err := v3.EncodeAs("v1", claims{})
	if want := fmt.Sprintf(`{"checksum":%d}`, hashOf([]byte(`{"checksum":0}`))); err != nil || string(doc.JSON) != want {
		t.Errorf("got %s and %v, want %s", doc.JSON, err, want)
	}
}
