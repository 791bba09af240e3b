package rewrite

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/kubeckpt/ckpt/internal/collections"
)

// trialSuffix ends the names of the files that Rehearse writes. If a crash leaves one behind, the next run removes it.
const trialSuffix = ".ckpt-trial"

// CheckAttributes returns an error if not even root could replace one of the files or the log. That is so if the file is a mount
// point, or if the file, its directory or the directory of its backups is immutable or append-only. It also fails for a symbolic
// link in place of a lock file. CheckAttributes writes nothing.
func (d *Dir) CheckAttributes(files []File) error {
	paths := []string{filepath.Join(d.Path, Log)}
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	for _, path := range paths {
		lockFile := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".lck")
		if info, err := os.Lstat(lockFile); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return badLockError(lockFile)
		}
		for _, affected := range []string{path, filepath.Dir(path), backupDir(path)} {
			if err := checkNotProtected(affected); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckAccess returns an error if the permissions of a directory would make [Dir.Replace] fail. It writes nothing.
func (d *Dir) CheckAccess(files []File) error {
	for _, f := range files {
		err := cmp.Or(checkMayWriteIn(filepath.Dir(f.Path)), checkMayWriteIn(backupDir(f.Path)), checkMayWriteIn(d.Path))
		if err != nil {
			return explainError(f.Path, err)
		}
	}
	return nil
}

// CheckLocks returns an error if files in the directory cannot be locked. Without this check, a failed change would leave its lock
// file behind. The lock that CheckLocks tries protects nothing, so its file can be removed.
func (d *Dir) CheckLocks(ctx context.Context) error {
	err := d.tryLock(ctx, filepath.Join(d.Path, "ckpt-trial"))
	if failure, ok := errors.AsType[*fs.PathError](err); ok && failure.Op == "lock" {
		_ = os.Remove(failure.Path)
		return explainError(d.Path, failure.Err)
	}
	return nil // the change itself reports other faults, with the name of its file
}

// CheckUnchanged returns an error if one of the files no longer has the content that its change is based on.
func (d *Dir) CheckUnchanged(files []File) error {
	for _, f := range files {
		if !d.HasContent(f.Path, ContentHash(f.Old)) {
			return explainError(f.Path, errChanged)
		}
	}
	return nil
}

// Rehearse returns an error if [Dir.Replace] would be unable to write the files now. It writes all that Replace would, under
// other names, and removes it again. So it finds a full disk, a read-only directory, and an owner or label that cannot be kept.
// It also takes and releases the lock of each file and each log.
//
// Unlike Replace, it does not check whether a kubelet is running, or whether a file has changed since it was read.
func (d *Dir) Rehearse(ctx context.Context, files []File) error {
	if err := d.CheckAttributes(files); err != nil {
		return err
	}
	trials, err := d.trialFiles(files)
	if err != nil {
		return err
	}
	// A fault such as a read-only directory affects every write, and the error should then name a state file and not the log.
	// The log is the first in trials, so the loop goes backwards.
	for _, trial := range slices.Backward(trials) {
		defer os.Remove(trial.path()) // only at the end, because the disk needs room for all of them at once
		if err := trial.write(); err != nil {
			return explainError(trial.original, err)
		}
	}
	var written []string
	for _, f := range files {
		written = append(written, f.Path)
		written = collections.AppendUnique(written, filepath.Join(cmp.Or(f.LogDir, d.Path), Log))
	}
	for _, path := range written {
		if err := d.tryLock(ctx, path); err != nil {
			return explainError(path, err)
		}
	}
	return nil
}

// tryLock takes the lock that a change of the file at path needs, and releases it.
func (d *Dir) tryLock(ctx context.Context, path string) error {
	dir, name := filepath.Split(path)
	store, err := d.store(dir, dir)
	if err != nil {
		return err
	}
	unlock, err := store.Lock(ctx, name)
	if err == nil {
		unlock()
	}
	return err
}

// trialFiles returns a stand-in for everything that replacing the files would write: first the new log, and then the new
// content and the backup of each file. It fails if the log or one of the files exists but cannot be read.
func (d *Dir) trialFiles(files []File) ([]trialFile, error) {
	entries, err := d.readLog()
	if err != nil {
		return nil, err
	}
	entry, err := d.newEntry(files)
	if err != nil {
		return nil, err
	}
	log, err := encodeLog(append(entries, entry))
	if err != nil {
		return nil, err
	}
	trials := []trialFile{{dir: d.Path, original: filepath.Join(d.Path, Log), content: log}}
	for _, f := range files {
		if _, err := d.readFile(f.Path); err != nil {
			return nil, err
		}
		trials = append(trials,
			trialFile{dir: filepath.Dir(f.Path), original: f.Path, content: f.New},
			trialFile{dir: backupDir(f.Path), original: f.Path, content: f.Old, mark: BackupMark})
	}
	return trials, nil
}

// trialFile is a temporary file that Rehearse writes in place of a new state file, a backup or the log, to see whether
// the real write would succeed.
type trialFile struct {
	dir      string // the directory in which the trial file is written
	original string // the path of the state file or log from which it takes its name, mode, owner and attributes
	mark     string // BackupMark for the trial of a backup, so that its name differs from that of the new file
	content  []byte
}

// path returns the hidden name under which the trial file is written.
func (t trialFile) path() string {
	return filepath.Join(t.dir, "."+filepath.Base(t.original)+t.mark+trialSuffix)
}

// write creates the trial file, with the mode, owner and attributes of the file that it stands in for, and syncs it. It first
// removes a trial file that a crash has left behind.
func (t trialFile) write() error {
	if err := os.Remove(t.path()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(t.path(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(t.content)
	return cmp.Or(err, newFile{File: f, original: t.original}.Sync(), f.Close())
}
