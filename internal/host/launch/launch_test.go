package launch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// The nodes of each distribution are tested on real files, in package host.

// uniform is a node with one unit and one process, on which all other files have the same text.
type uniform struct{ unit, text string }

func (u uniform) Read(path string) ([]byte, error) {
	switch path {
	case "/etc/systemd/system/kubelet.service":
		return []byte("[Service]\nExecStart=" + u.unit), nil
	case "/proc/7/comm":
		return []byte("kubelet"), nil
	}
	return []byte(u.text), nil
}

func (u uniform) Names(dir string) ([]string, error) {
	if name := map[string]string{"/etc/systemd/system": "kubelet.service", "/proc": "7"}[dir]; name != "" {
		return []string{name}, nil
	}
	return nil, systemd.ErrMissing
}

func (u uniform) Script(path string) (string, error) {
	if path != "/w" {
		return "", nil
	}
	return "#!/bin/sh\n" + u.text, nil
}

func (uniform) Link(string) string               { return "" }
func (uniform) LocalPath(string) string          { return "" }
func (uniform) Exists(string) bool               { return false }
func (uniform) Listening(string) time.Time       { return time.Time{} }
func (u uniform) Version(string) (string, error) { return ScanVersion(strings.NewReader(u.text)), nil }

// Whatever is not known has a gap.
func FuzzFind(f *testing.F) {
	f.Add("/w env A=b kubelet --config c\nExecStartPre=sh -c 'rm /{a,b}*'", `exec "$@" $(x)`)
	f.Add("k3s agent --kubelet-arg a+=b", "kubelet-arg: [config=c]")
	f.Add("k0s worker --kubelet-extra-args=--root-dir", "\x00v1.33.1+k0s\x00")
	f.Add("snap run k8s.kubelet", "--a=$SNAP\n--b=`c`")
	f.Fuzz(func(t *testing.T, unit, text string) {
		r := Find(uniform{unit, text}, "" /* hostname */, "" /* stoppedService */)
		if (r.Version == "") != r.Gaps.Has(gap.Release) || r.Dir == "" {
			t.Errorf("version %q, directory %q, gaps %v", r.Version, r.Dir, r.Gaps)
		}
		if !r.Gaps.Has(gap.Config) && slices.ContainsFunc(r.Args.Strings(), func(arg string) bool { return strings.Contains(arg, shell.Unknown) }) {
			t.Errorf("no gap for %q", r.Args)
		}
	})
}

func TestInterpreterOf(t *testing.T) {
	for line, want := range map[string]string{
		"#!/bin/bash -e":            "bash",
		"#! /usr/bin/env bash":      "bash",
		"#!/usr/bin/env -S bash -e": "bash",
		"#!/usr/bin/env":            "",
	} {
		if got := interpreterOf(line + "\nexec kubelet"); got != want {
			t.Errorf("the interpreter of %q is %q, want %q", line, got, want)
		}
	}
}
