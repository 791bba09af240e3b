package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// A directory is repaired exactly as with --root, and the repair can be undone in the same way.
func TestFixOfNodeDirectory(t *testing.T) {
	for _, dir := range effort.Few(1, []string{"bad", "bad/var/lib/kubelet", "parent"}) {
		t.Run(dir, func(t *testing.T) {
			shell(t, "mkdir parent; cp -a bad parent/")
			_, want, _ := runCkpt("fix", "--dry-run", "--root", "bad")
			if _, got, errs := runCkpt("fix", "--dry-run", dir); got != want || !strings.HasSuffix(got, "this is a dry run. To make these changes, run the command again without --dry-run.\n") {
				t.Errorf("the plan is\n%s%s\nbut with --root it is\n%s", got, errs, want)
			}
			_, plan, _ := runCkpt("fix", dir)
			_, suggested, _ := strings.Cut(plan, "To make these changes, run: ckpt ")
			if code, out, errs := runCkpt(strings.Fields(suggested)...); code != 0 || !strings.Contains(out, "\nDone: wrote cpu_manager_state.\n  backup  ") {
				t.Fatalf("ckpt %s: exit code %d:\n%s%s", suggested, code, out, errs)
			}
			if code, out, _ := runCkpt("fix", "--yes", dir); code != 0 || !strings.HasSuffix(out, "\nNothing was changed.\n") {
				t.Errorf("the second fix has exit code %d:\n%s", code, out)
			}
			if code, out, errs := runCkpt("fix", "--undo", "--yes", dir); code != 0 || !strings.Contains(out, "Done: restored cpu_manager_state.") {
				t.Errorf("the undo has exit code %d:\n%s%s", code, out, errs)
			}
			if code, out, _ := runCkpt("verify", dir); code != 1 {
				t.Errorf("after the undo, verify has exit code %d:\n%s", code, out)
			}
		})
	}
}

func TestFixOfOtherDirectories(t *testing.T) {
	for _, c := range effort.Few(2, []struct {
		name, script, args string
		code               int
		want               string
	}{
		{"state files", "mkdir x; cp bad/var/lib/kubelet/*_state x", "x", 0, "Done: wrote x/cpu_manager_state."},
		{"a kubelet's directory", "cp -a bad/var/lib/kubelet x", "x", 3, "Done: wrote x/cpu_manager_state."},
		{"undo of state files", "cp -a bad/var/lib/kubelet x", "--undo x", 0, "There is nothing to undo"},
		{"several nodes", "true", "all", 2, "has several; name one of them, such as all/a"},
		{"two directories", "true", "all/a bad", 3, "as the only PATH"},
		{"an archive", "tar cf x.tar bad", "x.tar", 2, "is an archive"},
		{"an archive in a directory", "mkdir x; tar cf x/x.tar bad", "x", 2, "is in an archive"},
		{"empty", "mkdir x", "x", 3, `"x"`},
	}) {
		t.Run(c.name, func(t *testing.T) {
			shell(t, c.script)
			code, out, errs := runCkpt(strings.Fields("fix --yes " + c.args)...)
			if code != c.code || !strings.Contains(out+errs, c.want) {
				t.Errorf("want exit code %d and %q, got %d:\n%s%s", c.code, c.want, code, out, errs)
			}
		})
	}
}
