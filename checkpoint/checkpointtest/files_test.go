package checkpointtest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

type claimsV1 struct{ Claims map[string]string }

type claimsV2 struct{ Claims map[string][]string }

func up(old claimsV1) (claimsV2, error) {
	now := claimsV2{map[string][]string{}}
	for uid, device := range old.Claims {
		now.Claims[uid] = []string{device}
	}
	return now, nil
}

func down(now claimsV2) claimsV1 {
	old := claimsV1{map[string]string{}}
	for uid, devices := range now.Claims {
		if len(devices) > 0 {
			old.Claims[uid] = devices[0]
		}
	}
	return old
}

// The files of two releases are written as they are made. A change of what is in use is
// found, and so is a release that does not know another's.
func TestFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "claims")
	one := func(device string) error {
		return checkpointtest.Files(dir, checkpoint.Options[claimsV1]{}, func(c *claimsV1) { c.Claims["a"] = device })
	}
	two := checkpoint.Options[claimsV2]{Version: migrate.Next(migrate.First[claimsV1]("v1"), "v2", up, down)}
	add := func(c *claimsV2) { c.Claims["a"] = []string{"gpu-0"} }
	for i, err := range []error{one("gpu-0"), one("gpu-0"), checkpointtest.Files(dir, two, add), checkpointtest.Files(dir, two, add)} {
		if err != nil {
			t.Errorf("step %d: got %v, want no error", i, err)
		}
	}
	if err := one("gpu-1"); err == nil || !strings.Contains(err.Error(), "v1.json is in use") || !strings.Contains(err.Error(), "v2.json: ") {
		t.Errorf("changed: %v", err)
	}
	two.Version = migrate.First[claimsV2]("v2")
	if err := checkpointtest.Files(dir, two, add); err == nil || !strings.Contains(err.Error(), "newer release") {
		t.Errorf("without the step from v1: %v", err)
	}
}

// A file of the program before it had a State can be among them.
func TestFilesToImport(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "old.json"), []byte("a=gpu-0"), 0o600); err != nil {
		t.Fatal(err)
	}
	o := checkpoint.Options[claimsV1]{Import: func([]byte) (c claimsV1, err error) { return c, nil }}
	if err := checkpointtest.Files(dir, o, func(*claimsV1) {}); err != nil {
		t.Error(err)
	}
}

func TestFilesRefusesALostSample(t *testing.T) {
	type cpus struct{ ids []int }
	type pinned struct{ CPUs cpus }
	err := checkpointtest.Files(t.TempDir(), checkpoint.Options[pinned]{}, func(p *pinned) { p.CPUs.ids = []int{2} })
	if err == nil || !strings.Contains(err.Error(), "CPUs") {
		t.Error(err)
	}
}

func TestValuesShowAConversionThatLosesClaims(t *testing.T) {
	dir := t.TempDir()
	forget := func(claimsV1) (claimsV2, error) { return claimsV2{}, nil }
	options := checkpoint.Options[claimsV2]{Version: migrate.Next(migrate.First[claimsV1]("v1"), "v2", forget, down)}
	if _, err := checkpointtest.Values(dir, options); err == nil {
		t.Error("an empty directory gives no error, so a test would check nothing")
	}
	err := errors.Join(
		checkpointtest.Files(dir, checkpoint.Options[claimsV1]{}, func(c *claimsV1) { c.Claims["a"] = "gpu-0" }),
		checkpointtest.Files(dir, options, func(c *claimsV2) { c.Claims["a"] = []string{"gpu-0"} }),
	)
	if err != nil {
		t.Fatal(err)
	}
	got, err := checkpointtest.Values(dir, options)
	if want := "map[v1.json:{map[]} v2.json:{map[a:[gpu-0]]}]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v, want %s", got, err, want)
	}
	type renamed struct{ Prepared map[string]string }
	if _, err := checkpointtest.Values(dir, checkpoint.Options[renamed]{}); err == nil || !strings.Contains(err.Error(), "v1.Claims") {
		t.Errorf("after a field was renamed: got %v, want an error that names the member", err)
	}
}

type withChecksum[D any] struct {
	Device   D
	Checksum checksum.Checksum `json:"checksum"`
}

// filesOfDevice calls Files with two versions that share the type D. The version named marked is of the given kind.
func filesOfDevice[D any](dir, marked, kind string) error {
	type value = withChecksum[D]
	mark := func(v migrate.Version[value]) migrate.Version[value] {
		switch {
		case v.Name() != marked:
			return v
		case kind == "Sealed":
			return v.Sealed(nil, func(c *value) *checksum.Checksum { return &c.Checksum })
		}
		return v.Checksummed()
	}
	v1 := mark(migrate.First[value]("v1"))
	v2 := mark(migrate.Next(v1, "v2", func(c value) (value, error) { return c, nil }, func(c value) value { return c }))
	return checkpointtest.Files(dir, checkpoint.Options[value]{Version: v2}, func(*value) {})
}

// The old program computes its checksum without the new field, so it would reject the file after a rollback.
func TestFilesAdvisesANewVersionIfAChecksumCoversANewField(t *testing.T) {
	type device struct{ Name string }
	type grownDevice struct {
		Name    string
		ShareID *string
	}
	for _, c := range []struct{ marked, kind, want string }{
		{"v2", "Checksummed", "add a new version, even for a new field"},
		{"v1", "Checksummed", "add a new version, even for a new field"},
		{"v2", "Sealed", "add a new version, even for a new field"},
		{"v1", "Sealed", "add a new version, even for a new field"},
		{"", "", "remove the file instead, unless you may roll back"},
	} {
		dir := t.TempDir()
		if err := filesOfDevice[device](dir, c.marked, c.kind); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(filesOfDevice[grownDevice](dir, c.marked, c.kind))
		if !strings.Contains(got, c.want) || (c.marked != "" && strings.Contains(got, "remove")) {
			t.Errorf("%s %s: got %s, want only the advice %q", c.kind, c.marked, got, c.want)
		}
	}
}
