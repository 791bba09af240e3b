package checkpoint_test

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
)

// pausingFs calls afterStat once, between the next Stat and the return of its result.
type pausingFs struct {
	afero.Fs
	afterStat func()
}

func (p *pausingFs) Stat(name string) (fs.FileInfo, error) {
	info, err := p.Fs.Stat(name)
	if call := p.afterStat; call != nil {
		p.afterStat = nil
		call()
	}
	return info, err
}

// A Load finds no file. Before it returns, another program creates the file, and a refused Update
// sees it. The Load must not conclude that the file was removed.
func TestLoadWhileARefusedUpdateFindsTheFile(t *testing.T) {
	disk := &pausingFs{Fs: afero.NewMemMapFs()}
	s, err := openOn(disk, checkpoint.Options[claimsV2]{Version: v2})
	must(t, err)
	disk.afterStat = func() {
		must(t, putOld(disk))
		refusal := errors.New("no free device")
		if err := s.Update(t.Context(), func(*claimsV2) error { return refusal }); !errors.Is(err, refusal) {
			t.Errorf("Update returned %v, want its function's error", err)
		}
	}
	if got, err := s.Load(); err != nil || len(got.Claims) != 1 {
		t.Errorf("Load returned %v and the error %v, want the other program's claim", got, err)
	}
}
