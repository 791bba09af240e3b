package filestore_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/powercut"
)

// powerCuts writes to a real file system, takes its power away at a random moment,
// mounts it again and looks, the given number of times. It returns how often something
// was wrong.
func powerCuts(t *testing.T, fsType, options, order string, cuts int) (bad int) {
	t.Helper()
	disk, err := powercut.New(t.TempDir(), fsType, options)
	if err != nil {
		t.Skip(err)
	}
	defer func() {
		if err := disk.Close(); err != nil {
			t.Error(err)
		}
	}()
	p := progress{now: contents{}}
	dir := filepath.Join(disk.Dir(), "var", "store")
	for range cuts {
		cut := make(chan error, 1)
		time.AfterFunc(time.Duration(rand.IntN(20_000))*time.Microsecond, func() { cut <- disk.Cut() })
		s, err := openOS(dir, order)
		for err == nil {
			if err = endless(p.next).do(s); err == nil {
				p.advance()
			}
		}
		must(t, <-cut)
		must(t, disk.Restart())
		if err := p.check(dir); err != nil {
			t.Log(err)
			bad++
		}
		names, err := filepath.Glob(filepath.Join(dir, ".[^.]*"))
		must(t, err)
		if len(names) > 6 && order == "" {
			t.Errorf("left behind: %q", names)
		}
		for _, name := range names {
			if order != "" { // of a control, which never removes them
				must(t, os.Remove(name))
			}
		}
	}
	return bad
}

func TestPowerCuts(t *testing.T) {
	if !powercut.Alone(t) {
		return
	}
	for _, c := range []struct{ fsType, options string }{
		{"ext4", ""}, {"ext4", "data=journal"}, {"ext4", "data=writeback,nodelalloc"}, {"xfs", ""},
	} {
		t.Run(c.fsType+" "+c.options, func(t *testing.T) {
			n := effort.Times(10)
			if bad := powerCuts(t, c.fsType, c.options, "", n); bad > 0 {
				t.Errorf("%d of %d power cuts have lost something", bad, n)
			}
		})
	}
}

// The control: the same cuts show what the kubelet's order of steps loses.
func TestPowerCutsShowLosses(t *testing.T) {
	if !powercut.Alone(t) {
		return
	}
	for _, fsType := range []string{"ext4", "xfs"} {
		t.Run(fsType, func(t *testing.T) {
			for cuts := 10; powerCuts(t, fsType, "", "kubelet", 10) == 0; cuts += 10 {
				if cuts >= 1000 {
					t.Fatal("nothing was lost")
				}
			}
		})
	}
}
