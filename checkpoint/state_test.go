package checkpoint_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
	"github.com/kubeckpt/ckpt/migrate"
)

// A file is damaged only if its bytes have changed, not if a type has got a field.
func TestTypeOfDependencyGrows(t *testing.T) {
	dir := t.TempDir()
	m, err := checkpoint.NewCheckpointManager(dir)
	must(t, err)
	must(t, m.CreateCheckpoint("claims", &driverFile[Device135]{V1: &claimsOf[Device135]{map[string][]Device135{"a": {{"p", "gpu-0"}}}}}))
	var told events
	s := open(t, filepath.Join(dir, "claims"), &checkpoint.Options[claimsOf[Device136]]{StartEmpty: true, Observe: told.add})
	got, err := s.Load()
	if err != nil || len(got.Claims["a"]) != 1 || len(told) != 0 {
		t.Errorf("loaded %v, %v, told %v", got, err, told)
	}
}

// A null says nothing, so it keeps nobody from rolling back. A value is reported.
func TestRollBackOfDependency(t *testing.T) {
	share := "s"
	for _, c := range []struct {
		id   *string
		lost []string
	}{{nil, nil}, {&share, []string{"v1.claims.a[0].ShareID"}}} {
		path := filepath.Join(t.TempDir(), "claims")
		must(t, open[claimsOf[Device136]](t, path, nil).Update(t.Context(), func(s *claimsOf[Device136]) error {
			s.Claims["a"] = []Device136{{"p", "gpu-0", c.id}}
			return nil
		}))
		var told events
		got, err := open(t, path, &checkpoint.Options[claimsOf[Device135]]{Observe: told.add}).Load()
		if err != nil || got.Claims["a"][0].DeviceName != "gpu-0" {
			t.Errorf("got %v, %v", got, err)
		}
		var lost []string
		for _, e := range told {
			lost = append(lost, e.Lost...)
		}
		if !slices.Equal(lost, c.lost) {
			t.Errorf("lost %q, want %q", lost, c.lost)
		}
	}
}

// States of one directory may be used within each other. If they waited for each other,
// this would end with the context.
func TestStatesWithinEachOther(t *testing.T) {
	dir := t.TempDir()
	a, b := open[claimsV1](t, filepath.Join(dir, "a"), nil), open[claimsV1](t, filepath.Join(dir, "b"), nil)
	must(t, a.Update(t.Context(), func(*claimsV1) error {
		return b.Update(t.Context(), func(s *claimsV1) error { s.Claims["x"] = "y"; return nil })
	}))
}

type inner struct{ M map[string]int }

type embedded map[string]inner

type everything struct {
	inner
	embedded
	Deep   map[string]map[string]int
	Inner  map[string]inner
	List   []inner
	Option *inner
}

// The first program does not panic, whatever its type is and whatever was written.
func TestMapsAreMade(t *testing.T) {
	path := filepath.Join(t.TempDir(), "all")
	s := open(t, path, &checkpoint.Options[*everything]{})
	use := func(v **everything) error {
		(*v).Deep["a"] = map[string]int{"b": 1}
		(*v).inner.M["a"] = 1
		(*v).Inner["a"] = inner{}
		(*v).List = append((*v).List, inner{})
		if (*v).embedded != nil {
			return errors.New("JSON has no field for it")
		}
		return nil
	}
	must(t, s.Update(t.Context(), use))
	must(t, s.Update(t.Context(), func(v **everything) error {
		(*v).Inner["a"].M["new"] = 1
		(*v).List[0].M["new"] = 1
		return use(v)
	}))
	must(t, s.Update(t.Context(), func(v **everything) error { *v = nil; return nil }))
	must(t, s.Update(t.Context(), use))
	v, err := s.Load()
	must(t, err)
	must(t, use(&v))
	m := open(t, path+"m", &checkpoint.Options[map[string]string]{})
	for range 2 {
		must(t, m.Update(t.Context(), func(v *map[string]string) error { (*v)["a"] = "b"; *v = nil; return nil }))
	}
}

// That there is no file is told once, and so is that somebody has removed it. What others
// have prepared is then lost, so an update needs consent.
func TestFileThatIsGone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	var told events
	careful := open(t, path, &checkpoint.Options[claimsV1]{Observe: func(checkpoint.Event) {}})
	s := open(t, path, &checkpoint.Options[claimsV1]{StartEmpty: true, Observe: told.add})
	put := func() {
		t.Helper()
		must(t, s.Update(t.Context(), func(v *claimsV1) error { v.Claims["a"] = ""; return nil }))
	}
	load := func(want int) {
		t.Helper()
		if v, err := s.Load(); err != nil || len(v.Claims) != want {
			t.Errorf("Load: %v, %v", v, err)
		}
	}
	load(0)
	put()
	must(t, os.Remove(path))
	put()
	must(t, os.Remove(path))
	load(0)
	put()
	must(t, s.Delete(t.Context())) // is no news
	load(0)
	put()
	load(1)
	if want := []checkpoint.Kind{checkpoint.Missing, checkpoint.Removed, checkpoint.Removed}; !slices.Equal(told.kinds(), want) {
		t.Errorf("told %v, want %v", told.kinds(), want)
	}
	nothing := func(*claimsV1) error { return nil }
	must(t, careful.Update(t.Context(), nothing))
	must(t, os.Remove(path))
	for range 2 {
		if err := careful.Update(t.Context(), nothing); !errors.Is(err, checkpoint.ErrRemoved) {
			t.Errorf("Update of a removed file: %v", err)
		}
		if _, err := careful.Load(); !errors.Is(err, checkpoint.ErrRemoved) {
			t.Errorf("Load of a removed file: %v", err)
		}
	}
	must(t, careful.Delete(t.Context()))
	must(t, careful.Update(t.Context(), nothing))
}

// A Load that meets the first Update does not take the file for removed.
func TestLoadWhileFileIsMade(t *testing.T) {
	store, err := filestore.Open(afero.NewMemMapFs(), "/")
	must(t, err)
	s, err := checkpoint.OpenIn(store, "claims", &checkpoint.Options[claimsV1]{Observe: func(checkpoint.Event) {}})
	must(t, err)
	done := make(chan error)
	go func() {
		var err error
		for i := 0; i < 2000 && err == nil; i++ {
			err = errors.Join(s.Update(t.Context(), func(*claimsV1) error { return nil }), s.Delete(t.Context()))
		}
		done <- err
	}()
	for {
		select {
		case err := <-done:
			must(t, err)
			return
		default:
			_, err := s.Load()
			must(t, err)
		}
	}
}

// What could not be written was never there, so nobody has removed it.
func TestNothingWrittenNothingRemoved(t *testing.T) {
	disk := faultfs.Wrap(afero.NewMemMapFs())
	store, err := filestore.Open(disk, "/driver")
	must(t, err)
	var told events
	s, err := checkpoint.OpenIn(store, "claims", &checkpoint.Options[claimsV1]{Observe: told.add})
	must(t, err)
	disk.Inject(faultfs.Rule{Call: faultfs.Write, Err: syscall.ENOSPC})
	if err := s.Update(t.Context(), func(*claimsV1) error { return nil }); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Update: %v", err)
	}
	if _, err := s.Load(); err != nil || !slices.Equal(told.kinds(), []checkpoint.Kind{checkpoint.Missing}) {
		t.Errorf("Load: %v, told %v", err, told)
	}
}

func TestUpdateThatFails(t *testing.T) {
	s := open[claimsV1](t, filepath.Join(t.TempDir(), "claims"), nil)
	no := errors.New("no")
	if err := s.Update(t.Context(), func(v *claimsV1) error { v.Claims["a"] = "b"; return no }); !errors.Is(err, no) {
		t.Errorf("Update: %v", err)
	}
	if v, err := s.Load(); err != nil || len(v.Claims) > 0 {
		t.Errorf("Load: %v, %v", v, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Update(ctx, func(*claimsV1) error { return nil }); errors.Is(err, filestore.ErrLocked) || !errors.Is(err, context.Canceled) {
		t.Errorf("Update without time: %v", err)
	}
}

const (
	stays  = "stays as it is"
	isKept = "is put away by StartEmpty"
)

// What is wrong with a file decides what may be done with it.
func TestFilesThatCannotBeRead(t *testing.T) {
	intact := func(version string) string {
		return fmt.Sprintf(`{"checksum":%d,%s}`, checksum.New([]byte(`{"checksum":0,`+version+`}`)), version)
	}
	for _, c := range []struct{ text, becomes, want string }{
		{"", isKept, "invalid JSON at byte 0"},
		{"\x00\x00\x00\x00", isKept, "invalid JSON at byte 0"},
		{"claims: [a]\n", isKept, "invalid JSON"},
		{`{"checksum":1,"v1":{"Claims":{`, isKept, "invalid JSON at byte 30"},
		{`{"checksum":1,"v1":{"Claims":{}}}`, isKept, "or needs Options.Import: no checksum matches"},
		{`{"checksum":1,"w1":{"Claims":{}}}`, isKept, "or needs Options.Import: no checksum matches"},
		{`{"checksum":1,"checksums":[1],"v1":{"Claims":{}}}`, isKept, "damaged: no checksum matches"},
		{intact(`"v9":{}`), stays, `newer release: it has version ["v9"]`},
		{intact(`"v1":{"Claims":5}`), stays, "does not fit this program: version v1: json: cannot unmarshal number"},
		{`{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`, stays, "not written by a State"},
		{`{"v1":{"Claims":{"a":"gpu-0"}}}`, stays, "set Options.Import"},
		{`{"v1":{"Claims":{"a":"gpu-0"}},"checksum":1}`, stays, "set Options.Import"},
		{`[]`, stays, "not written by a State"},
		{`null`, stays, "not written by a State"},
	} {
		path := filepath.Join(t.TempDir(), "claims")
		nothing := func(*claimsV1) error { return nil }
		careful := open[claimsV1](t, path, nil)
		must(t, careful.Update(t.Context(), nothing))
		must(t, os.WriteFile(path, []byte(c.text), 0o600))
		_, err := careful.Load()
		if uerr := careful.Update(t.Context(), nothing); err == nil || uerr == nil || !strings.Contains(err.Error(), c.want) ||
			errors.Is(err, checkpoint.ErrDamaged) != (c.becomes == isKept) {
			t.Errorf("%s: Load: %v, Update: %v, want %q", c.text, err, uerr, c.want)
		}
		must(t, os.Remove(path))
		must(t, careful.Update(t.Context(), nothing))
		must(t, os.WriteFile(path, []byte(c.text), 0o600))
		var told events
		s := open(t, path, &checkpoint.Options[claimsV1]{StartEmpty: true, Observe: told.add})
		_, err = s.Load()
		uerr := s.Update(t.Context(), nothing)
		text, rerr := os.ReadFile(path)
		must(t, rerr)
		if c.becomes == stays {
			if string(text) != c.text || err == nil || uerr == nil {
				t.Errorf("%s: %v, %v, the file is now %s", c.text, err, uerr, text)
			}
			continue
		}
		if err != nil || uerr != nil || len(told) != 2 || told[0].Kind != checkpoint.Damaged || told[1].Copy == "" {
			t.Fatalf("%s, StartEmpty: %v, %v, %v", c.text, err, uerr, told)
		}
		if b, err := os.ReadFile(told[1].Copy); string(b) != c.text || err != nil {
			t.Errorf("%s: kept %q, %v", c.text, b, err)
		}
	}
}

// What a program has written before it had a State, it can still read.
func TestImport(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	must(t, os.WriteFile(path, []byte("a=gpu-0"), 0o600))
	var told events
	o := &checkpoint.Options[claimsV1]{StartEmpty: true, Observe: told.add}
	o.Import = func(file []byte) (c claimsV1, err error) {
		uid, device, ok := strings.Cut(string(file), "=")
		if !ok {
			return c, errors.New("no =")
		}
		return claimsV1{map[string]string{uid: device}}, nil
	}
	must(t, open(t, path, o).Update(t.Context(), func(c *claimsV1) error { c.Claims["b"] = "gpu-1"; return nil }))
	if c, err := open[claimsV1](t, path, nil).Load(); err != nil || len(c.Claims) != 2 {
		t.Errorf("got %v, %v", c, err)
	}
	if !slices.Equal(told.kinds(), []checkpoint.Kind{checkpoint.Imported}) {
		t.Fatalf("told %v", told)
	}
	if old, err := os.ReadFile(told[0].Copy); string(old) != "a=gpu-0" || err != nil {
		t.Errorf("kept %q, %v", old, err)
	}
	must(t, os.WriteFile(path, []byte("?"), 0o600))
	o.StartEmpty = false
	if _, err := open(t, path, o).Load(); !errors.Is(err, checkpoint.ErrDamaged) || !strings.Contains(err.Error(), "no =") {
		t.Errorf("of a damaged file: %v", err)
	}
}

// An Import that takes everything does not hide that a State's file is damaged, whichever
// byte it is.
func TestImportIsNotForOwnFiles(t *testing.T) {
	store, err := filestore.Open(afero.NewMemMapFs(), "/")
	must(t, err)
	s, err := checkpoint.OpenIn(store, "claims", &checkpoint.Options[claimsV1]{
		Observe: func(checkpoint.Event) {},
		Import:  func([]byte) (c claimsV1, err error) { return c, nil },
	})
	must(t, err)
	must(t, s.Update(t.Context(), func(c *claimsV1) error { c.Claims["a"] = "gpu-0"; return nil }))
	text, err := store.Read("claims")
	must(t, err)
	for i := range text {
		changed := bytes.Clone(text)
		changed[i] ^= 1
		must(t, store.Write("claims", changed))
		if c, err := s.Load(); c.Claims["a"] != "gpu-0" && !errors.Is(err, checkpoint.ErrDamaged) {
			t.Errorf("%s: got %v and the error %v, want claim a or ErrDamaged", changed, c, err)
		}
	}
}

// Some drivers have a checksum for v1 and another one within v2. Reading only v1 would
// lose claims.
func TestChecksumOfOneVersion(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	const v1 = `"v1":{"Claims":{}}`
	text := fmt.Sprintf(`{"checksum":%d,%s,"v2":{"checksum":5,"Claims":{"a":{"Device":"gpu-0"}}}}`, checksum.New([]byte(`{"checksum":0,`+v1+`}`)), v1)
	must(t, os.WriteFile(path, []byte(text), 0o600))
	o := &checkpoint.Options[claimsV2]{Version: v2, StartEmpty: true, Observe: func(checkpoint.Event) {}}
	if c, err := open(t, path, o).Load(); err == nil || !strings.Contains(err.Error(), "set Options.Import") {
		t.Errorf("without Import: %v, %v", c, err)
	}
	o.Import = func(file []byte) (claimsV2, error) {
		var old struct{ V2 claimsV2 }
		err := json.Unmarshal(file, &old)
		return old.V2, err
	}
	if c, err := open(t, path, o).Load(); err != nil || c.Claims["a"].Device != "gpu-0" {
		t.Errorf("with Import: %v, %v", c, err)
	}
}

func TestMisuse(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	s := open[claimsV1](t, path, nil)
	must(t, s.Update(t.Context(), func(s *claimsV1) error { s.Claims["a"] = "b"; return nil }))
	if err := s.Update(t.Context(), func(s *claimsV1) error { s.Claims["\xff"] = ""; return nil }); err == nil || !strings.Contains(err.Error(), "UTF-8") {
		t.Errorf("text that is not UTF-8: %v", err)
	}
	if err := open[any](t, path, nil).Update(t.Context(), func(v *any) error { *v = func() {}; return nil }); err == nil {
		t.Error("a function was written")
	}
	failed := open[map[string]error](t, path+"-failed", nil)
	if err := failed.Update(t.Context(), func(v *map[string]error) error { (*v)["a"] = errors.New("no"); return nil }); err == nil || !strings.Contains(err.Error(), "could not be read again") {
		t.Errorf("a value that cannot be read again: %v", err)
	}
	if _, err := checkpoint.Open[struct{ claims map[string]string }](path, nil); err == nil || !strings.Contains(err.Error(), "no exported field") {
		t.Errorf("a type that stores nothing: %v", err)
	}
	if _, err := checkpoint.Open[time.Time](path, nil); err != nil {
		t.Error(err)
	}
	// Who has only indented the file has not damaged it.
	text, err := os.ReadFile(path)
	must(t, err)
	var b bytes.Buffer
	must(t, json.Indent(&b, text, "", "  "))
	must(t, os.WriteFile(path, b.Bytes(), 0o600))
	if v, err := s.Load(); err != nil || v.Claims["a"] != "b" {
		t.Errorf("indented: %v, %v", v, err)
	}
	same := func(v claimsV1) (claimsV1, error) { return v, nil }
	for _, v := range []migrate.Version[claimsV1]{migrate.First[claimsV1]("one"), migrate.First[claimsV1]("v1").Verified(func(*claimsV1) error { return nil }), migrate.Next(migrate.Version[claimsV1]{}, "v1", same, nil)} {
		if _, err := checkpoint.Open(path, &checkpoint.Options[claimsV1]{Version: v}); err == nil {
			t.Errorf("versions %q are taken", v.Names())
		}
	}
	for _, bad := range []string{"", filepath.Dir(path) + "/", filepath.Dir(path) + "/.hidden", path + "/below"} {
		if _, err := checkpoint.Open[claimsV1](bad, nil); err == nil || strings.Contains(err.Error(), ".old-") {
			t.Errorf("path %q is taken", bad)
		}
	}
}
