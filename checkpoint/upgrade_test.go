package checkpoint_test

import (
	"bytes"
	"context"
	_ "embed"
	"io"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"strconv"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/testchild"
)

// The first write over a file of the format State 1.
var (
	//go:embed testdata/state1/state-plain/claims
	state1      []byte
	inState1    = map[string]claimV2{"a": {"gpu-0", false}, "b": {"gpu-2", false}}
	afterState1 = map[string]claimV2{"a": {"gpu-0", false}, "b": {"gpu-2", false}, "new": {"gpu-1", true}}
	quietV2     = &checkpoint.Options[claimsV2]{Version: v2, Observe: func(checkpoint.Event) {}}
)

const (
	oldFiles    = 10
	upgradeRole = "CKPT_TEST_UPGRADE"
)

func putOldFiles(t *testing.T, dir string) {
	store, err := filestore.Open(filestore.OS{}, dir)
	must(t, err)
	for i := range oldFiles {
		must(t, store.Write(strconv.Itoa(i), state1))
	}
}

func upgradeAll(dir string, acknowledge func()) {
	for i := range oldFiles {
		s, err := checkpoint.Open(filepath.Join(dir, strconv.Itoa(i)), quietV2)
		if err != nil || s.Update(context.Background(), prepare("new", afterState1["new"])) != nil {
			return
		}
		acknowledge()
	}
}

func checkUpgrades(t *testing.T, dir string, acked int) {
	t.Logf("stopped after %d of %d", acked, oldFiles)
	for i := range oldFiles {
		path := filepath.Join(dir, strconv.Itoa(i))
		s := open(t, path, quietV2)
		got, err := s.Load()
		if !reflect.DeepEqual(got.Claims, afterState1) && (i < acked || !reflect.DeepEqual(got.Claims, inState1)) {
			t.Errorf("file %d: %v, %v", i, got, err)
		}
		must(t, s.Update(t.Context(), prepare("next", claimV2{})))
		if kept := readFile(t, glob(t, path+".old-*", 1)[0]); !bytes.Equal(kept, state1) {
			t.Errorf("file %d: the copy is %q", i, kept)
		}
	}
}

func TestKillDuringUpgrade(t *testing.T) {
	for range effort.Times(5) {
		dir := t.TempDir()
		putOldFiles(t, dir)
		cmd, err := testchild.Command(upgradeRole, dir)
		must(t, err)
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		_, err = out.Read(make([]byte, 1))
		must(t, err)
		time.Sleep(rand.N(3 * time.Millisecond))
		_ = cmd.Process.Kill() // it may have finished
		acks, err := io.ReadAll(out)
		must(t, err)
		_ = cmd.Wait()
		checkUpgrades(t, dir, 1+len(acks))
	}
}
