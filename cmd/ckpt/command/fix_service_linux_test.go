package command

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
	"github.com/kubeckpt/ckpt/internal/testkit/testchild"
)

func putScript(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
}

// The signals are real: one that is not held ends the test binary.
func TestFixOutlivesSignals(t *testing.T) {
	defer func(d time.Duration) { repair.ActiveSettleTime = d }(repair.ActiveSettleTime)
	repair.ActiveSettleTime = 0 // the clock is real too
	good := brokenNode(t)
	fakeUnit(t, "active running")
	putScript(t, "on-stop", "for signal in HUP TERM INT QUIT INT; do kill -$signal $PPID; sleep 0.05; done")
	code, out, errs := run(0, nil, "fix", "--yes", "--root", "host", "--machine", "machine", "--kubelet", "1.36")
	if now, _ := os.ReadFile(dir + fakenode.CPUFile); code != exitGood || string(now) != good || !strings.Contains(out, "the kubelet's service is active") {
		t.Errorf("code %d: %s%s", code, out, errs)
	}
}

// Go ends a process only for a broken pipe at its own standard output or error, so this needs a child.
// With JSON, the result is the first output.
func TestFixOutlivesClosedOutput(t *testing.T) {
	good := brokenNode(t)
	cmd, err := testchild.Command(childRole, "fix", "--yes", "--root", "host", "--machine", "machine", "--kubelet", "1.36", "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	defer w.Close()
	var errs strings.Builder
	cmd.Stdout, cmd.Stderr = w, &errs
	err = cmd.Run()
	if now, _ := os.ReadFile(dir + fakenode.CPUFile); cmd.ProcessState.ExitCode() != exitUndecided || string(now) != good {
		t.Errorf("%v; want the file repaired, and code 3 for the lost output: %s", err, &errs)
	}
}

func TestFixReportsFailedStart(t *testing.T) {
	effort.Long(t)
	brokenNode(t)
	fakeUnit(t, "active running")
	putScript(t, "on-start", `printf 'LoadState=loaded\nActiveState=failed\nSubState=failed\n' >state`)
	putScript(t, "journalctl", "#!/bin/sh\nprintf 'Error: swap is on\\033[2J\\n'")
	if code, said, _ := fixNode(t); code != exitBad || !strings.Contains(said, "swap is on") || strings.Contains(said, "will start") || strings.Contains(said, "\x1b") {
		t.Errorf("code %d: %s", code, said)
	}
	putScript(t, "on-start", "")
	if code, said, _ := fixNode(t); code != exitGood || !strings.Contains(said, "an earlier ckpt fix") || !strings.Contains(said, "is active") {
		t.Errorf("the second run: code %d: %s", code, said)
	}
}

func TestFixMasksTheErrorOfAFailedStart(t *testing.T) {
	const reason = `E0109 19:04:00.650494 916 run.go:72] "command failed" err="error loading config file /etc/k.conf: duplicate name me in list: `
	brokenNode(t)
	fakeUnit(t, "active running")
	putScript(t, "on-start", `printf 'LoadState=loaded\nActiveState=failed\nSubState=failed\n' >state`)
	putScript(t, "journalctl", "#!/bin/sh\necho '"+reason+`[{me {[45 66] swordfish}}]"'`)
	if code, said, _ := fixNode(t); code != exitBad || !strings.Contains(said, reason+"********\n") || strings.Contains(said, "swordfish") {
		t.Errorf("code %d; want 1, and the error without the list: %s", code, said)
	}
}

// After a lost connection, only the journal tells that the kubelet is down.
func TestFixJournalHasFailure(t *testing.T) {
	brokenNode(t)
	fakeUnit(t, "active running")
	putScript(t, "on-start", `printf 'LoadState=loaded\nActiveState=failed\nSubState=failed\n' >state`)
	putScript(t, "journalctl", "#!/bin/sh\necho 'Error: swap is on'")
	repair.HoldSignals()() // the runtime must start its signal handling outside of the bubble
	synctest.Test(t, func(t *testing.T) {
		var said string
		env := Env{Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: io.Discard, Getenv: func(string) string { return "" },
			Journal: func(line string) { said += line + "\n" }}
		code := runUntil(t.Context(), env, []string{"fix", "--yes", "--root", "host", "--machine", "machine", "--kubelet", "1.36"})
		if code != exitBad || !strings.Contains(said, "did not come up") || !strings.Contains(said, "swap is on") {
			t.Errorf("code %d; want 1, and the failed start with its cause in the journal: %s", code, said)
		}
	})
}

// systemd refuses to start a unit that has failed too often, until the unit is reset.
func TestFixResetsFailedUnit(t *testing.T) {
	effort.Long(t)
	brokenNode(t)
	fakeUnit(t, "failed failed")
	putScript(t, "on-reset-failed", `echo "$@" >>log`)
	code, said, _ := fixNode(t)
	const want = "reset-failed kubelet.service\nstart --no-block kubelet.service good\n"
	if log, _ := os.ReadFile("log"); code != exitGood || string(log) != want {
		t.Errorf("code %d, systemctl was told %q, want %q: %s", code, log, want, said)
	}
}

// Without a description of the machine, nothing says what a restart does.
func TestFixDoesNotRestartIntoTheUnknown(t *testing.T) {
	for scope, args := range effort.FewOf(1, map[string][]string{"node": nil, "file": {"/var/lib/kubelet/" + fakenode.CPUFile}}) {
		t.Run(scope, func(t *testing.T) {
			good := brokenNode(t)
			fakeUnit(t, "active running")
			args = append(args, "--machine=")
			code, said, now := fixNode(t, args...)
			if log, _ := os.ReadFile("log"); code != exitBad || now == good || len(log) > 0 || !strings.Contains(said, "add --allow-loss") {
				t.Errorf("code %d, systemctl was told %q; want a refusal that names --allow-loss: %s", code, log, said)
			}
			_, said, now = fixNode(t, append(args, "--allow-loss")...)
			if log, _ := os.ReadFile("log"); now != good || !strings.HasPrefix(string(log), "stop") {
				t.Errorf("with --allow-loss, systemctl was told %q; want a stop and a repair: %s", log, said)
			}
		})
	}
}

func TestFixOfNamedFileRestartsIfThatIsSafe(t *testing.T) {
	good := brokenNode(t)
	fakeUnit(t, "active running")
	if code, said, now := fixNode(t, "/var/lib/kubelet/"+fakenode.CPUFile); code != exitGood || now != good {
		t.Errorf("code %d, want the file repaired: %s", code, said)
	}
}

func TestFixMaskedUnit(t *testing.T) {
	good := brokenNode(t)
	fakeUnit(t, "inactive dead\nLoadState=masked")
	for range 2 {
		if code, said, now := fixNode(t); code != exitBad || now != good || !strings.Contains(said, "sudo systemctl unmask kubelet") {
			t.Errorf("code %d: %s", code, said)
		}
	}
}

// Advice to run ckpt fix first would go round in a circle.
func TestFixMaskedWhileRunning(t *testing.T) {
	good := brokenNode(t)
	putScript(t, "host/etc/systemd/system/kubelet.service", "") // an empty unit is masked
	putScript(t, "host/usr/lib/systemd/system/kubelet.service", "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml")
	putScript(t, "host/usr/bin/kubelet", "\x00v1.36.3\x00v1.36.3\x00")
	listenAt(t, dir+"device-plugins/kubelet.sock")
	if code, said, now := fixNode(t); code != exitBad || now == good || !strings.Contains(said, "fix    sudo systemctl unmask") {
		t.Errorf("code %d: %s", code, said)
	}
}

// The unit's --root-dir says which files are the service's; the same flag given to ckpt does not.
func TestFixRootDir(t *testing.T) {
	effort.Long(t)
	good := brokenNode(t)
	fakeUnit(t, "active running")
	const file, flags = "host/data/cpu_manager_state", "--config=/var/lib/kubelet/config.yaml --root-dir=/data"
	step := func(want string, stops bool, args ...string) {
		t.Helper()
		putScript(t, "log", "")
		code, said, _ := fixNode(t, args...)
		now, _ := os.ReadFile(file)
		if log, _ := os.ReadFile("log"); code != exitGood || string(now) != want || strings.Contains(string(log), "stop") != stops {
			t.Errorf("%q: code %d, systemctl was told %q: %s", args, code, log, said)
		}
	}
	putScript(t, file, good+"}")
	step(good, false, "--kubelet-flags", flags)
	step(good+"}", false, "--kubelet-flags", flags, "--undo")
	putScript(t, "host/etc/systemd/system/kubelet.service", "[Service]\nExecStart=/usr/bin/kubelet "+flags)
	step(good, true)
	step(good+"}", true, "--undo")
}

func TestUndoNamesUnloggedBackup(t *testing.T) {
	putScript(t, dir+fakenode.CPUFile+".ckpt-backup-20260101T000000Z", brokenNode(t))
	if code, said, _ := fixNode(t, "--undo"); code != exitBad || !strings.Contains(said, ".ckpt-backup-20260101T000000Z ") {
		t.Errorf("code %d: %s", code, said)
	}
}

func TestUndoStaysInRoot(t *testing.T) {
	brokenNode(t)
	putScript(t, "empty", "")
	putScript(t, dir+"ckpt-fix.log", `{"files":[{"file":"../../../../empty","is":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"}]}`)
	code, said, _ := fixNode(t, "--undo")
	if _, err := os.Stat("empty"); err != nil || code != exitUndecided {
		t.Errorf("code %d, %v: %s", code, err, said)
	}
}

func TestAgain(t *testing.T) {
	cmd := newFix(Env{})
	if err := cmd.ParseFlags([]string{"--allow-loss=false", "--yes=false", "--undo", "--config=", "--root=a; b", "--", "--allow-loss"}); err != nil {
		t.Fatal(err)
	}
	if got, want := (&fixOptions{paths: cmd.Flags().Args()}).commandToRepeat(cmd, &repair.Job{}), "sudo ckpt fix --allow-loss=false --config '' --root 'a; b' --undo ./--allow-loss"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// What was taken from a pod while a CPU was still offline is its own again afterwards.
func TestBootCorrectsItself(t *testing.T) {
	good := brokenNode(t)
	for path, text := range map[string]string{dir + fakenode.CPUFile: good, "host/proc/uptime": "600 1", "host/sys/fs/cgroup/cgroup.controllers": "cpuset", "host/sys/fs/cgroup/cgroup.procs": "1\n"} {
		putScript(t, path, text)
	}
	if err := os.Chtimes(dir+fakenode.CPUFile, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	fakeUnit(t, "activating auto-restart-queued")
	for _, offline := range []string{"8,12", "12", ""} {
		putScript(t, "machine", `{"coresPerNuma": 16, "memoryPerNuma": [33554432000], "offline": [`+offline+`]}`)
		node := []string{"--root", "host", "--machine", "machine", "--kubelet", "1.36"}
		before := contents(t, "host")
		if _, out, errs := run(0, nil, append([]string{"fix", "--boot", "--dry-run"}, node...)...); contents(t, "host") != before {
			t.Errorf("offline %q: a dry run has changed files: %s%s", offline, out, errs)
		}
		_, out, errs := run(0, nil, append([]string{"fix", "--boot"}, node...)...)
		code, _, _ := run(0, nil, append([]string{"verify"}, node...)...)
		if now, _ := os.ReadFile(dir + fakenode.CPUFile); code != exitGood || (string(now) == good) != (offline == "") {
			t.Errorf("offline %q: verify ends with %d after: %s%s", offline, code, out, errs)
		}
	}
}
