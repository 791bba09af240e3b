package rewrite

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func TestMain(m *testing.M) {
	effort.UseShortTempDir()
	m.Run()
}
