package rewrite

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// UnloggedBackups maps the path of each state file, or of only if that is set, to the path of its newest backup. It
// leaves out a backup that the log lists or that equals the file. The first release of ckpt kept no log.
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
			break
		}
	}
	return found, err
}

// HealedAtBoot reports whether the last change of a file was made at boot and left it with the content now. If so,
// revert takes the change back; it is nil if the change was an undo, or its backup is gone.
func (d *Dir) HealedAtBoot(path string, now []byte) (healed bool, revert *File) {
	entries, _ := d.readLog() // without a log, nothing is known to be ours
	for _, e := range slices.Backward(entries) {
		for _, c := range e.Files {
			neverWritten := c.Was == contentHash(now) // the log is written first
			if filepath.Join(d.Path, c.File) != path || neverWritten {
				continue
			}
			if !e.Boot || c.Is != contentHash(now) {
				return false, nil
			}
			if old, err := d.readBackup(path, c.Was); err == nil && c.Why != reasonUndo {
				revert = &File{Path: path, Old: now, New: old, Why: reasonUndo}
			}
			return true, revert
		}
	}
	return false, nil
}
