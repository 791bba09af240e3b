package repair

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func TestMain(m *testing.M) {
	effort.UseTmpfs()
	effort.UseShortTempDir()
	m.Run()
}
