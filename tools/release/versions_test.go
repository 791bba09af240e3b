package main

import (
	"debug/buildinfo"
	"go/version"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/semver"
)

func readModfile(t *testing.T, name string) *modfile.File {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	file, err := modfile.Parse(name, text, nil)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func versionsByModule(file *modfile.File) map[string]string {
	versions := map[string]string{}
	for _, required := range file.Require {
		versions[required.Mod.Path] = required.Mod.Version
	}
	return versions
}

// The Go tool reads only one of the two files, so it would not notice.
func TestReleaseModfileIsNotBehind(t *testing.T) {
	minimums, release := readModfile(t, "go.mod"), readModfile(t, releaseModfile)
	if got, want := release.Go.Version, minimums.Go.Version; version.Compare("go"+got, "go"+want) < 0 {
		t.Errorf("%s has go %s, want at least %s as in go.mod", releaseModfile, got, want)
	}
	released := versionsByModule(release)
	for _, minimum := range minimums.Require {
		got, isRequired := released[minimum.Mod.Path]
		if minimum.Indirect && !isRequired {
			continue // a newer version of what needed it does without
		}
		if semver.Compare(got, minimum.Mod.Version) < 0 {
			t.Errorf("%s has %s at %q, want at least %s as in go.mod: run go get -modfile=%[1]s %[2]s@latest",
				releaseModfile, minimum.Mod.Path, got, minimum.Mod.Version)
		}
	}
}

// testVersions checks that the binary in a released archive was built with releaseModfile.
func testVersions(t *testing.T, archive string) {
	dir := t.TempDir()
	sh(t, dir, "tar -xzf "+archive)
	info, err := buildinfo.ReadFile(filepath.Join(dir, "bin/ckpt"))
	if err != nil {
		t.Fatal(err)
	}
	if len(info.Deps) == 0 {
		t.Error("the binary names no dependencies, want them listed for scanners")
	}
	released := versionsByModule(readModfile(t, releaseModfile))
	for _, dep := range info.Deps {
		if want := released[dep.Path]; dep.Version != want {
			t.Errorf("the binary has %s %s, want %q as in %s", dep.Path, dep.Version, want, releaseModfile)
		}
	}
}
