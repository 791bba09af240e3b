package rewrite

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// UnloggedBackups finds backups that the log does not list, because the first release of ckpt kept no log. It maps the path
// of each state file to the path of its newest backup. A file is left out if that backup is logged, or has the same content
// as the file. If the parameter only is not "", just the file at that path is considered.
func (d *Dir) UnloggedBackups(only string) (map[string]string, error) {
	entries, err := d.readLog()
	if err != nil {
		return nil, err
	}
	paths := []string{only}
	if only == "" {
		paths = nil
		for _, f := range kubelet.Files() {
			paths = append(paths, filepath.Join(d.Path, f.Name))
		}
	}
	s, err := d.store(backupDir(paths[0]), d.Path)
	if err != nil {
		return nil, err
	}
	names, err := s.Backups()
	found := map[string]string{}
	for _, path := range paths {
		for _, name := range slices.Backward(names) {
			if !strings.HasPrefix(name, filepath.Base(path)+BackupMark) {
				continue
			}
			old, _ := s.Read(name) // one that cannot be read is still worth naming
			now, _ := s.Read(filepath.Base(path))
			logged := slices.ContainsFunc(entries, func(e Entry) bool {
				return slices.ContainsFunc(e.Files, func(c Change) bool { return c.Was == contentHash(old) })
			})
			if !logged && !bytes.Equal(old, now) {
				found[path] = s.Path(name)
			}
			break // only the newest backup counts
		}
	}
	return found, err
}

// FixedAtBoot reports whether the file at path was last changed by ckpt fix --boot, and still has the content that this
// change wrote; current is the file's content now. If so, revert is the write that takes the change back. revert is nil if
// the change was itself an undo, or if its backup is gone.
func (d *Dir) FixedAtBoot(path string, current []byte) (fixed bool, revert *File) {
	entries, _ := d.readLog() // without a log, nothing is known to be ours
	for _, e := range slices.Backward(entries) {
		for _, c := range e.Files {
			neverWritten := c.Was == contentHash(current) // the log is written first
			if filepath.Join(d.Path, c.File) != path || neverWritten {
				continue
			}
			if !e.Boot || c.Is != contentHash(current) {
				return false, nil
			}
			if old, err := d.readBackup(path, c.Was); err == nil && c.Why != reasonUndo {
				revert = &File{Path: path, Old: current, New: old, Why: reasonUndo}
			}
			return true, revert
		}
	}
	return false, nil
}
