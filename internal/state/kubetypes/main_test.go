package kubetypes

import (
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func TestMain(m *testing.M) {
	effort.RelaxGC()
	m.Run()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openOn opens the state in /driver/claims.
func openOn[T any](t *testing.T, disk afero.Fs) *checkpoint.State[T] {
	t.Helper()
	store, err := filestore.Open(disk, "/driver")
	must(t, err)
	s, err := checkpoint.OpenIn(store, "claims", &checkpoint.Options[T]{Observe: func(checkpoint.Event) {}})
	must(t, err)
	return s
}
