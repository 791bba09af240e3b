package command

import (
	"maps"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// This file tests that an answer claims no more than the evidence shows.

func TestFileThatThePlanHasEmptiedIsNoEvidence(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.HasPrefix(name, "run/") })
	n.Config["memoryManagerPolicy"], n.Files[fakenode.MemoryFile] = "None", n.Recorded("memory/1.37/created-at-start-None")
	for _, file := range []string{fakenode.CPUFile, fakenode.AllocatedFile, fakenode.ActuatedFile} {
		n.Files[file] = []byte{}
	}
	fix := "fix --yes " + strings.Join(n.write(true), " ")
	says(t, fix, exitBad, "prod/db may get other CPUs")
	saysNot(t, fix+" --allow-loss", "no pod has exclusive CPUs")
}

func TestSyntaxErrorIsNotBlamedOnStaticPodPath(t *testing.T) {
	n, root := pinnedControlPlane(t), t.TempDir()
	n.Write(root)
	setContent(t, root+"/var/lib/kubelet/config.yaml", "staticPodPath: /"+manifestDir+"\n maxPods: 50\n")
	says(t, "verify --root "+root, exitBad, "config.yaml is not valid YAML")
	saysNot(t, "verify --root "+root, "staticPodPath")
}

func TestFixOfAFileSaysWhatItLeavesOpen(t *testing.T) {
	serviceNode(t, "failed failed", func(n *fakenode.Node) { n.Files[fakenode.MemoryFile] = []byte{} })
	says(t, "fix --yes --root host "+namedCPUFile, exitGood, "nothing to fix.", "the kubelet will not start, because memory_manager_state is empty")
	setContent(t, fakenode.CPUFile, contentOf(t, dir+fakenode.CPUFile))
	says(t, "fix --yes "+fakenode.CPUFile, exitGood, "nothing to fix (not checked against a node).")
}

func TestFixNamesANextStepIfItCannotJudge(t *testing.T) {
	serviceNode(t, "inactive dead", func(n *fakenode.Node) { n.Config = nil })
	says(t, "fix --yes --root host", exitUndecided, "cannot be judged", "\nnext: sudo ckpt verify --root host --config FILE")
}

func TestPolicyNoneStopsNoPod(t *testing.T) {
	serviceNode(t, "failed failed", func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "none" })
	says(t, "fix --dry-run --allow-loss --root host", exitBad, "prod/upf-0 will no longer have exclusive CPUs")
	saysNot(t, "fix --yes --root host", "be stopped")
}

func TestPinnedContainersDoNotProveAStaticPolicy(t *testing.T) {
	serviceNode(t, "failed failed", func(n *fakenode.Node) { n.Config["cpuManagerPolicy"], n.Files[fakenode.CPUFile] = "none", []byte{} })
	says(t, "verify --root host", exitBad, "cpuManagerPolicy: static", "if an NRI plugin or the DRA driver dra.cpu pins these pods, leave the policy off")
}

func TestArchiveBesideAStateFileIsNotUnpacked(t *testing.T) {
	serviceNode(t, "inactive dead", func(*fakenode.Node) {})
	says(t, "collect --root host node.tar.gz", exitGood)
	setContent(t, fakenode.CPUFile, contentOf(t, dir+fakenode.CPUFile))
	says(t, "verify node.tar.gz "+fakenode.CPUFile, exitUndecided, "check the archive on its own: ckpt verify node.tar.gz")
}

// The pods of this real node request exactly its 23 allocatable CPUs, and its kubelet admitted them all again. One is a Job, of
// whose two containers one has ended.
func TestEndedContainerOfAJobIsNoOverhead(t *testing.T) {
	says(t, "verify testdata/half-done-job.tar.gz", exitBad, "reservedMemory has changed", "ckpt fix")
	saysNot(t, "verify testdata/half-done-job.tar.gz", "25 CPUs")
}
