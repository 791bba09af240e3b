package checkpoint_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/testchild"
)

const dir = "/var/lib/driver"

func openOn[T any](disk afero.Fs, o checkpoint.Options[T]) (*checkpoint.State[T], error) {
	store, err := filestore.Open(disk, dir)
	if err != nil {
		return nil, err
	}
	o.Observe = func(checkpoint.Event) {}
	return checkpoint.OpenIn(store, "claims", &o)
}

func openV2(disk afero.Fs) (*checkpoint.State[claimsV2], error) {
	return openOn(disk, checkpoint.Options[claimsV2]{Version: v2, StartEmpty: true})
}

// onV2 does something with the state of release 2.
func onV2(do func(*checkpoint.State[claimsV2]) error) func(afero.Fs) error {
	return func(disk afero.Fs) error {
		s, err := openV2(disk)
		if err == nil {
			err = do(s)
		}
		return err
	}
}

func put(uid string, c claimV2) func(afero.Fs) error {
	return onV2(func(s *checkpoint.State[claimsV2]) error { return s.Update(context.Background(), prepare(uid, c)) })
}

// scenarios are calls that change the file, with what was there and what is to be.
var scenarios = []struct {
	name          string
	prepare, work func(afero.Fs) error
	before, after map[string]claimV2
	kept          []byte // a damaged or old file, in place or beside it
}{
	{"first update", nothing, addNew, empty, one, nil},
	{"update", putOld, addNew, was, is, nil},
	{"unchanged", putOld, putOld, was, was, nil},
	{"upgrade", func(disk afero.Fs) error {
		s, err := openOn(disk, checkpoint.Options[claimsV1]{})
		if err == nil {
			err = s.Update(context.Background(), func(v *claimsV1) error { v.Claims["old"] = "gpu-0"; return nil })
		}
		return err
	}, addNew, was, is, nil},
	{"delete", putOld, onV2(func(s *checkpoint.State[claimsV2]) error { return s.Delete(context.Background()) }), was, empty, nil},
	{"recovery", func(disk afero.Fs) error {
		return errors.Join(putOld(disk), afero.WriteFile(disk, dir+"/claims", bad, 0o600))
	}, addNew, empty, one, bad},
	{"over State 1", func(disk afero.Fs) error {
		return errors.Join(putOld(disk), afero.WriteFile(disk, dir+"/claims", state1, 0o600))
	}, addNew, inState1, afterState1, state1},
}

var (
	nothing = func(afero.Fs) error { return nil }
	putOld  = put("old", claimV2{"gpu-0", false})
	addNew  = put("new", claimV2{"gpu-1", true})
	empty   = map[string]claimV2{}
	was     = map[string]claimV2{"old": {"gpu-0", false}}
	is      = map[string]claimV2{"old": {"gpu-0", false}, "new": {"gpu-1", true}}
	one     = map[string]claimV2{"new": {"gpu-1", true}}
	bad     = []byte(`{"checksum":1,"v1":{"Claims":{}}}`)
)

// holds checks that a state is one of those that are allowed, that the damaged file is
// still somewhere, and that the next update works.
func holds(disk afero.Fs, kept []byte, allowed ...map[string]claimV2) error {
	if kept != nil {
		names, err := afero.Glob(disk, dir+"/claims*")
		if !slices.ContainsFunc(names, func(name string) bool {
			b, _ := afero.ReadFile(disk, name)
			return bytes.Equal(b, kept)
		}) {
			return fmt.Errorf("the damaged file is gone: %q, %w", names, err)
		}
	}
	return onV2(func(s *checkpoint.State[claimsV2]) error {
		got, err := s.Load()
		if err != nil || !slices.ContainsFunc(allowed, func(want map[string]claimV2) bool { return reflect.DeepEqual(got.Claims, want) }) {
			return fmt.Errorf("the state is %v, %w", got, err)
		}
		return s.Update(context.Background(), prepare("next", claimV2{}))
	})(disk)
}

// The store's own tests prove that a file is old or new. Here it is that a State does
// nothing in between that would not survive, and that its errors are true.
func TestCrashes(t *testing.T) {
	for _, c := range scenarios {
		n, err := checkpointtest.Crashes(c.prepare, c.work, func(disk afero.Fs, done bool) error {
			if done {
				return holds(disk, c.kept, c.after)
			}
			return holds(disk, c.kept, c.before, c.after)
		})
		t.Logf("%-14s %4d disks", c.name, n)
		if err != nil {
			t.Errorf("%s: want the old or the new state after every crash, got %v", c.name, err)
		}
	}
}

func TestFaults(t *testing.T) {
	for _, c := range scenarios {
		n, err := checkpointtest.Faults(c.prepare, c.work, func(disk afero.Fs, err error) error {
			switch {
			case err == nil:
				return holds(disk, c.kept, c.after)
			case errors.Is(err, filestore.ErrUncertain):
				return holds(disk, c.kept, c.before, c.after)
			}
			return holds(disk, c.kept, c.before)
		})
		t.Logf("%-14s %4d faults", c.name, n)
		if err != nil {
			t.Errorf("%s: want the state that the error implies after every fault, got %v", c.name, err)
		}
	}
}

const childRole = "CKPT_TEST_COUNTER"

func TestMain(m *testing.M) {
	if v, ok := testchild.Values(childRole); ok {
		count(v[0], v[1])
		return
	}
	if v, ok := testchild.Values(upgradeRole); ok {
		upgradeAll(v[0], func() { fmt.Println() })
		return
	}
	os.Exit(m.Run())
}

// count is a process that counts in a state until it is killed.
func count(path, name string) {
	s, err := checkpoint.Open[map[string]int](path, nil)
	for n := 0; err == nil; {
		err = s.Update(context.Background(), func(v *map[string]int) error {
			(*v)[name]++
			(*v)["all"]++
			n = (*v)[name]
			return nil
		})
		if err == nil {
			_, err = fmt.Println(n)
		}
	}
	fmt.Println("error:", err)
}

// Two processes update one file and are killed all the time. Neither loses what it was
// told is written, or overwrites the other.
func TestKill(t *testing.T) {
	path := filepath.Join(t.TempDir(), "count")
	kills := effort.Times(15)
	var acked [2]int
	var wg sync.WaitGroup
	for i := range acked {
		wg.Go(func() {
			for kill := range kills {
				cmd, err := testchild.Command(childRole, path, fmt.Sprint("p", i))
				if err != nil {
					t.Error(err)
					return
				}
				out, err := cmd.StdoutPipe()
				if err == nil {
					err = cmd.Start()
				}
				if err != nil {
					t.Error(err)
					return
				}
				first := true
				for lines := bufio.NewScanner(out); lines.Scan(); {
					n := 0
					if _, err := fmt.Sscan(lines.Text(), &n); err != nil || n <= acked[i] || n > acked[i]+1+kill {
						t.Errorf("p%d: %q after %d", i, lines.Text(), acked[i])
					}
					if acked[i] = n; first {
						first = false
						time.AfterFunc(time.Duration(rand.IntN(30))*time.Millisecond, func() { _ = cmd.Process.Kill() })
					}
				}
				_ = cmd.Wait()
			}
		})
	}
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	s := open[map[string]int](t, path, nil)
	for reads := 0; ; reads++ {
		v, err := s.Load()
		if err != nil || v["all"] != v["p0"]+v["p1"] {
			t.Fatalf("read %v, %v", v, err)
		}
		select {
		case <-done:
		default:
			continue
		}
		v, err = s.Load()
		must(t, err)
		t.Logf("%d kills, acknowledged %v, written %v, %d reads", 2*kills, acked, v, reads)
		for i := range acked {
			if n := v[fmt.Sprint("p", i)]; n < acked[i] || n > acked[i]+1 {
				t.Errorf("p%d: acknowledged %d, written %d", i, acked[i], n)
			}
		}
		return
	}
}
