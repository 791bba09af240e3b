package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func TestMain(m *testing.M) {
	release.KnowUpTo(37) // so that a new release changes no expected answer
	effort.RelaxGC()
	m.Run()
}
