package main

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// A real systemd runs the unit that is shipped before each start of a kubelet: after a boot
// it repairs a file, at any other start it leaves all as it is, and the kubelet always starts.
func TestSystemd(t *testing.T) {
	effort.Mounts(t)
	if _, err := os.Stat("/lib/systemd/systemd"); err != nil || os.Getuid() != 0 || testing.Short() {
		t.Skip("needs root and systemd, and boots a node")
	}
	if out, err := exec.Command("unshare", "--mount", "--cgroup", "--pid", "--fork", "true").CombinedOutput(); err != nil {
		t.Skipf("needs namespaces of its own: %v: %s", err, out)
	}
	t.Parallel() // it mostly waits
	bin := t.TempDir() + "/ckpt"
	// Unlike go build, go run keeps the linked program in its cache.
	if out, err := exec.Command("go", "run", "-exec=cp", ".", bin).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, "testdata/systemd/node.sh", t.TempDir(), bin)
	node.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Setpgid: true}
	node.Cancel = func() error { return syscall.Kill(-node.Process.Pid, syscall.SIGKILL) }
	said, err := node.CombinedOutput()
	switch {
	case ctx.Err() != nil:
		t.Fatalf("hangs: %s", said)
	case err != nil:
		t.Fatalf("the node did not boot: %v: %s", err, said)
	}
	want, err := os.ReadFile("testdata/systemd/said.txt")
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`backup-\d+T\d+Z(-\d+)?`).ReplaceAllString(string(said), "backup-TIME")
	if *update {
		err = os.WriteFile("testdata/systemd/said.txt", []byte(got), 0o644)
	} else if diff := cmp.Diff(string(want), got); diff != "" {
		t.Error(diff)
	}
	if err != nil {
		t.Fatal(err)
	}
}
