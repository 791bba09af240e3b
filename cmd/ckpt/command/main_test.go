package command

import (
	"log"
	"os"
	"sync"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
	"github.com/kubeckpt/ckpt/internal/testkit/testchild"
)

// childRole makes the test binary a ckpt that may be killed.
const childRole = "CKPT_TEST_COMMAND"

func TestMain(m *testing.M) {
	release.KnowUpTo(37) // of which the goldens tell: a new release changes none
	if args, ok := testchild.Values(childRole); ok {
		env := System()
		env.Journal = nil // not this machine's
		os.Exit(Run(env, args))
	}
	effort.RelaxGC()
	effort.UseTmpfs()
	effort.UseShortTempDir()
	dir, err := os.MkdirTemp("", "situations")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	sharedTrees.dir, sharedTrees.once = dir, make([]sync.Once, len(fakenode.Situations))
	runCkpt("version") // the first command sets up the handling of signals, which must not happen within synctest
	m.Run()
}

// knowRelease138 makes kubelet 1.38 a known release until the test ends. The test must not run in parallel with others.
func knowRelease138(t *testing.T) {
	release.KnowUpTo(38)
	t.Cleanup(func() { release.KnowUpTo(37) })
}
