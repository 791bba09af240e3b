package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// One manager starts, and the other would not: the answer must not speak of the whole kubelet.
func TestOnlyOneManagerIsSaid(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 }}.Tree(t, runCkpt)
	const want = "kubelet 1.37 will start the CPU manager. Nothing else was checked.\n"
	if code, out, errs := runCkpt("verify", "--root", dir, "--only", "cpu"); code != exitGood || !strings.HasPrefix(out, want) {
		t.Errorf("exit code %d: %s%s, want 0: %s", code, out, errs, want)
	}
}

// The file is intact, and only its node shows the fault.
func TestFileInCustomRootDir(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.MemoryKiB[1] -= 4
		n.LaunchWithFlags("--root-dir=/data/kubelet", "")
		n.Others["data/kubelet/"+fakenode.MemoryFile] = string(n.Files[fakenode.MemoryFile])
		n.Others["data/other/"+fakenode.MemoryFile] = string(n.Files[fakenode.MemoryFile])
		n.Files = nil
	}}.Tree(t, runCkpt)
	for sub, want := range map[string]int{"/data/kubelet/": exitBad, "/data/other/": exitGood} {
		file := sub + fakenode.MemoryFile
		for _, args := range [][]string{{"verify", "--root", dir, file}, {"verify", dir + file}, {"explain", "--root", dir, file}} {
			if code, out, errs := runCkpt(args...); code != want {
				t.Errorf("%q: exit code %d, want %d: %.300s%s", args, code, want, out, errs)
			}
		}
	}
}

func TestNarrowExplainExitsAsVerify(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) { n.NoSys = true }}.Tree(t, runCkpt)
	for _, question := range [][]string{{"verify"}, {"explain", "--cpu", "5"}, {"explain", "--numa", "0"}, {"explain", "--pod", "upf-0"}} {
		if code, out, errs := runCkpt(append(question, "--root", dir)...); code != exitUndecided || !strings.Contains(out, "is unknown") {
			t.Errorf("%q: exit code %d: %s%s, want 3 and what is unknown", question, code, out, errs)
		}
	}
}

func TestContradictoryGates(t *testing.T) {
	for _, target := range []string{sharedTree(t, fakenode.Situations[0]), goodFile} {
		code, _, errs := runCkpt("verify", target, "--gates", "PodLevelResourceManagers=true,PodLevelResourceManagers=false")
		if code != exitUsage || !strings.Contains(errs, "is both true and false") {
			t.Errorf("%s: exit code %d: %s, want a usage error", target, code, errs)
		}
	}
}
