package checkpoint

import (
	"path/filepath"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
)

func TestDeprecatedNames(t *testing.T) {
	if got := SumOfJSON(&[]int{1}); checksum.New(got) != checksum.New([]byte("[1]")) {
		t.Errorf("SumOfJSON covers %v", got)
	}
	keys := map[EventKind]string{}
	s, err := Open(filepath.Join(t.TempDir(), "claims"), &Options[[]int]{Observe: func(e Event) { keys[e.Kind] = e.Key }})
	if err == nil {
		_, err = s.Load()
	}
	if err != nil || keys[Missing] != "claims" {
		t.Errorf("events %v, %v", keys, err)
	}
}
