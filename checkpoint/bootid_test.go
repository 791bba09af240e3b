package checkpoint_test

import (
	"errors"
	"runtime"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
)

func TestBootID(t *testing.T) {
	id, err := checkpoint.BootID()
	if runtime.GOOS != "linux" && errors.Is(err, errors.ErrUnsupported) {
		return
	}
	if err != nil || len(id) != 36 {
		t.Errorf("BootID() = %q, %v; want a UUID", id, err)
	}
}
