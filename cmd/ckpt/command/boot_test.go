package command

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
	"github.com/kubeckpt/ckpt/internal/testkit/testchild"
)

// afterBoot makes it a node that was started ten minutes ago, and on which no pod has run since.
func afterBoot(n *fakenode.Node) {
	if n.Others == nil {
		n.Others = map[string]string{}
	}
	n.Others["proc/uptime"] = "600.00 1000.00\n"
	n.Others["sys/fs/cgroup/cgroup.controllers"] = "cpuset cpu\n"
	n.Others["sys/fs/cgroup/cgroup.procs"] = "2\n"
}

// After a boot the kubelet starts, whatever happened to its files and to the machine. What
// is left is wrong with the configuration, or for a person to say.
func TestBoot(t *testing.T) {
	if testing.Short() {
		t.Skip("makes a hundred nodes")
	}
	t.Parallel()
	healed := 0
	situations := slices.DeleteFunc(slices.Clone(fakenode.Situations), func(s fakenode.Situation) bool { return s.Args != "" })
	for _, title := range leftAfterBoot {
		if !slices.ContainsFunc(situations, func(s fakenode.Situation) bool { return s.Title == title }) {
			t.Errorf("no situation is called %q", title)
		}
	}
	for _, s := range effort.Few(6, situations) {
		n := newFakeNode(t)
		s.Make(n)
		afterBoot(n)
		dir := t.TempDir()
		n.Write(dir)
		before := contents(t, dir)
		code, said, errs := run(0, nil, "fix", "--boot", "--root", dir)
		changed, now := contents(t, dir) != before, exitGood
		if changed {
			now, _, _ = run(0, nil, "verify", "--root", dir)
		}
		left := false
		devicesAreLost := strings.Contains(said, checkAgain) // no repair ends that alarm
		switch {
		case code != exitGood, now == exitBad && !devicesAreLost: // pods with devices depend on their plugin
			t.Errorf("%s: exit code %d, then %d\n%s%s", s.Title, code, now, said, errs)
		case n.Others["sys/fs/cgroup/kubepods.slice/cgroup.events"] != "":
			if changed {
				t.Errorf("%s: files were changed while pods run\n%s", s.Title, said)
			}
		case changed:
			healed++
		case !saysItStarts.MatchString(firstLine(said)):
			left = true
		}
		if want := slices.Contains(leftAfterBoot, s.Title); left != want {
			t.Errorf("%s: left to a person: %t, want %t\n%s", s.Title, left, want, said)
		}
	}
	if healed == 0 || !effort.Quick() && healed < 35 {
		t.Errorf("only %d nodes are healed", healed)
	}
}

// leftAfterBoot are the situations that ckpt fix --boot does not mend.
var leftAfterBoot = []string{
	"A directory in the place of a file",
	"The CPUs cannot be read",
	"No CPU reserved for the static policy",
	"An entry of reservedMemory deleted",
	"A policy misspelt",
	"Two problems, two fixes",
	"A policy misspelt hides that a CPU of a pod is offline",
	"A CPU of a pod reserved and offline",
	"A CPU of a pod gone, and a feature gate misspelt",
	"A pod with more user IDs than the kubelet expects",
	"A damaged record of a user namespace",
	"A flag that is gone",
	"A configuration that is not YAML",
	"A kubelet that is not found",
}

// A kubelet that is only started again finds its files as they were.
func TestBootOnlyAfterBoot(t *testing.T) {
	for want, change := range map[string]func(n *fakenode.Node, dir string){
		"pods are running": func(n *fakenode.Node, _ string) {
			n.Others["sys/fs/cgroup/kubepods.slice/cgroup.events"] = "populated 1\nfrozen 0\n"
		},
		"ckpt cannot tell whether pods are running: only the cgroups of one container are visible": func(n *fakenode.Node, _ string) { n.Others["sys/fs/cgroup/cgroup.type"] = "domain\n" },
		"ckpt cannot tell whether pods are running: no cgroups were found":                         func(n *fakenode.Node, _ string) { delete(n.Others, "sys/fs/cgroup/cgroup.procs") },
		fakenode.CPUFile + " was written after the last boot":                                      func(n *fakenode.Node, _ string) { n.Others["proc/uptime"] = "7200.00 1000.00\n" },
	} {
		n, dir := newFakeNode(t), t.TempDir()
		n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
		afterBoot(n)
		change(n, dir)
		n.Write(dir)
		before := contents(t, dir)
		code, out, errs := run(0, nil, "fix", "--boot", "--root", dir)
		if code != exitGood || contents(t, dir) != before || !strings.Contains(errs, "nothing was changed: ") || !strings.Contains(errs, want) || !strings.Contains(out, "    sudo ckpt fix") {
			t.Errorf("%s: exit code %d: %s%s", want, code, out, errs)
		}
	}
}

// An entry in the log does not prove that --boot was the last to write the file.
func TestBootChangesNewerFileOnlyIfItsOwn(t *testing.T) {
	for _, c := range effort.Few(1, []struct {
		name, firstFix, appended string
		changes                  bool
	}{
		{"a fix at boot", "--boot", "", true},
		{"a manual fix", "--yes", "", false},
		{"a fix at boot and another write", "--boot", "\n", false},
	}) {
		t.Run(c.name, func(t *testing.T) {
			n, dir := newFakeNode(t), t.TempDir()
			good := string(n.Files[fakenode.CPUFile])
			n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
			afterBoot(n)
			n.Write(dir)
			path := filepath.Join(dir, "var/lib/kubelet", fakenode.CPUFile)
			_, out, errs := run(0, nil, "fix", c.firstFix, "--root", dir)
			if now, _ := os.ReadFile(path); string(now) != good {
				t.Fatalf("the first fix has not repaired the file: %s%s", out, errs)
			}
			if err := os.WriteFile(path, []byte(good+c.appended), 0o600); err != nil {
				t.Fatal(err)
			}
			before := contents(t, dir)
			// With another policy, the same file needs a second fix.
			_, out, errs = run(0, nil, "fix", "--boot", "--root", dir, "--kubelet-flags", "--config=/var/lib/kubelet/config.yaml --cpu-manager-policy=none")
			changed := contents(t, dir) != before
			refused := strings.Contains(errs, fakenode.CPUFile+" was written after the last boot")
			if changed != c.changes || refused == c.changes {
				t.Errorf("changed: %t, want %t; refused: %t: %s%s", changed, c.changes, refused, out, errs)
			}
		})
	}
}

// The kubelet starts in spite of a damaged device file. No pod that the file lists is waiting to start.
func TestBootLeavesToleratedDamage(t *testing.T) {
	for _, podsRun := range []bool{false, true} {
		n, dir := newFakeNode(t), t.TempDir()
		afterBoot(n)
		if podsRun {
			n.StartContainers()
		} else {
			n.MakeIdle()
			n.Config["cpuManagerPolicy"], n.Config["memoryManagerPolicy"] = "none", "None"
		}
		n.Files[fakenode.DeviceFile] = append(n.Files[fakenode.DeviceFile], '}')
		n.Write(dir)
		before := contents(t, dir)
		// Running pods prevent the write anyway. A refusal on standard error shows that one was planned.
		code, out, errs := run(0, nil, "fix", "--boot", "--root", dir)
		if code != exitGood || contents(t, dir) != before || errs != "" {
			t.Errorf("pods run: %t: exit code %d; want no change made or planned: %s%s", podsRun, code, out, errs)
		}
	}
}

// A driver still counts on its claims after a boot, so their file is left to a person.
func TestBootLeaves(t *testing.T) {
	for file, isLeft := range map[string]bool{fakenode.AllocatedFile: false, "dra_manager_state": true} {
		n, dir := newFakeNode(t), t.TempDir()
		n.Files[file] = nil // as after a power cut
		afterBoot(n)
		n.Write(dir)
		before := contents(t, dir)
		code, out, errs := run(0, nil, "fix", "--boot", "--root", dir)
		isUnchanged := contents(t, dir) == before
		if code != exitGood || isUnchanged != isLeft || !strings.Contains(out, file+" is empty") || strings.Contains(out, "--allow-loss") != isLeft {
			t.Errorf("%s: exit code %d: %s%s", file, code, out, errs)
		}
	}
}

// A kubelet is never kept from starting.
func TestBootNeverFails(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
	afterBoot(n)
	n.Write(dir)
	if err := os.Mkdir(filepath.Join(dir, "var/lib/kubelet", rewrite.Log), 0o700); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := run(0, nil, "fix", "--boot", "--root", dir); code != exitGood || !strings.Contains(errs, "not a regular file") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
	defer func(limit time.Duration) { bootLimit = limit }(bootLimit)
	bootLimit = 100 * time.Millisecond
	var errs strings.Builder
	in, end := io.Pipe() // where nothing ever comes
	env := Env{Stdin: in, Stdout: io.Discard, Stderr: &errs, Getenv: func(string) string { return "" }}
	if code := Run(env, []string{"fix", "--boot", "--root", dir, "--config", "-"}); code != exitGood || !strings.Contains(errs.String(), "the kubelet waits") {
		t.Errorf("exit code %d: %s", code, &errs)
	}
	end.Close()
	for _, args := range []string{"--undo", "--allow-loss", "FILE"} {
		if code, _, _ := run(0, nil, "fix", "--boot", args); code != exitUsage {
			t.Errorf("--boot %s: exit code %d", args, code)
		}
	}
}

// Killed while it writes, ckpt leaves of each file the old one or the new one, and the next
// start of the kubelet completes the change.
func TestBootKilled(t *testing.T) {
	n := newFakeNode(t)
	n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
	n.MemoryKiB[1] -= 4
	afterBoot(n)
	good := t.TempDir()
	n.Write(good)
	run(0, nil, "fix", "--boot", "--root", good)
	read := func(dir, file string) string {
		blob, err := os.ReadFile(filepath.Join(dir, "var/lib/kubelet", file))
		if err != nil {
			t.Fatal(err)
		}
		return string(blob)
	}
	partly := 0
	for i := range effort.Times(10) {
		dir := t.TempDir()
		n.Write(dir)
		cmd, err := testchild.Command(childRole, "fix", "--boot", "--root", dir)
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		for backups := []string{}; len(backups) <= i%2 && len(ended) == 0; { // until it writes the first file, or the second
			backups, _ = filepath.Glob(filepath.Join(dir, "var/lib/kubelet/*"+rewrite.BackupMark+"*"))
		}
		_ = cmd.Process.Kill() // it may have ended
		<-ended
		changed := 0
		for _, file := range []string{fakenode.CPUFile, fakenode.MemoryFile} {
			switch read(dir, file) {
			case read(good, file):
				changed++
			case string(n.Files[file]):
			default:
				t.Errorf("%s is neither old nor new", file)
			}
		}
		if changed == 1 {
			partly++
		}
		if code, out, errs := run(0, nil, "fix", "--boot", "--root", dir); read(dir, fakenode.CPUFile) != read(good, fakenode.CPUFile) || read(dir, fakenode.MemoryFile) != read(good, fakenode.MemoryFile) {
			t.Errorf("not completed: exit code %d: %s%s", code, out, errs)
		}
	}
	t.Logf("%d with one of two files written", partly)
}
