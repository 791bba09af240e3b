package command

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// nodeWithoutKubelet writes a node with good files and running pods to "host", in a new working directory. It has been
// up for ten minutes.
func nodeWithoutKubelet(t *testing.T) {
	n := newFakeNode(t)
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.StartContainers()
	if n.Others == nil {
		n.Others = map[string]string{}
	}
	n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n"
	n.Others["proc/1/comm"], n.Others["proc/uptime"] = "systemd\n", "600 1"
	t.Chdir(t.TempDir())
	n.Write("host")
	if err := os.Chtimes(dir, fakenode.LongAgo, fakenode.LongAgo); err != nil {
		t.Fatal(err)
	}
}

const (
	failedAMinuteAgo = "failed failed\nStateChangeTimestampMonotonic=540000000"
	notTheReason     = "state files are not the reason"
)

func TestOutageByUnitState(t *testing.T) {
	nodeWithoutKubelet(t)
	for state, want := range effort.FewOf(2, map[string]int{
		failedAMinuteAgo:                 exitUndecided,
		"activating auto-restart":        exitUndecided,
		"inactive dead":                  exitGood,
		"failed failed\nJob=7":           exitGood,
		"activating start-pre":           exitGood,
		"activating auto-restart-queued": exitGood,
		"active running":                 exitGood,
	}) {
		fakeUnit(t, state)
		code, out, errs := run(0, nil, "verify", "--root", "host")
		told := strings.Contains(out, notTheReason) && strings.Contains(out, "journalctl")
		if code != want || told != (want != exitGood) {
			t.Errorf("%q: code %d, want %d, and the outage told only with 3: %s%s", state, code, want, out, errs)
		}
	}
}

func TestOutageConcernsOnlyThePresentKubelet(t *testing.T) {
	nodeWithoutKubelet(t)
	fakeUnit(t, failedAMinuteAgo)
	for _, args := range effort.Few(2, []string{"--set maxPods=200", "--only cpu", "--config /var/lib/kubelet/config.yaml", "/var/lib/kubelet/" + fakenode.CPUFile}) {
		if code, out, errs := run(0, nil, append([]string{"verify", "--root", "host"}, strings.Fields(args)...)...); code != exitGood {
			t.Errorf("%s: code %d, want 0: %s%s", args, code, out, errs)
		}
	}
	if err := os.Chtimes(dir+"config.yaml", time.Time{}, time.Now()); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := run(0, nil, "verify", "--root", "host"); code != exitGood {
		t.Errorf("after an edit: code %d, want 0: %s%s", code, out, errs)
	}
}

func TestOutageIsCollected(t *testing.T) {
	nodeWithoutKubelet(t)
	fakeUnit(t, failedAMinuteAgo)
	run(0, nil, "collect", "--root", "host", "node.tar.gz")
	fakeUnit(t, "active running")
	if code, out, errs := run(0, nil, "verify", "node.tar.gz"); code != exitUndecided || !strings.Contains(out, "on the node: sudo journalctl") {
		t.Errorf("code %d, want the answer that the node had: %s%s", code, out, errs)
	}
}

// This machine's systemd says nothing about another root.
func TestOutageOfAnotherRoot(t *testing.T) {
	nodeWithoutKubelet(t)
	fakeUnit(t, failedAMinuteAgo)
	if err := os.Rename("host", "other"); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := run(0, nil, "verify", "--root", "other"); code != exitGood || !strings.Contains(out, notTheReason) {
		t.Errorf("mounted: code %d, want 0 and a note: %s%s", code, out, errs)
	}
	if err := os.RemoveAll("other/proc/self"); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := run(0, nil, "verify", "--root", "other"); code != exitGood || strings.Contains(out, notTheReason) {
		t.Errorf("copied: code %d, want 0 and no such note: %s%s", code, out, errs)
	}
}

func TestFixStartsKubeletThatFailedWithGoodFiles(t *testing.T) {
	effort.Long(t)
	nodeWithoutKubelet(t)
	fakeUnit(t, "failed failed")
	code, said, _ := fixNode(t, "--machine=")
	if code != exitGood || !strings.Contains(said, notTheReason) || !strings.Contains(said, "is active") {
		t.Errorf("code %d, want the outage told and the unit started: %s", code, said)
	}
}

func TestOutageMayComeFromAnUnlistedPod(t *testing.T) {
	nodeWithoutKubelet(t)
	const unit = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --cgroups-per-qos=false --enforce-node-allocatable=none\n"
	if err := os.WriteFile("host/"+kubeletUnit, []byte(unit), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(dir + fakenode.ActuatedFile); err != nil {
		t.Fatal(err)
	}
	fakeUnit(t, "activating auto-restart")
	wantVerify(t, "host", exitUndecided, "sudo cp ")
}
