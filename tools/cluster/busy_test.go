//go:build linux

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestChecksGoOnAfterAnAlarm(t *testing.T) {
	var out strings.Builder
	v := &visits{ctx: t.Context()}
	err := v.runChecks(&out, 5, checkKind{"alone", func() error { return nil }}, checkKind{"piped", func() error { return errors.New("exit 1") }})
	const want = `check 2, piped: exit 1
check 4, piped: exit 1
5 checks while 0 pods came and went: 2 alarms
  3 checks alone: 0 alarms
  2 checks piped: 2 alarms
`
	if err == nil || out.String() != want {
		t.Errorf("got the error %v, and\n%s", err, &out)
	}
}

func TestPodsComeThroughAPipe(t *testing.T) {
	bin := t.TempDir()
	for name, script := range map[string]string{"kubectl": `echo "$*"`, "ckpt": `test -p /dev/stdin && read -r list && echo "$list | $*"`} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	ckpt := withPipedPods("n", func(args ...string) *exec.Cmd {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Env = []string{"PATH=" + bin}
		return cmd
	})
	const want = "get pods -A --field-selector spec.nodeName=n -o json | verify --strict --pods -\n"
	if got, err := output(ckpt("verify", "--strict")); err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
