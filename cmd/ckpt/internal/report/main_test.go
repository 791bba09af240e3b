package report

import (
	"os"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

func TestMain(m *testing.M) {
	release.KnowUpTo(37) // of which the goldens tell: a new release changes none
	os.Exit(m.Run())
}
