// Package rewrite replaces the state files of a kubelet.
//
// # Guarantees
//
//   - Each write is atomic and durable, as in package filestore. The new file has the mode,
//     owner and attributes of the old one.
//   - The old file is kept as FILE.ckpt-backup-TIME in the same directory. The backup of the
//     device manager's file is in the kubelet's directory instead.
//   - A file that has changed since it was read is left alone.
//   - If one of several files cannot be written, those before it are put back. A crash
//     may leave some of them written, each of them whole.
//   - No state file is replaced while its kubelet listens at a socket. The caller rules out
//     one that is about to start, with [CheckStopped] or through its service.
//
// # Limits
//
// The kubelet does not lock its state files. A kubelet that starts at the very moment of a write may overwrite the new file.
package rewrite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
)

// Log is the file beside the state files that lists what was replaced.
const Log = "ckpt-fix.log"

// Pending exists next to the state files from just before ckpt stops the kubelet until the kubelet is up again. It distinguishes
// a kubelet that ckpt has stopped from one that an operator wants stopped.
const Pending = "ckpt-fix.pending"

// ReasonUndo is the Why of a change that takes an earlier one back.
const ReasonUndo = "undo"

// ReasonMigration starts the Why of a change that ckpt migrate makes. The release follows.
const ReasonMigration = "ckpt migrate for kubelet "

// BackupMark separates the file name from the time in the name of a backup.
const BackupMark = ".ckpt-backup-"

var errChanged = errors.New("the file has changed")

// maxEntries limits both the number of entries in the log and the number of backups of each file. A limit is needed because a node
// may need a fix after every boot.
const maxEntries = 100

// File is a file to replace, with its old and new content. Replace records in it how far it has come.
type File struct {
	Path     string // without links
	Old, New []byte // nil: there is no such file
	Why      string // what the change does, for the log
	Basis    string // why the change is safe, for the log
	Cost     *Cost  // the pods that may lose something by the change; nil if there are none
	Resealed bool   // New keeps an edit by the user
	LogDir   string // the directory of the file's log, if that is not the Dir which replaces the file
	Backup   string // the path of the backup of Old, once the file is replaced
	// UndoesMigration is set if New is the content from before a migration.
	UndoesMigration bool
	// Written is set once New is in place, or may be, and Restored if Old was then put back.
	Written, Restored bool
}

// Cost lists, by UID, the pods that may lose something by a change. The list is empty if it is not known which pods
// those are.
type Cost struct {
	Pods []string `json:"pods"`
}

// Dir is a directory in which files are replaced, with backups and a log of the changes. It is a kubelet's directory,
// or that of a file that the user has named.
type Dir struct {
	Path string
	Boot bool // marks changes in the log as made by ckpt fix --boot
	// OldLogDir is where earlier builds may have kept a second log, such as device-plugins. It may be empty.
	OldLogDir string

	root  nodeRoot
	files source
	// store opens the store in dir, and creates dir if needed, so it is only for writes. Files written there get the attributes of
	// their originals in originalsDir.
	store func(dir, originalsDir string) (*filestore.Store, error)
}

// Open returns a Dir that keeps its log in the directory path. root is the root directory of its node, or "" for this machine.
// Open does not touch the disk.
func Open(root, path string) *Dir {
	openStore := func(dir, originalsDir string) (*filestore.Store, error) {
		// Each file that is written in dir gets the mode, owner and attributes of its original in originalsDir.
		return filestore.Open(preservingFS{dir: originalsDir}, dir)
	}
	return &Dir{Path: path, root: nodeRoot(root), files: nodeRoot(root), store: openStore}
}

// Replace logs the change, and then replaces all files or, if that fails, none. It sets the Backup of each File, and
// finally reads the files back to check that nothing else has written them.
func (d *Dir) Replace(files []File) error {
	// The log is written first, so that a crash cannot leave an unlogged change.
	unlog, err := d.logChanges(files)
	if err != nil {
		return err
	}
	for i := range files {
		err := d.replaceFile(&files[i], files[i].Old != nil)
		if err == nil {
			continue
		}
		written := files[:i]
		if errors.Is(err, filestore.ErrUncertain) { // the failed write may have replaced the file all the same
			written = files[:i+1]
		}
		rollbackErr := d.rollBack(written)
		// Once all files are put back, the entry is removed from the log. Otherwise it stays, so that the rest can be undone later.
		if rollbackErr == nil {
			unlog()
		}
		return errors.Join(explainError(files[i].Path, err), rollbackErr)
	}
	return d.checkWritten(files)
}

// checkWritten reads the files back, and returns an error unless each of them has its new content.
func (d *Dir) checkWritten(files []File) error {
	for _, f := range files {
		current, err := d.readFile(f.Path)
		if err != nil {
			return err
		}
		if ContentHash(current) != ContentHash(f.New) { // unlike bytes.Equal, this tells a missing file from an empty one
			return fmt.Errorf("%q changed right after ckpt wrote it, so another program is also writing this file", f.Path)
		}
	}
	return nil
}

// replaceFile backs up one file if needsBackup is set, and writes its new content. It sets f.Backup and f.Written. It fails if the
// file no longer contains f.Old, or if its kubelet is running.
func (d *Dir) replaceFile(f *File, needsBackup bool) error {
	if kubeletDir, isStateFile := KubeletDir(string(d.root), f.Path); isStateFile {
		owner := Kubelet{Root: string(d.root), Dir: kubeletDir}
		if _, err := owner.checkNotRunning(); err != nil {
			return err
		}
	}
	dir, name := filepath.Split(f.Path)
	// The first argument is where the store writes, and the second is where it finds the file whose mode and owner it keeps.
	store, err := d.store(dir, dir)
	if err != nil {
		return err
	}
	err = store.Update(context.Background(), name, func(current []byte) (newContent []byte, err error) {
		exists, existed := current != nil, f.Old != nil
		if exists != existed || !bytes.Equal(current, f.Old) {
			return nil, errChanged
		}
		if needsBackup {
			f.Backup, err = d.writeBackup(f.Path, current)
		}
		return f.New, err
	})
	f.Written = err == nil || errors.Is(err, filestore.ErrUncertain) // an uncertain write may have replaced the file
	return err
}

// writeBackup saves data as a new backup of the file at path, and returns the path of that backup. It deletes the oldest
// backups of the file, so that at most maxEntries remain.
func (d *Dir) writeBackup(path string, data []byte) (string, error) {
	dir, name := filepath.Split(path)
	// The store writes into the directory of backups, and gives each backup the mode and owner of its original in dir.
	store, err := d.store(backupDir(path), dir)
	if err != nil {
		return "", err
	}
	allBackups, err := store.Backups()
	if err != nil {
		return "", err
	}
	older := backupsOf(name, allBackups)
	nameWithTime := name + BackupMark + time.Now().UTC().Format("20060102T150405Z")
	backupName := nameWithTime
	for n := 2; slices.Contains(older, backupName); n++ { // there may be several backups in one second
		backupName = fmt.Sprintf("%s-%d", nameWithTime, n)
	}
	if err := store.Write(backupName, data); err != nil {
		return "", err
	}
	surplus := max(0, len(older)+1-maxEntries) // the new backup counts too
	for _, oldBackup := range older[:surplus] {
		_ = store.Delete(oldBackup) // one backup too many does no harm
	}
	return store.Path(backupName), nil
}

// rollBack puts back the old state of files that were already written, and sets Restored in each File for which that
// succeeds. It goes on after a failure, and returns all errors.
func (d *Dir) rollBack(files []File) (allErrors error) {
	for i, f := range files {
		err := d.restoreFile(f)
		files[i].Restored = err == nil
		if err == nil {
			continue
		}
		err = fmt.Errorf("%q could not be put back: %w", f.Path, err)
		if f.Backup != "" { // a newly created file has no backup
			err = fmt.Errorf("%w\nits previous content is in %q", err, f.Backup)
		}
		allErrors = errors.Join(allErrors, err)
	}
	return allErrors
}

// restoreFile gives a file its old content again, or deletes it if it did not exist before.
func (d *Dir) restoreFile(f File) error {
	dir, name := filepath.Dir(f.Path), filepath.Base(f.Path)
	store, err := d.store(dir, dir)
	if err != nil {
		return err
	}
	if f.Old == nil {
		return store.Delete(name)
	}
	return store.Write(name, f.Old)
}

// backupDir returns the directory for the backups of the file at path, which is normally the file's own directory. For a
// file in device-plugins it is the parent, because a starting kubelet deletes the files there that it does not know.
func backupDir(path string) string {
	dir := filepath.Dir(path)
	if filepath.Base(dir) == "device-plugins" {
		return filepath.Dir(dir)
	}
	return dir
}

// explainError turns an error in reading or writing the file at path into a message for the user. The message names the
// file once, and says what to do if that is known. It returns nil if err is nil.
func explainError(path string, err error) error {
	notRegular, isNotRegular := errors.AsType[*filestore.NotRegularError](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errChanged):
		return fmt.Errorf("%q has changed since it was read; repeat your ckpt command", path)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%q: %w; try again with sudo", path, syscall.EACCES)
	case isNotRegular && filepath.Ext(notRegular.Path) == ".lck":
		return badLockError(notRegular.Path)
	case strings.Contains(err.Error(), path):
		return err
	}
	return fmt.Errorf("%q: %w", path, err)
}

func badLockError(lockFile string) error {
	return fmt.Errorf("the lock file %q is not a regular file; remove it, and repeat your ckpt command", lockFile)
}
