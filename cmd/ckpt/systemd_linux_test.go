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
	before := kernelState(t)
	said, err := node.CombinedOutput()
	if diff := cmp.Diff(before, kernelState(t)); diff != "" {
		t.Errorf("the node has changed this machine:\n%s", diff)
	}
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

// kernelState returns the mounts in /sys and /proc with their options, and a setting that systemd changes at boot if it can.
func kernelState(t *testing.T) []string {
	t.Helper()
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		t.Fatal(err)
	}
	pidMax, err := os.ReadFile("/proc/sys/kernel/pid_max")
	if err != nil {
		t.Fatal(err)
	}
	return append(regexp.MustCompile(`(?m)^\S+ /(sys|proc)[ /].*`).FindAllString(string(mounts), -1), string(pidMax))
}
