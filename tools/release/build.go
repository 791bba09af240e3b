package main

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// commit is what ckpt was built from, as the Go tool recorded it in the binary.
type commit struct {
	version string // the tag, or a pseudo-version
	time    time.Time
}

// tagged says whether that was a commit with a tag, without changes.
func (c commit) tagged() bool {
	return semver.Build(c.version) == "" && !module.IsPseudoVersion(c.version)
}

// build makes in tree all that belongs to ckpt on one platform. The tree is one for
// /usr/local, where shells and man find everything.
func build(tree, goos, arch string) (commit, error) {
	binary, share := filepath.Join(tree, "bin/ckpt"), filepath.Join(tree, "share")
	if _, err := golang(nil, "run", "-trimpath", "./cmd/ckpt/manual", share); err != nil {
		return commit{}, err
	}
	if err := create(filepath.Join(share, "doc/ckpt/LICENSE"), writeLicenses); err != nil {
		return commit{}, err
	}
	_, err := golang([]string{"GOOS=" + goos, "GOARCH=" + arch},
		"build", "-trimpath", "-buildvcs=true", "-ldflags=-s -w", "-o", binary, "./cmd/ckpt")
	if err != nil {
		return commit{}, err
	}
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return commit{}, err
	}
	from := commit{version: info.Main.Version}
	if from.version == "(devel)" { // the Go tool finds no commit in a linked work tree of git
		from.version = module.ZeroPseudoVersion("v0")
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.time" {
			from.time, err = time.Parse(time.RFC3339, s.Value)
		}
	}
	return from, err
}

// golang runs the Go tool in the main module, with the versions of releaseModfile. What a
// machine sets for itself must not change the bytes.
func golang(env []string, args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-modfile="+releaseModfile, "GOWORK=off", "GOEXPERIMENT=", "GOAMD64=", "GOARM64=")
	cmd.Env = append(cmd.Env, env...)
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, &errors)
	}
	return string(out), err
}
