package rewrite

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Selection has the paths of the files that an undo is limited to. An empty Selection stands for all files.
type Selection []string

// Has reports whether the file at path is selected.
func (s Selection) Has(path string) bool {
	return len(s) == 0 || slices.ContainsFunc(s, func(selected string) bool { return IsSamePlace(selected, path) })
}

// UnloggedBackups finds backups that the log does not list. Early builds of ckpt made backups but kept no log, so their fixes
// cannot be undone from the log, and the operator has to be pointed to the backup instead.
//
// The result maps the path of each state file to the path of its newest backup. A file is left out if that backup is in the log,
// or has the same content as the file.
func (d *Dir) UnloggedBackups(only Selection) (map[string]string, error) {
	entries, err := d.readLog()
	if err != nil {
		return nil, err
	}
	paths := only
	if len(only) == 0 {
		for _, f := range kubelet.Files() {
			paths = append(paths, filepath.Join(d.Path, f.Name))
		}
	}
	dir := backupDir(paths[0]) // all state files have their backups in the same directory
	names, err := d.files.list(dir)
	if err != nil {
		return nil, err
	}
	found := map[string]string{}
	var notLocated error
	for _, path := range paths {
		backups := backupsOf(filepath.Base(path), names)
		if len(backups) == 0 {
			continue
		}
		// The operator passes both paths to cp, which would follow their links out of the root.
		file, fileErr := d.root.locate(path)
		newest, backupErr := d.root.locate(filepath.Join(dir, backups[len(backups)-1]))
		if err := cmp.Or(fileErr, backupErr); err != nil {
			notLocated = err
			continue
		}
		saved, _ := d.readFile(newest) // a backup that cannot be read is still worth naming
		current, _ := d.readFile(file)
		if !logsReplacementOf(entries, saved) && !bytes.Equal(saved, current) {
			found[file] = newest
		}
	}
	if len(found) == 0 { // one bad path must not hide the backups of other files
		return nil, notLocated
	}
	return found, nil
}

// backupTime matches what follows BackupMark in the name of a backup.
var backupTime = lazyregexp.New(`^\d{8}T\d{6}Z(-\d+)?$`)

// backupsOf returns those of the file names that are backups of the file with this base name, in the same order.
func backupsOf(name string, names []string) (backups []string) {
	for _, other := range names {
		if time, ok := strings.CutPrefix(other, name+BackupMark); ok && backupTime().MatchString(time) {
			backups = append(backups, other)
		}
	}
	return backups
}

// logsReplacementOf reports whether any entry of the log has replaced a file that had this content.
func logsReplacementOf(entries []Entry, content []byte) bool {
	hash := ContentHash(content)
	for _, entry := range entries {
		for _, change := range entry.Files {
			if change.Was == hash {
				return true
			}
		}
	}
	return false
}

// FixedAtBoot reports whether ckpt fix --boot wrote current, which is the present content of the file at path. It goes by the
// last change of that file in the log, and skips changes that were logged but never made.
//
// If fixed is true, revert is the write that would restore the content from before that change. revert is nil all the same if
// the change was itself an undo, or if its backup is gone.
func (d *Dir) FixedAtBoot(path string, current []byte) (fixed bool, revert *File) {
	entries, _ := d.readLog() // without a log, no change is known to be ckpt's
	currentHash := ContentHash(current)
	for _, entry := range slices.Backward(entries) {
		for _, change := range entry.Files {
			if filepath.Join(d.Path, change.File) != path {
				continue
			}
			oldHash, newHash := change.Was, change.Is
			if currentHash == oldHash {
				continue // a change is logged before it is made, and this one was never made
			}
			if !entry.Boot || currentHash != newHash {
				return false, nil
			}
			backup, err := d.readBackup(path, oldHash)
			if err != nil || change.Why == ReasonUndo {
				return true, nil
			}
			return true, &File{Path: path, Old: current, New: backup, Why: ReasonUndo}
		}
	}
	return false, nil
}

// PlanUndo returns the writes that would take back the last logged change that has not been undone yet, or nil if there is
// none. Each File has the present content as Old and the backup as New. PlanUndo fails if a file has changed since, or if
// its backup is gone.
func (d *Dir) PlanUndo(only Selection) ([]File, error) {
	entries, err := d.readLog()
	if err != nil {
		return nil, err
	}
	for _, entry := range slices.Backward(d.fixesInEffect(entries)) {
		files, err := d.planUndoOfEntry(entry, only)
		if err != nil {
			return nil, err
		}
		if len(files) > 0 {
			return files, nil
		}
	}
	return nil, nil
}

// fixesInEffect returns the log without its undos, and without the changes that they have taken back.
func (d *Dir) fixesInEffect(log []Entry) (fixes []Entry) {
	for i, entry := range log {
		var kept []Change
		for _, change := range entry.Files {
			if change.Why != ReasonUndo {
				kept = append(kept, change)
			} else if d.wasMade(change, log[i+1:]) {
				removeUndone(fixes, change)
			}
		}
		entry.Files = kept
		fixes = append(fixes, entry)
	}
	return fixes
}

// wasMade reports whether a logged change has reached its file. A change is logged first, so a crash can leave the old content
// in place. That shows in the file's next change among the later entries, or else in the file itself.
func (d *Dir) wasMade(change Change, later []Entry) bool {
	for _, entry := range later {
		for _, next := range entry.Files {
			if next.File == change.File {
				return next.Was != change.Was
			}
		}
	}
	return !d.HasContent(filepath.Join(d.Path, change.File), change.Was)
}

// removeUndone removes from fixes the change that undo has taken back. It also removes the later changes of that file, which
// the undo has skipped because they were not in effect.
func removeUndone(fixes []Entry, undo Change) {
	isSameFile := func(c Change) bool { return c.File == undo.File }
	isUndone := func(c Change) bool { return isSameFile(c) && c.Was == undo.Is && c.Is == undo.Was }
	for first, fix := range slices.Backward(fixes) {
		if slices.ContainsFunc(fix.Files, isUndone) {
			for i := first; i < len(fixes); i++ {
				fixes[i].Files = slices.DeleteFunc(fixes[i].Files, isSameFile)
			}
			return
		}
	}
}

// planUndoOfEntry returns the writes that would take back one run's changes of the selected files. There are none if the
// files already have their old content.
func (d *Dir) planUndoOfEntry(entry Entry, only Selection) ([]File, error) {
	var files []File
	for _, change := range entry.Files {
		path := filepath.Join(d.Path, change.File)
		// A migration can write its result under the file's other name. The user may then name the source to undo it.
		source := path
		if name, wasRenamed := startup.OtherName[filepath.Base(path)]; wasRenamed && change.isMigration() && change.Was == "" {
			source = filepath.Join(filepath.Dir(path), name)
		}
		if !only.Has(path) && !only.Has(source) {
			continue
		}
		undo, err := d.planUndoOf(change)
		if err != nil {
			return nil, err
		}
		if undo != nil {
			files = append(files, *undo)
		}
	}
	return files, nil
}

// planUndoOf returns the write that would take back the logged change of one file. It returns nil if the file already has its
// old content, because the change was never made or was reverted by hand. It fails if the file has changed since, or if its backup is gone.
func (d *Dir) planUndoOf(change Change) (*File, error) {
	path, err := d.root.resolve(filepath.Join(d.Path, change.File)) // the log is untrusted input
	if err != nil {
		return nil, err
	}
	oldHash, newHash := change.Was, change.Is
	existedBefore := oldHash != ""
	current, err := d.readFile(path)
	if err != nil {
		return nil, err
	}
	if current == nil && existedBefore {
		return nil, fmt.Errorf("%q was deleted after ckpt wrote it, so nothing was undone", path)
	}
	currentHash := ContentHash(current)
	if currentHash == oldHash {
		return nil, nil
	}
	if currentHash != newHash {
		return nil, fmt.Errorf("%q has changed since ckpt wrote it, so nothing was undone\n"+
			"an undo would discard that change; to see an earlier version, run ckpt diff with the file and one of its backups in %q",
			path, backupDir(path))
	}
	undo := &File{Path: path, Old: current, Why: ReasonUndo, UndoesMigration: change.isMigration()} // without a New, it deletes the file
	if existedBefore {
		undo.New, err = d.readBackup(path, oldHash)
		if err != nil {
			return nil, err
		}
	}
	return undo, nil
}

// readBackup searches the backups of the file at path for one whose content has the given SHA-256 hash, and returns that content.
func (d *Dir) readBackup(path, hash string) ([]byte, error) {
	dir := backupDir(path)
	names, err := d.files.list(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Backward(backupsOf(filepath.Base(path), names)) {
		if blob, err := d.readFile(filepath.Join(dir, name)); err == nil && ContentHash(blob) == hash {
			return blob, nil
		}
	}
	return nil, fmt.Errorf("the backup of %q no longer exists", path)
}

// HasContent reports whether the file at path has the content with this [ContentHash].
func (d *Dir) HasContent(path, hash string) bool {
	path, err := d.root.resolve(path)
	if err != nil {
		return false
	}
	current, _ := d.readFile(path) // planUndoOf reports the error if the file has a fix left to undo
	return ContentHash(current) == hash
}

// IsSamePlace reports whether two paths have the same name in the same directory, also through a bind mount. The file need
// not exist.
func IsSamePlace(a, b string) bool {
	return filepath.Base(a) == filepath.Base(b) && IsSameFile(filepath.Dir(a), filepath.Dir(b))
}

// IsSameFile reports whether two paths lead to the same existing file or directory.
func IsSameFile(pathA, pathB string) bool {
	a, errA := os.Stat(pathA)
	b, errB := os.Stat(pathB)
	return errA == nil && errB == nil && os.SameFile(a, b)
}
