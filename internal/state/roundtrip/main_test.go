package roundtrip

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func TestMain(m *testing.M) {
	effort.RelaxGC()
	m.Run()
}
