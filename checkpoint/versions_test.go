package checkpoint_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/migrate"
)

type claimsV3 struct {
	Claims map[string]claimV2
	Node   string
}

var v3 = migrate.Next(v2, "v3",
	func(old claimsV2) (claimsV3, error) { return claimsV3{old.Claims, "?"}, nil },
	func(now claimsV3) claimsV2 { return claimsV2{now.Claims} })

// Every release reads the file of the one before and of the one after, and one that
// cannot leaves it alone.
func TestReleases(t *testing.T) {
	path, told := filepath.Join(t.TempDir(), "claims"), events{}
	r1 := open(t, path, &checkpoint.Options[claimsV1]{StartEmpty: true, Observe: told.add})
	r2 := open(t, path, &checkpoint.Options[claimsV2]{StartEmpty: true, Observe: told.add, Version: v2})
	r3 := open(t, path, &checkpoint.Options[claimsV3]{StartEmpty: true, Observe: told.add, Version: v3})

	must(t, r1.Update(t.Context(), func(s *claimsV1) error { s.Claims["a"] = "gpu-0"; return nil }))
	told = nil // there was no file
	must(t, r2.Update(t.Context(), prepare("b", claimV2{"gpu-1", true})))
	if len(told) != 0 {
		t.Errorf("an upgrade: %v", told)
	}
	must(t, r1.Update(t.Context(), func(s *claimsV1) error { delete(s.Claims, "a"); return nil }))
	if len(told) != 1 || told[0].Kind != checkpoint.Dropped || !reflect.DeepEqual(told[0].Lost, []string{"v2", "v2.Claims.a.Device", "v2.Claims.a.Shared", "v2.Claims.b.Device", "v2.Claims.b.Shared"}) {
		t.Errorf("a roll-back: %v", told)
	}
	got, err := r2.Load()
	if want := map[string]claimV2{"b": {"gpu-1", false}}; err != nil || !reflect.DeepEqual(got.Claims, want) {
		t.Errorf("after a roll-back: %v, %v", got, err)
	}
	must(t, r3.Update(t.Context(), func(s *claimsV3) error { s.Node = "n"; return nil }))
	before, err := os.ReadFile(path)
	must(t, err)
	err = r1.Update(t.Context(), func(*claimsV1) error { return nil })
	after, rerr := os.ReadFile(path)
	if !errors.Is(err, checkpoint.ErrNewer) || !bytes.Equal(before, after) || rerr != nil {
		t.Errorf("two releases back: %v, %v", err, rerr)
	}
}

// What an older release cannot read, because only its own version is damaged, the newer
// one still can. So it is not put away.
func TestNewerIsNotThrownAway(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	s := open(t, path, &checkpoint.Options[claimsV2]{Version: v2})
	must(t, s.Update(t.Context(), prepare("a", claimV2{"gpu-0", true})))
	text, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.Replace(text, []byte(`"a":"gpu-0"`), []byte(`"a":"gpu-9"`), 1), 0o600))
	old := open(t, path, &checkpoint.Options[claimsV1]{StartEmpty: true})
	if err := old.Update(t.Context(), func(*claimsV1) error { return nil }); !errors.Is(err, checkpoint.ErrNewer) ||
		!errors.Is(err, checkpoint.ErrDamaged) {
		t.Errorf("the older release: %v", err)
	}
	if err := old.Delete(t.Context()); !errors.Is(err, checkpoint.ErrNewer) {
		t.Errorf("Delete by the older release: %v", err)
	}
	if v, err := s.Load(); err != nil || !v.Claims["a"].Shared {
		t.Errorf("the newer release: %v, %v", v, err)
	}
}

// Before an update drops something, the file is kept.
func TestWhatIsDroppedIsKept(t *testing.T) {
	type renamed struct{ Prepared map[string]string }
	type event = checkpoint.Event
	for name, update := range map[string]func(path string, observe func(event)) error{
		"by a roll-back": func(path string, observe func(event)) error {
			return open(t, path, &checkpoint.Options[claimsV1]{Observe: observe}).Update(t.Context(), func(*claimsV1) error { return nil })
		},
		"with a renamed field": func(path string, observe func(event)) error {
			o := &checkpoint.Options[renamed]{Observe: observe, Version: migrate.First[renamed]("v2")}
			return open(t, path, o).Update(t.Context(), func(*renamed) error { return nil })
		},
		"with the damaged version": func(path string, observe func(event)) error {
			text, err := os.ReadFile(path)
			must(t, err)
			must(t, os.WriteFile(path, bytes.Replace(text, []byte("true"), []byte("trux"), 1), 0o600))
			return open(t, path, &checkpoint.Options[claimsV2]{Observe: observe, Version: v2, StartEmpty: true}).Update(t.Context(), prepare("b", claimV2{}))
		},
	} {
		path := filepath.Join(t.TempDir(), "claims")
		must(t, open(t, path, &checkpoint.Options[claimsV2]{Version: v2}).Update(t.Context(), prepare("a", claimV2{"gpu-0", true})))
		var told events
		must(t, update(path, told.add))
		if len(told) == 0 {
			t.Fatalf("%s: no event", name)
		}
		if kept, err := os.ReadFile(told[0].Copy); err != nil || !bytes.Contains(kept, []byte(`"v2":{"Claims":{"a":{"Device":"gpu-0"`)) {
			t.Errorf("%s: kept %s, %v, told %v", name, kept, err, told)
		}
	}
}

// A program of the kubelet's package and one with a State share a file.
func TestKubeletsPackage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	m, err := checkpoint.NewCheckpointManager(filepath.Dir(path))
	must(t, err)
	s := open[claimsOf[Device135]](t, path, nil)
	must(t, s.Update(t.Context(), func(v *claimsOf[Device135]) error {
		v.Claims["<a>"] = []Device135{{"p", "gpu-0"}}
		return nil
	}))
	var old driverFile[Device135]
	must(t, m.GetCheckpoint("claims", &old))
	must(t, m.CreateCheckpoint("claims", &old))
	if v, err := s.Load(); err != nil || len(v.Claims["<a>"]) != 1 {
		t.Errorf("got %v, %v", v, err)
	}

	// That program takes null for no version.
	pointer := open[*claimsOf[Device135]](t, path, nil)
	must(t, pointer.Update(t.Context(), func(v **claimsOf[Device135]) error { *v = nil; return nil }))
	must(t, m.GetCheckpoint("claims", &driverFile[Device135]{}))

	// With a newer version beside it, too, and with a step down that returns a nil map.
	next := migrate.Next(migrate.First[claimsOf[Device135]]("v1"), "v2",
		func(claimsOf[Device135]) (v claimsV1, err error) { return v, nil },
		func(claimsV1) claimsOf[Device135] { return claimsOf[Device135]{} })
	must(t, open(t, path, &checkpoint.Options[claimsV1]{Version: next}).Update(t.Context(), func(*claimsV1) error { return nil }))
	var back driverFile[Device135]
	if err := m.GetCheckpoint("claims", &back); err != nil || back.V1.Claims == nil {
		t.Errorf("read back: %v, %v", back.V1, err)
	}
}
