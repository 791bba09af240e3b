package command

import (
	"os"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/testchild"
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
	os.Exit(m.Run())
}
