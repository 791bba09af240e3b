package rewrite

import (
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
)

// This file writes results that are not a kubelet's state files. It does not use a filestore.Store, which refuses names
// such as "a b".

// CheckOutput returns the error that [WriteOutput] would meet at path, as far as that shows without writing.
func CheckOutput(path string) error {
	path, err := new(input.Reader).Resolve(path)
	if err != nil {
		return err
	}
	dir := filepath.Dir(path)
	for _, affected := range []string{path, dir} {
		if err := checkNotProtected(affected); err != nil {
			return err
		}
	}
	return explainError(path, checkMayCreateIn(dir))
}

// WriteOutput writes a result to a file that the user has named, after resolving the links in f.Path. It keeps a backup of
// a file that is not empty, but no log.
func WriteOutput(f *File) (err error) {
	f.Path, err = new(input.Reader).Resolve(f.Path)
	if err != nil {
		return err
	}
	if len(f.Old) > 0 {
		f.Backup, err = backUpOutput(f.Path, f.Old)
		if err != nil {
			return explainError(f.Path, err)
		}
	}
	f.Written, err = writeDurably(f.Path, f.New, f.Path)
	return explainError(f.Path, err)
}

// backUpOutput saves data as a new backup of the file at path, and returns the path of that backup.
func backUpOutput(path string, data []byte) (string, error) {
	dir, name := backupDir(path), filepath.Base(path)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	var older []string
	for _, entry := range entries {
		suffix, isBackup := strings.CutPrefix(entry.Name(), name+BackupMark)
		stamp, _, _ := strings.Cut(suffix, "-")
		if _, err := time.Parse(backupTime, stamp); isBackup && err == nil {
			older = append(older, entry.Name())
		}
	}
	backup, surplus := nextBackup(name, older)
	backup = filepath.Join(dir, backup)
	if _, err := writeDurably(backup, data, path); err != nil {
		return "", err
	}
	for _, old := range surplus {
		_ = os.Remove(filepath.Join(dir, old)) // one backup too many does no harm
	}
	return backup, nil
}

// writeDurably atomically puts data at path, with the mode, owner and attributes of original if that exists. If only the
// sync of the directory fails, it returns true together with the error.
func writeDurably(path string, data []byte, original string) (written bool, err error) {
	draft := filepath.Join(filepath.Dir(path), ".ckpt-"+rand.Text())
	defer os.Remove(draft)
	if err := createLike(original, draft, data); err != nil {
		return false, err
	}
	if err := os.Rename(draft, path); err != nil {
		return false, err
	}
	return true, syncDir(filepath.Dir(path))
}

// createLike creates and syncs a file at path. It gets the mode, owner and attributes of original if that exists.
func createLike(original, path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err := cmp.Or(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return copyMetadata(original, path)
}
