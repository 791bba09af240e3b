package rewrite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/kubeckpt/ckpt/filestore"
)

// trialSuffix ends the names of the files that Rehearse writes. If a crash leaves one behind, the next run removes it.
const trialSuffix = ".ckpt-trial"

// CheckAttributes returns an error if the kernel would let nobody replace one of the files or the log, not even root.
// It only reads.
func (d *Dir) CheckAttributes(files []File) error {
	paths := []string{filepath.Join(d.Path, Log)}
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	for _, path := range paths {
		for _, affected := range []string{path, filepath.Dir(path), backupDir(path)} {
			if err := checkNotProtected(affected); err != nil {
				return err
			}
		}
	}
	return nil
}

// Rehearse returns an error if [Dir.Replace] would fail now, for any other reason than a running kubelet. It writes
// all that Replace would, under other names, and removes it again. So it also finds a full disk, a read-only
// directory, and an owner or label that cannot be kept.
func (d *Dir) Rehearse(files []File) error {
	if err := d.CheckAttributes(files); err != nil {
		return err
	}
	entries, err := d.readLog()
	if err != nil {
		return err
	}
	entry, err := d.newEntry(files)
	if err != nil {
		return err
	}
	log, err := encodeLog(append(entries, entry))
	if err != nil {
		return err
	}
	trials := []trialFile{{dir: d.Path, original: filepath.Join(d.Path, Log), content: log}}
	for _, f := range files {
		if _, err := d.readFile(f.Path); err != nil && !errors.Is(err, filestore.ErrKeyNotFound) {
			return err
		}
		trials = append(trials,
			trialFile{dir: filepath.Dir(f.Path), original: f.Path, content: f.New},
			trialFile{dir: backupDir(f.Path), original: f.Path, content: f.Old, mark: BackupMark})
	}
	for _, t := range slices.Backward(trials) { // an error should name a state file, not the log
		defer os.Remove(t.path()) // not sooner, since the disk needs room for all at once
		if err := t.write(); err != nil {
			return explainError(t.original, err)
		}
	}
	return nil
}

// trialFile is a temporary file that Rehearse writes in place of a new state file, a backup or the log, to see whether
// the real write would succeed.
type trialFile struct {
	dir, original string
	mark          string // BackupMark for the trial of a backup, so that its name differs from that of the new file
	content       []byte
}

// path returns the hidden name under which the trial file is written.
func (t trialFile) path() string {
	return filepath.Join(t.dir, "."+filepath.Base(t.original)+t.mark+trialSuffix)
}

// write creates the file with the attributes of its original, and syncs it.
func (t trialFile) write() error {
	if err := os.Remove(t.path()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(t.path(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(t.content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return copyMetadata(t.original, t.path())
}
