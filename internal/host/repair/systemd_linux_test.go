package repair

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// fakeSystemd answers "systemctl show" with the given properties of the kubelet's unit.
func fakeSystemd(t *testing.T, properties string) *systemd {
	dir := t.TempDir()
	script := `#!/bin/sh
case $3 in
kubelet.service) printf '%s\n' LoadState=loaded ` + properties + `;;
own.service) printf '%s\n' ActiveState=activating InvocationID=own;;
on.service) printf '%s\n' ActiveState=active 'BoundBy="a\\x2db.service" kubelet.service';;
off.service) echo ActiveState=inactive;;
*) echo ActiveState=active;;
esac`
	if err := os.WriteFile(dir+"/systemctl", []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	own := OwnRoot
	t.Cleanup(func() { OwnRoot = own })
	OwnRoot = dir
	t.Setenv("PATH", dir)
	t.Setenv("INVOCATION_ID", "own")
	return &systemd{unit: "kubelet.service", kubelet: rewrite.Kubelet{Root: dir, Dir: dir}}
}

func TestSystemdPhases(t *testing.T) {
	for properties, want := range map[string]Phase{
		"ActiveState=inactive Job=":                                    Stopped,
		"ActiveState=inactive Job=7 After=on.service":                  Queued,
		"ActiveState=inactive Job=7 After=own.service":                 Waiting,
		"ActiveState=failed SubState=failed":                           Failed,
		"ActiveState=failed SubState=failed-before-auto-restart":       Restarting,
		"ActiveState=activating SubState=auto-restart":                 Restarting,
		"ActiveState=activating SubState=auto-restart-queued":          Queued,
		"ActiveState=activating SubState=start-pre InvocationID=own":   Waiting,
		"ActiveState=activating SubState=start-pre InvocationID=other": Queued,
		"ActiveState=activating SubState=start":                        Starting,
		"ActiveState=deactivating SubState=stop-sigterm":               Stopping,
		"ActiveState=active SubState=running":                          Active,
	} {
		if got, err := fakeSystemd(t, properties).State(t.Context()); err != nil || got.Phase != want {
			t.Errorf("%s: %+v, %v; want phase %d", properties, got, err, want)
		}
	}
}

func TestDependentWithTheNameOfAnOption(t *testing.T) {
	if c, err := fakeSystemd(t, "RequiredBy=--made-up.service").Constraints(t.Context()); err == nil {
		t.Errorf("got %+v, want an error", c)
	}
}

func TestSystemdConstraints(t *testing.T) {
	for properties, want := range map[string]string{
		"UpheldBy=off.service RequiredBy=off.service":   "<nil> <nil> []",
		"UpheldBy=on.service":                           "sudo systemctl stop on,",
		"LoadState=masked":                              "sudo systemctl unmask kubelet",
		"LoadState=masked UnitFileState=masked-runtime": "sudo systemctl unmask --runtime kubelet",
		"LoadState=bad-setting":                         "cannot load",
		"NeedDaemonReload=yes":                          "sudo systemctl daemon-reload",
		"RefuseManualStart=yes":                         "RefuseManualStart",
		"RequiredBy=on.service":                         `[on.service a\x2db.service]`,
	} {
		c, err := fakeSystemd(t, properties).Constraints(t.Context())
		if got := fmt.Sprint(c.NoStop, c.NoStart, c.Dependents); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, %v; want it to contain %q", properties, got, err, want)
		}
	}
}

func TestOneFixAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t, Running, "bad")
		second := errors.New("not run")
		n.step = func(name string) error {
			if name == "after stop" {
				second = fix(t.Context(), n.job())
			}
			return nil
		}
		if err := fix(t.Context(), n.job()); err != nil || !strings.Contains(fmt.Sprint(second), "another ckpt fix") {
			t.Error(err, second)
		}
	})
}

func FuzzLastError(f *testing.F) {
	const noise = "\nE0102 x] \"no lease\"\nkubelet.service: Main process exited\n"
	for log, want := range map[string]string{
		`E0102 x] "command failed" err="swap"` + noise:                    `E0102 x] "command failed" err="swap"`,
		"E0102 x] \"Failed to start it\" err=<\n\tone\n\ttwo\n >" + noise: `E0102 x] "Failed to start it" err=< one two >`,
		"panic: no\n\ngoroutine 1" + noise:                                "panic: no",
		"":                                                                "",
	} {
		if f.Add(log); lastError(log) != want {
			f.Errorf("got %q, want %q", lastError(log), want)
		}
	}
	f.Fuzz(func(t *testing.T, log string) {
		if got := lastError(log); strings.Contains(got, "\n") || len(got) > len(log) {
			t.Errorf("%q is not one line of the log", got)
		}
	})
}
