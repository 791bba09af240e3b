package command

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const dir = "host/var/lib/kubelet/"

// brokenNode makes a node, in a new working directory, with one CPU number changed, and
// returns what the file was.
func brokenNode(t *testing.T) string {
	t.Helper()
	good, err := os.ReadFile("../../../testdata/kubelets/cpu/1.29/static-3pods.json")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir()) // from where the name of a socket is short
	for path, text := range map[string]string{
		dir + "cpu_manager_state": strings.Replace(string(good), "8,10,12", "8,10,13", 1),
		dir + "config.yaml":       `{"kind": "KubeletConfiguration", "apiVersion": "kubelet.config.k8s.io/v1beta1", "cpuManagerPolicy": "static", "reservedSystemCPUs": "0"}`,
		dir + "pod-resources/x":   "",
		"machine":                 `{"coresPerNuma": 16, "memoryPerNuma": [33554432000]}`,
	} {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return string(good)
}

func fixNode(t *testing.T, more ...string) (code int, said, now string) {
	t.Helper()
	var out strings.Builder
	repair.HoldSignals()()                // the runtime starts its signal handling outside of the bubble
	synctest.Test(t, func(t *testing.T) { // in which waiting for a kubelet takes no time
		env := Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" }}
		code = runUntil(t.Context(), env, append([]string{"fix", "--yes", "--root", "host", "--machine", "machine", "--kubelet", "1.36"}, more...))
	})
	blob, err := os.ReadFile(dir + "cpu_manager_state")
	if err != nil {
		t.Fatal(err)
	}
	return code, out.String(), string(blob)
}

// Nothing is written beside a kubelet that runs and that nobody here can stop.
func TestFixBesideKubelet(t *testing.T) {
	good := brokenNode(t)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: dir + "pod-resources/kubelet.sock", Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	if code, said, now := fixNode(t); code != exitUndecided || !strings.Contains(said, "a kubelet listens at") || now == good {
		t.Errorf("code %d: %s", code, said)
	}
	l.Close()
	if code, said, now := fixNode(t); code != exitGood || now != good {
		t.Errorf("after it: code %d: %s", code, said)
	}
}

// A kubelet that runs still knows what a damaged file said, so it is not restarted for the sake
// of another file.
func TestFixLeavesKubeletRunning(t *testing.T) {
	n := newFakeNode(t)
	fakenode.EditCPUNumber(n)
	n.Files[fakenode.DeviceFile] = n.Files[fakenode.DeviceFile][:900]
	t.Chdir(t.TempDir())
	n.Write("host")
	l, err := net.Listen("unix", dir+"device-plugins/kubelet.sock")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	code, out, errs := run(0, nil, "fix", "--yes", "--root", "host")
	if code != exitBad || !strings.Contains(out, "  fix    kubectl drain") || strings.Contains(out, "  change") {
		t.Errorf("code %d: %s%s", code, out, errs)
	}
}

// Where systemd runs the kubelet, it is stopped before anything is written, and started
// after that, even if it cannot be written.
func TestFixStopsUnit(t *testing.T) {
	for state, want := range effort.FewOf(1, map[string]string{
		"activating auto-restart": "stop kubelet.service broken\nstart --no-block kubelet.service good\n",
		"active running":          "stop kubelet.service broken\nstart --no-block kubelet.service good\n",
		"failed failed":           "start --no-block kubelet.service good\n",
		"inactive dead":           "",
	}) {
		t.Run(state, func(t *testing.T) {
			good := brokenNode(t)
			fakeUnit(t, state)
			code, said, now := fixNode(t)
			log, _ := os.ReadFile("log")
			if code != exitGood || now != good || string(log) != want {
				t.Errorf("code %d, systemctl was told %q, want %q: %s", code, log, want, said)
			}
			if strings.Contains(said, "sudo systemctl start kubelet") != (want == "") {
				t.Errorf("who starts the kubelet? %s", said)
			}
			for _, verb := range []string{"stop", "start"} {
				if strings.Contains(said, "\n  "+verb) != strings.Contains(want, verb) {
					t.Errorf("the plan is\n%s\nwant step %q in it only if it is among %q", said, verb, want)
				}
			}
		})
	}
}

// A plan is carried out only if a person says so.
func TestFixAsks(t *testing.T) {
	for answer, want := range map[string]int{"y\n": exitGood, "Yes\n": exitGood, "n\n": exitBad, "": exitBad, "\n": exitBad} {
		t.Run(answer, func(t *testing.T) {
			good := brokenNode(t)
			var out, errs strings.Builder
			env := Env{Stdin: strings.NewReader(answer), Stdout: &out, Stderr: &errs, Getenv: func(string) string { return "" }, Interactive: true, Columns: 80}
			code := Run(env, []string{"fix", "--root", "host", "--machine", "machine", "--kubelet", "1.36"})
			now, err := os.ReadFile(dir + "cpu_manager_state")
			if err != nil || code != want || (string(now) == good) != (want == exitGood) || !strings.Contains(out.String(), "Continue? [y/N] ") {
				t.Errorf("code %d, %v: %s%s", code, err, &out, &errs)
			}
			if strings.HasSuffix(out.String(), " --yes\n") != (answer == "") {
				t.Errorf("want the command with --yes exactly if no answer could be read: %s", &out)
			}
		})
	}
}

// With a list of pods on standard input, the answer comes from the terminal. Without one, the advice has the pipe.
func TestFixAsksBesideAPipe(t *testing.T) {
	for typed, want := range map[string]int{"y\n": exitGood, "n\n": exitBad, "": exitBad} {
		t.Run(typed, func(t *testing.T) {
			good := brokenNode(t)
			var out strings.Builder
			env := Env{Stdin: strings.NewReader(`{"items":[]}`), Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" }}
			says := " -o json | sudo ckpt fix --kubelet 1.36 --machine machine --root host --pods - --yes\n"
			if typed != "" {
				env.terminal, says = "tty", "Continue? [y/N] "
				if err := os.WriteFile(env.terminal, []byte(typed), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			code := Run(env, []string{"fix", "--root", "host", "--machine", "machine", "--kubelet", "1.36", "--pods", "-"})
			now, err := os.ReadFile(dir + "cpu_manager_state")
			if err != nil || code != want || (string(now) == good) != (want == exitGood) || !strings.Contains(out.String(), says) {
				t.Errorf("code %d, %v: %s", code, err, &out)
			}
		})
	}
}

// The journal has what was changed and why, whatever the output is.
func TestFixJournal(t *testing.T) {
	brokenNode(t)
	fakeUnit(t, "inactive dead")
	var lines []string
	env := Env{Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: io.Discard, Getenv: func(string) string { return "" },
		Journal: func(line string) { lines = append(lines, line) }}
	args := []string{"fix", "--root", "host", "--machine", "machine", "--kubelet", "1.36", "-o", "json"}
	if code := Run(env, args); code != exitBad || lines != nil {
		t.Errorf("code %d, and without a change the journal has %q", code, lines)
	}
	code := Run(env, append(args, "--yes"))
	said := strings.Join(lines, "\n")
	for _, want := range []string{"kubelet 1.36 will not start: ", "the CPUs of container worker in pod " + fakenode.DPDKPod + " back from 8,10,13 to 8,10,12", "the stored checksum matches the restored content", "cpu_manager_state.ckpt-backup-"} {
		if code != exitGood || !strings.Contains(said, want) {
			t.Errorf("code %d, and the journal lacks %q: %s", code, want, said)
		}
	}
}

func TestFixOfCopyIsNotInJournal(t *testing.T) {
	brokenNode(t)
	env := Env{Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: io.Discard, Getenv: func(string) string { return "" },
		Journal: func(line string) { t.Errorf("the journal has %q, want nothing about a copy", line) }}
	if code := Run(env, []string{"fix", "--root", "host", "--machine", "machine", "--kubelet", "1.36", "--yes"}); code != exitGood {
		t.Errorf("code %d, want the copy repaired", code)
	}
}

func TestDryRunSaysWhatFollows(t *testing.T) {
	good := brokenNode(t)
	const want = "\nAfter this fix, kubelet 1.36 will start, judging by the state files and resource settings.\n"
	if code, said, now := fixNode(t, "--dry-run"); code != exitBad || now == good || !strings.Contains(said, want) {
		t.Errorf("code %d, want 1, no change and %q: %s", code, want, said)
	}
}

// answerer does something while a person is asked, who then says yes.
type answerer func()

func (a answerer) Read(p []byte) (int, error) {
	a()
	return copy(p, "y\n"), nil
}

// What happens while a person thinks counts: an interrupt, and another configuration.
func TestFixWhileAsking(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	for _, test := range []struct {
		says string
		code int
		do   func()
	}{
		{"the node has changed since the plan was made", exitUndecided, func() {
			if err := os.WriteFile(dir+"config.yaml", []byte(`{"kind": "KubeletConfiguration", "apiVersion": "kubelet.config.k8s.io/v1beta1"}`), 0o600); err != nil {
				t.Error(err)
			}
		}},
		{"interrupted; nothing was changed", exitInterrupted, interrupt},
	} {
		t.Run(test.says, func(t *testing.T) {
			good := brokenNode(t)
			var out, errs strings.Builder
			env := Env{Stdin: answerer(test.do), Stdout: &out, Stderr: &errs, Getenv: func(string) string { return "" }, Interactive: true}
			code := runUntil(ctx, env, []string{"fix", "--root", "host", "--machine", "machine", "--kubelet", "1.36"})
			now, err := os.ReadFile(dir + "cpu_manager_state")
			if err != nil || code != test.code || string(now) == good || !strings.Contains(errs.String(), test.says) {
				t.Errorf("code %d, %v: %s%s", code, err, &out, &errs)
			}
		})
	}
}

// fakeUnit has systemd run the kubelet. What systemctl is told goes to the file log.
func fakeUnit(t *testing.T, state string) {
	active, sub, _ := strings.Cut(state, " ")
	script := `#!/bin/sh
case $1 in
show) cat state;;
reset-failed) [ ! -e on-$1 ] || . ./on-$1;;
*) if grep -q 8,10,12 ` + dir + `cpu_manager_state; then echo "$@" good; else echo "$@" broken; fi >>log
   printf 'LoadState=loaded\nActiveState=inactive\nSubState=dead\n' >state
   [ $1 = stop ] || printf 'LoadState=loaded\nActiveState=active\nSubState=running\n' >state
   [ ! -e on-$1 ] || . ./on-$1;;
esac
`
	if err := os.WriteFile("systemctl", []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("state", []byte("LoadState=loaded\nActiveState="+active+"\nSubState="+sub+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	own := repair.OwnRoot
	t.Cleanup(func() { repair.OwnRoot = own })
	repair.OwnRoot = "host"
	here, _ := os.Getwd()
	t.Setenv("PATH", here+":"+os.Getenv("PATH"))
}

// Without the rebuilt file, a kubelet that starts would move pods.
func TestUndoLeavesKubeletStopped(t *testing.T) {
	n := newFakeNode(t)
	n.StartContainers()
	delete(n.Files, fakenode.CPUFile)
	t.Chdir(t.TempDir())
	n.Write("host")
	if code, out, errs := run(0, nil, "fix", "--yes", "--root", "host"); code != exitGood {
		t.Fatal(out, errs)
	}
	fakeUnit(t, "active running")
	code, out, errs := run(0, nil, "fix", "--undo", "--yes", "--root", "host")
	log, _ := os.ReadFile("log")
	if code != exitUndecided || string(log) != "stop kubelet.service good\n" || !strings.Contains(errs, "left stopped") ||
		!strings.Contains(errs, "sudo ckpt fix --root host\n") {
		t.Errorf("code %d, systemctl was told %q: %s%s", code, log, out, errs)
	}
}
