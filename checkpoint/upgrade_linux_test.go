package checkpoint_test

import (
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/spf13/afero"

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

// After a real power cut, the old release and its port find every claim that was confirmed.
func TestPowerCutsBeforeRollback(t *testing.T) {
	if !powercut.Alone(t) {
		return
	}
	disk, err := powercut.New(t.TempDir(), "ext4", "")
	if err != nil {
		t.Skip(err)
	}
	defer func() { must(t, disk.Close()) }()
	for round := range len(adoptions) * effort.Times(1) {
		a, confirmed := adoptions[round%len(adoptions)], uidsOf("old")
		node := &rootedFs{afero.NewOsFs(), filepath.Join(disk.Dir(), strconv.Itoa(round))}
		must(t, os.Mkdir(node.root, 0o755))
		must(t, a.old.update(node, add("old")))
		cut := make(chan error, 1)
		must(t, a.port.update(node, add("first")))
		confirmed["first"] = true
		time.AfterFunc(rand.N(20*time.Millisecond), func() { cut <- disk.Cut() })
		uid := "0"
		for a.port.update(node, add(uid)) == nil {
			confirmed[uid] = true
			uid = strconv.Itoa(len(confirmed))
		}
		must(t, <-cut)
		must(t, disk.Restart())
		if err := allFind(node, []driver{a.old, a.port}, confirmed, uidsOf(append(confirmed.sorted(), uid)...)); err != nil {
			t.Errorf("%s: want no loss, got %v", a.name, err)
		}
	}
}

// rootedFs moves paths below a directory. Unlike afero.BasePathFs, it shows the descriptors that locks need.
type rootedFs struct {
	afero.Fs
	root string
}

func (r *rootedFs) Open(name string) (afero.File, error)   { return r.Fs.Open(r.root + name) }
func (r *rootedFs) Stat(name string) (fs.FileInfo, error)  { return r.Fs.Stat(r.root + name) }
func (r *rootedFs) Remove(name string) error               { return r.Fs.Remove(r.root + name) }
func (r *rootedFs) Rename(from, to string) error           { return r.Fs.Rename(r.root+from, r.root+to) }
func (r *rootedFs) Mkdir(name string, m fs.FileMode) error { return r.Fs.Mkdir(r.root+name, m) }
func (r *rootedFs) Chmod(name string, m fs.FileMode) error { return r.Fs.Chmod(r.root+name, m) }

func (r *rootedFs) OpenFile(name string, flag int, m fs.FileMode) (afero.File, error) {
	return r.Fs.OpenFile(r.root+name, flag, m)
}
