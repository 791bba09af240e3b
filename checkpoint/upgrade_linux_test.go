package checkpoint_test

import (
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/powercut"
)

func TestPowerCutsDuringUpgrade(t *testing.T) {
	if !powercut.Alone(t) {
		return
	}
	disk, err := powercut.New(t.TempDir(), "ext4", "")
	if err != nil {
		t.Skip(err)
	}
	defer func() { must(t, disk.Close()) }()
	for round := range effort.Times(5) {
		dir := filepath.Join(disk.Dir(), strconv.Itoa(round))
		putOldFiles(t, dir)
		cut, acked := make(chan error, 1), 0
		time.AfterFunc(rand.N(5*time.Millisecond), func() { cut <- disk.Cut() })
		upgradeAll(dir, func() { acked++ })
		must(t, <-cut)
		must(t, disk.Restart())
		checkUpgrades(t, dir, acked)
	}
}
