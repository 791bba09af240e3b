package repair

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const ownCPUFile = node.StateDir + "/" + fakenode.CPUFile

// ownMachine returns the root of a tree that stands for this machine. Its systemctl runs the script.
func ownMachine(t *testing.T, script string) (root string) {
	root = realTempDir(t)
	putFile(t, root+ownCPUFile, "bad")
	putFile(t, root+"/proc/1/comm", "systemd\n")
	if err := os.WriteFile(root+"/systemctl", []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", root)
	own := OwnRoot
	t.Cleanup(func() { OwnRoot = own })
	OwnRoot = root
	return root
}

const stoppedUnit, noUnit = "echo LoadState=loaded; echo ActiveState=inactive", "echo LoadState=not-found; echo ActiveState=inactive"

// addKubeletProcess makes the tree's /proc show a kubelet with the default directory.
func addKubeletProcess(t *testing.T, root string) {
	putFile(t, root+"/proc/7/cmdline", "/usr/bin/kubelet\x00")
	if err := errors.Join(os.Symlink("/usr/bin/kubelet", root+"/proc/7/exe"), os.Symlink(root, root+"/proc/7/root")); err != nil {
		t.Fatal(err)
	}
}

func cpuFileChange(root string) []rewrite.File {
	return []rewrite.File{{Path: root + ownCPUFile, Old: []byte("bad"), New: []byte("good")}}
}

func TestFindService(t *testing.T) {
	for _, c := range []struct {
		name, systemctl      string
		wantService, wantErr bool
	}{
		{"a unit", stoppedUnit, true, false},
		{"no unit", noUnit, false, false},
		{"systemd does not answer", "exit 1", false, true},
	} {
		root := ownMachine(t, c.systemctl)
		j := &Job{Root: root, Plan: Plan{Files: cpuFileChange(root)}}
		if err := j.FindService(t.Context()); (j.Service != nil) != c.wantService || (err != nil) != c.wantErr {
			t.Errorf("%s: service %v, error %v", c.name, j.Service, err)
		}
	}
}

func TestOwnKubeletWithAnotherRootDir(t *testing.T) {
	root := ownMachine(t, noUnit)
	putFile(t, root+"/usr/lib/systemd/system/kubelet.service", "[Service]\nExecStart=/usr/bin/kubelet --root-dir=/data/kubelet\n")
	putFile(t, root+"/data/kubelet/"+fakenode.CPUFile, "bad")
	j := &Job{Plan: Plan{Dir: root + "/data/kubelet", onNode: true}}
	if err := j.FindService(t.Context()); err != nil || !j.OwnNode {
		t.Errorf("own node: %t, %v; want the directory of the unit to count", j.OwnNode, err)
	}
}

func TestFailedPlanMentionsOnlyTheKubeletOfItsFiles(t *testing.T) {
	root := ownMachine(t, stoppedUnit)
	putFile(t, root+"/copy/state", "bad")
	for file, want := range map[string]bool{ownCPUFile: true, "/copy/state": false} {
		err := (&Job{Root: root}).ConcludeWithoutPlan(t.Context(), Request{Where: host.Options{Root: root}}, []string{file}, errInjected)
		if !errors.Is(err, errInjected) || strings.Contains(err.Error(), "the kubelet is stopped") != want {
			t.Errorf("%s: got %v; want a word on the kubelet: %t", file, err, want)
		}
	}
}

func TestKubeletWithoutAServiceHasToBeStoppedByHand(t *testing.T) {
	root := ownMachine(t, noUnit)
	addKubeletProcess(t, root)
	const how = "stop the service kubelet with rc-service"
	j := &Job{Root: root, Plan: Plan{Dir: root + node.StateDir, Files: cpuFileChange(root)}, Progress: func(string) {}, manualStop: how}
	if err := fix(t.Context(), j); !strings.Contains(fmt.Sprint(err), how) || j.Applied.Written {
		t.Errorf("got %+v, %v; want no write, and how to stop the kubelet", j.Applied, err)
	}
}

func TestWriteWithoutFiles(t *testing.T) {
	if err := Write(t.Context(), ownMachine(t, noUnit), nil); err != nil {
		t.Error(err)
	}
}

// The kubelet empties its directory for device plugins, so the log has to be elsewhere.
func TestWriteLogsInTheKubeletsDirectory(t *testing.T) {
	root := ownMachine(t, noUnit)
	putFile(t, root+node.DeviceFile, "bad")
	err := Write(t.Context(), root, []rewrite.File{{Path: node.DeviceFile, Old: []byte("bad"), New: []byte("good")}})
	if _, logErr := os.Stat(filepath.Join(root, node.StateDir, rewrite.Log)); err != nil || logErr != nil {
		t.Error(err, logErr)
	}
}

func TestWriteThroughALinkSeesTheKubelet(t *testing.T) {
	root := ownMachine(t, noUnit)
	addKubeletProcess(t, root)
	const link = node.StateDir + "/" + fakenode.MemoryFile
	putFile(t, root+"/data/memory", "bad")
	if err := os.Symlink("../../../data/memory", root+link); err != nil {
		t.Fatal(err)
	}
	err := Write(t.Context(), root, []rewrite.File{{Path: link, Old: []byte("bad"), New: []byte("good")}})
	if now, _ := os.ReadFile(root + link); !strings.Contains(fmt.Sprint(err), "a kubelet is running") || string(now) != "bad" {
		t.Errorf("got %v and the content %q, want no write beside a running kubelet", err, now)
	}
}

// Before version 232, systemd has no invocation IDs.
func TestStartWithoutAnInvocationIDDoesNotWaitForCkpt(t *testing.T) {
	service := fakeSystemd(t, "ActiveState=activating SubState=start-pre")
	t.Setenv("INVOCATION_ID", "")
	if got, err := service.State(t.Context()); err != nil || got.Phase != Queued {
		t.Errorf("got %+v, %v; want a queued start", got, err)
	}
}

func TestHangingCommandIsNotRepeated(t *testing.T) {
	ownMachine(t, "exec /bin/sleep 10")
	calls := 0
	err := retry(func() error {
		calls++
		_, err := runCommand(t.Context(), 50*time.Millisecond, "systemctl")
		return err
	})
	if !errors.Is(err, context.DeadlineExceeded) || calls != 1 {
		t.Errorf("got %v after %d calls, want one call that times out", err, calls)
	}
}

func TestLastErrorLeavesOutLaterMessages(t *testing.T) {
	const fatal = `E0102 x] "command failed" err="swap"`
	if got := lastError(fatal + "\nI0102 x] \"status\" detail=<\n\tone\n >"); got != fatal {
		t.Errorf("got %q, want %q", got, fatal)
	}
}

func TestLastErrorQuotesNoManifest(t *testing.T) {
	const (
		lease    = `E0102 x] "no lease"` + "\n"
		manifest = `E0102 x] "Could not process manifest file" err="Object 'Kind' is missing in '{\"args\":[\"walnut\"]}'" path="/m/a.yaml"`
	)
	for log, want := range map[string]string{lease + manifest: strings.TrimSpace(lease), manifest: ""} {
		if got := lastError(log); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A dry run only prepares the job, and has to show this obstacle too.
func TestPrepareFindsAnImmutableFile(t *testing.T) {
	j := newFakeNode(t, Stopped, "bad").job()
	path := j.Plan.Files[0].Path
	if out, err := exec.Command("chattr", "+i", path).CombinedOutput(); err != nil {
		t.Skipf("chattr: %v: %s", err, out)
	}
	t.Cleanup(func() {
		if err := exec.Command("chattr", "-i", path).Run(); err != nil {
			t.Error(err)
		}
	})
	if err := j.Prepare(t.Context()); !strings.Contains(fmt.Sprint(err), "chattr -i") {
		t.Errorf("got %v, want the command that makes the file writable", err)
	}
}
