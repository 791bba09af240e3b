package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// One manager starts, and the other would not: the answer must not speak of the whole kubelet.
func TestOnlyOneManagerIsSaid(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 }}.Tree(t, runCkpt)
	const want = "kubelet 1.37 will start its CPU manager; nothing else was checked.\n"
	if code, out, errs := runCkpt("verify", "--root", dir, "--only", "cpu"); code != exitGood || !strings.HasPrefix(out, want) {
		t.Errorf("exit code %d: %s%s, want 0: %s", code, out, errs, want)
	}
}
