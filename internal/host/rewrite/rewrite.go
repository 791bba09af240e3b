// Package rewrite replaces the state files of a kubelet.
//
// # What is promised
//
//   - Each write is atomic and durable, as package filestore promises it. The new file
//     has the mode, owner and attributes of the old one, and the old one stays as
//     FILE.ckpt-backup-TIME: beside it, or for the device file in the kubelet's directory.
//   - A file that has changed since it was read is left alone.
//   - If one of several files cannot be written, those before it are put back. A crash
//     may leave some of them written, each of them whole.
//   - No state file is replaced while its kubelet listens at a socket. The caller rules out
//     one that is about to start, with [Stopped] or through its service.
//
// # What is not
//
// A kubelet takes no lock. One that is started at the very moment of a write may write
// over it.
package rewrite

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// Log is the file beside the state files that lists what was replaced.
const Log = "ckpt-fix.log"

// undo is why a file in the log is as it was before.
const undo = "undo"

// BackupMark stands between the name of a file and the time in that of its backup.
const BackupMark = ".ckpt-backup-"

var errChanged = errors.New("the file has changed")

// maxEntries is how many of the last changes the log keeps, and how many backups a file has
// at most: a node may need a fix after each boot.
const maxEntries = 100

// File is one to replace.
type File struct {
	Path     string // without links
	Old, New []byte // nil: there is no such file
	Why      string // for the log, and
	Basis    string // what that rests on
	Cost     *Cost  // what pods may lose by it; nil: nothing
	Backup   string // of Old, once the file is replaced
	// Written is set once New is in place, or may be, and Restored if Old was then put back.
	Written, Restored bool
}

// Cost is what pods may lose by a change: Pods are their UIDs, none if it is not known
// which have something to lose.
type Cost struct {
	Pods []string `json:"pods"`
}

// Entry is a line of the log.
type Entry struct {
	Time  time.Time `json:"time"`
	Files []Change  `json:"files"`
	Boot  bool      `json:"boot,omitempty"`
}

// Change is a file in the log. Its contents are named by their SHA-256.
type Change struct {
	File  string `json:"file"` // as seen from the log
	Why   string `json:"why"`
	Basis string `json:"basis,omitempty"`
	Was   string `json:"was"`
	Is    string `json:"is"`
	Cost  *Cost  `json:"cost,omitempty"`
}

// CostOf returns what the change cost that made a file, which has a name in the log,
// what it is now; nil: nothing, or it is not as ckpt fix left it.
func CostOf(log []byte, name string, now []byte) *Cost {
	all, is := parse(log), sum(now)
	for _, e := range slices.Backward(all) {
		for _, c := range e.Files {
			if c.File == name {
				if c.Is != is || c.Why == undo {
					return nil
				}
				return c.Cost
			}
		}
	}
	return nil
}

// Dir is the directory of a kubelet, or of a file that a person has named.
type Dir struct {
	Path string
	Root string // of its node; "": this machine
	Boot bool   // marks changes in the log as made by ckpt fix --boot

	// store returns the one of a directory whose files look like those in another.
	store func(dir, like string) (*filestore.Store, error)
}

// Open returns the directory in which the log is kept.
func Open(path string) *Dir {
	return &Dir{Path: path, store: func(dir, like string) (*filestore.Store, error) {
		return filestore.Open(alike{dir: like}, dir)
	}}
}

// Replace replaces all files or, if that fails, none. It fills in their backups.
func (d *Dir) Replace(files []File) error {
	entry := Entry{Time: time.Now().UTC().Truncate(time.Second), Boot: d.Boot}
	for _, f := range files {
		name, err := filepath.Rel(d.Path, f.Path)
		if err != nil {
			return err
		}
		entry.Files = append(entry.Files, Change{name, f.Why, f.Basis, sum(f.Old), sum(f.New), f.Cost})
	}
	before, err := d.entries()
	if err == nil {
		err = d.log(append(slices.Clip(before), entry)) // first, so that a crash hides nothing
	}
	if err != nil {
		return err
	}
	for i := range files {
		f := &files[i]
		err := d.replace(f)
		if err == nil {
			continue
		}
		written := files[:i]
		if errors.Is(err, filestore.ErrUncertain) {
			written = files[:i+1]
		}
		err = errors.Join(named(f.Path, err), d.putBack(written))
		d.log(before)
		return err
	}
	for _, f := range files {
		now, err := d.read(f.Path)
		if err != nil && !errors.Is(err, filestore.ErrKeyNotFound) {
			return err
		}
		if sum(now) != sum(f.New) {
			return fmt.Errorf("%q does not hold what was written: something else writes it too", f.Path)
		}
	}
	return nil
}

func (d *Dir) replace(f *File) error {
	if dir, ok := KubeletDir(f.Path); ok {
		if _, err := (Kubelet{d.Root, dir}).listening(); err != nil {
			return err
		}
	}
	dir, name := filepath.Split(f.Path)
	s, err := d.store(dir, dir)
	if err != nil {
		return err
	}
	err = s.Update(context.Background(), name, func(now []byte) ([]byte, error) {
		if (now == nil) != (f.Old == nil) || !bytes.Equal(now, f.Old) {
			return nil, errChanged
		}
		if now != nil {
			f.Backup, err = d.backUp(f.Path, now)
		}
		return f.New, err
	})
	f.Written = err == nil || errors.Is(err, filestore.ErrUncertain)
	return err
}

// Output writes a file that a person has named for a result, and resolves its path. It keeps a
// backup as Replace does, but no log.
func Output(f *File) (err error) {
	if f.Path, err = new(input.Reader).Resolve(f.Path); err != nil {
		return err
	}
	return named(f.Path, Open(filepath.Dir(f.Path)).replace(f))
}

// backUp writes what a file holds to one with a new name.
func (d *Dir) backUp(path string, data []byte) (string, error) {
	dir, name := filepath.Split(path)
	s, err := d.store(backups(path), dir)
	if err != nil {
		return "", err
	}
	names, err := s.Backups()
	if err != nil {
		return "", err
	}
	first := name + BackupMark + time.Now().UTC().Format("20060102T150405Z")
	key := first
	for n := 2; slices.Contains(names, key); n++ {
		key = fmt.Sprintf("%s-%d", first, n)
	}
	if err := s.Write(key, data); err != nil {
		return "", err
	}
	old := slices.DeleteFunc(names, func(other string) bool { return !strings.HasPrefix(other, name+BackupMark) })
	for _, other := range old[:max(0, len(old)+1-maxEntries)] {
		_ = s.Delete(other) // one too many does no harm
	}
	return s.Path(key), nil
}

func (d *Dir) putBack(files []File) (err error) {
	for i, f := range files {
		s, failed := d.store(filepath.Dir(f.Path), filepath.Dir(f.Path))
		switch {
		case failed != nil:
		case f.Old == nil:
			failed = s.Delete(filepath.Base(f.Path))
		default:
			failed = s.Write(filepath.Base(f.Path), f.Old)
		}
		if files[i].Restored = failed == nil; failed != nil {
			err = errors.Join(err, fmt.Errorf("%q could not be put back: %w; what it held is in %q", f.Path, failed, f.Backup))
		}
	}
	return err
}

// Last returns the files of the last change that is not undone, as they are now and as
// they were; none if there is no such change. It fails if one of them has changed since.
// Only one file counts if its path is given.
func (d *Dir) Last(only string) ([]File, error) {
	entries, err := d.entries()
	if err != nil {
		return nil, err
	}
	for _, e := range slices.Backward(entries) {
		var files []File
		for _, c := range e.Files {
			if c.Why == undo {
				break
			}
			f := File{Path: filepath.Join(d.Path, c.File), Why: undo}
			if only != "" && f.Path != only {
				continue
			}
			if f.Path, err = confine(d.Root, f.Path); err != nil { // the log may be anyone's
				return nil, err
			}
			if f.Old, err = d.read(f.Path); errors.Is(err, filestore.ErrKeyNotFound) && c.Was != "" {
				return nil, fmt.Errorf("%q was deleted after ckpt fix wrote it: nothing was undone", f.Path)
			} else if err != nil && c.Was != "" {
				return nil, err
			}
			switch sum(f.Old) {
			case c.Was:
				continue
			case c.Is:
			default:
				return nil, fmt.Errorf("%q has changed since ckpt fix wrote it: nothing was undone", f.Path)
			}
			if c.Was != "" {
				f.New, err = d.backup(f.Path, c.Was)
			}
			if err != nil {
				return nil, err
			}
			files = append(files, f)
		}
		if files != nil {
			return files, nil
		}
	}
	return nil, nil
}

// backup returns the backup of a file that has a sum.
func (d *Dir) backup(path, want string) ([]byte, error) {
	s, err := d.store(backups(path), filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	names, err := s.Backups()
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Backward(names) {
		if !strings.HasPrefix(name, filepath.Base(path)+BackupMark) {
			continue
		}
		if blob, err := s.Read(name); err == nil && sum(blob) == want {
			return blob, nil
		}
	}
	return nil, fmt.Errorf("the backup of %q is gone", path)
}

// backups is where those of a file are. A kubelet that starts removes all other files
// from the directory device-plugins.
func backups(path string) string {
	dir := filepath.Dir(path)
	if filepath.Base(dir) == "device-plugins" {
		return filepath.Dir(dir)
	}
	return dir
}

func (d *Dir) read(path string) ([]byte, error) {
	s, err := d.store(filepath.Dir(path), filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	blob, err := s.Read(filepath.Base(path))
	return blob, named(path, err)
}

// entries are the lines of the log that can be read.
func (d *Dir) entries() (all []Entry, err error) {
	blob, err := d.read(filepath.Join(d.Path, Log))
	if errors.Is(err, filestore.ErrKeyNotFound) {
		return nil, nil
	}
	return parse(blob), err
}

func parse(log []byte) (all []Entry) {
	for line := range bytes.Lines(log) {
		var e Entry
		if json.Unmarshal(line, &e) == nil {
			all = append(all, e)
		}
	}
	return all
}

// log writes the last entries.
func (d *Dir) log(all []Entry) error {
	var text []byte
	for _, e := range all[max(0, len(all)-maxEntries):] {
		line, err := json.Marshal(e)
		if err != nil {
			return err
		}
		text = append(append(text, line...), '\n')
	}
	path := filepath.Join(d.Path, Log)
	s, err := d.store(d.Path, d.Path)
	if err == nil {
		err = s.Write(Log, text)
	}
	return named(path, err)
}

// sum names a content; "": there is no file.
func sum(blob []byte) string {
	if blob == nil {
		return ""
	}
	s := sha256.Sum256(blob)
	return hex.EncodeToString(s[:])
}

// named adds the path, and what to do about it.
func named(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errChanged):
		return fmt.Errorf("%q has changed since it was read: run ckpt fix again", path)
	case filestore.ValidateKey(filepath.Base(path)) != nil:
		return fmt.Errorf("%q cannot be written: a file name has letters, digits, '-', '_' and '.' only, and begins and ends with a letter or digit", path)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%q: %w; try again with sudo", path, syscall.EACCES)
	case strings.Contains(err.Error(), path):
		return err
	}
	return fmt.Errorf("%q: %w", path, err)
}
