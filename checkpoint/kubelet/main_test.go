package kubelet

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/effort"
)

func TestMain(m *testing.M) {
	effort.RelaxGC()
	m.Run()
}
