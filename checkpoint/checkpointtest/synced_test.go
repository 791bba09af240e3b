package checkpointtest_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// changeAtRandom changes /file a few times. It returns which of the file's first size bytes it has not touched.
func changeAtRandom(r *rand.Rand, disk afero.Fs, size int) (untouched []bool, err error) {
	f, err := disk.OpenFile("/file", os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	untouched = slices.Repeat([]bool{true}, size)
	for range 1 + r.IntN(5) {
		at, length := r.IntN(size+200), 1+r.IntN(200)
		switch r.IntN(6) {
		case 0:
			err = f.Sync()
		case 1:
			err = disk.Chmod("/file", 0o644)
		case 2:
			err = f.Truncate(int64(at))
			clear(untouched[min(at, size):])
		default:
			_, err = f.WriteAt(bytes.Repeat([]byte("N"), length), int64(at))
			clear(untouched[min(at, size):min(at+length, size)])
		}
		if err != nil {
			return nil, err
		}
	}
	return untouched, f.Close()
}

func TestAPowerCutKeepsSyncedBytesThatWereNotTouched(t *testing.T) {
	for seed := range uint64(effort.Times(500)) {
		r := rand.New(rand.NewPCG(seed, 0))
		synced := make([]byte, r.IntN(1000))
		for i := range synced {
			synced[i] = byte('a' + r.IntN(26))
		}
		prepare := func(disk afero.Fs) error { return afero.WriteFile(disk, "/file", synced, 0o600) }
		var untouched []bool
		work := func(disk afero.Fs) (err error) {
			untouched, err = changeAtRandom(r, disk, len(synced))
			return err
		}
		_, err := checkpointtest.Crashes(prepare, work, func(disk afero.Fs, _ bool) error {
			got, err := afero.ReadFile(disk, "/file")
			for i, want := range synced {
				if untouched[i] && (i >= len(got) || got[i] != want) {
					return fmt.Errorf("byte %d is lost", i)
				}
			}
			return err
		})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// The writes are far apart in a large file, so a sample of all its blocks would miss them.
func TestAPowerCutTearsAndReordersWritesInPlace(t *testing.T) {
	const first, second = 1000, 50_000
	prepare := func(disk afero.Fs) error {
		return afero.WriteFile(disk, "/file", bytes.Repeat([]byte("o"), 100_000), 0o600)
	}
	work := func(disk afero.Fs) error {
		f, err := disk.OpenFile("/file", os.O_RDWR, 0)
		if err != nil {
			return err
		}
		_, firstErr := f.WriteAt([]byte("NN"), first)
		_, secondErr := f.WriteAt([]byte("NN"), second)
		return errors.Join(firstErr, secondErr, f.Close())
	}
	seen := map[string]bool{}
	_, err := checkpointtest.Crashes(prepare, work, func(disk afero.Fs, _ bool) error {
		got, err := afero.ReadFile(disk, "/file")
		if len(got) != 100_000 {
			return errors.Join(err, fmt.Errorf("the file has %d bytes", len(got)))
		}
		seen[string(got[first:first+2])+string(got[second:second+2])] = true
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"oooo", "NNoo", "ooNN", "NNNN", "\xdb\xdbNN", "NN\xdb\xdb"} {
		if !seen[want] {
			t.Errorf("no state has %q", want)
		}
	}
}
