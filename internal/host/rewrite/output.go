package rewrite

import (
	"path/filepath"
	"slices"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/storemark"
)

// WriteOutput writes a result that is not a kubelet's state file, after resolving the links in f.Path. It keeps a backup of
// a file that is not empty, but no log. With dryRun, it only returns the errors that show without writing.
func WriteOutput(f *File, dryRun bool) (err error) {
	f.Path, err = new(input.Reader).Resolve(f.Path)
	if err != nil {
		return err
	}
	dir := filepath.Dir(f.Path)
	for _, affected := range []string{f.Path, dir} {
		if err := checkNotProtected(affected); err != nil {
			return err
		}
	}
	if err := checkMayWriteIn(dir); err != nil || dryRun {
		return explainError(f.Path, err)
	}
	d := Open("" /* root */, dir)
	d.store = func(dir, originalsDir string) (*filestore.Store, error) {
		return filestore.Open(outputFS{preservingFS: preservingFS{dir: originalsDir}}, dir)
	}
	needsBackup := len(f.Old) > 0
	return explainError(f.Path, d.replaceFile(f, needsBackup))
}

// outputFS also writes where there are no locks. Unlike a kubelet's state file, an output has no log and no other writer.
type outputFS struct {
	preservingFS
	storemark.OptionalLocks
}

// IsTemporaryFileOf reports whether the file at path is one that a write of output would use and then remove.
func IsTemporaryFileOf(path, output string) bool {
	output, err := new(input.Reader).Resolve(output)
	if err != nil {
		return false
	}
	dir, name := filepath.Split(output)
	return slices.ContainsFunc([]string{".tmp", ".lck", ".nxt", trialSuffix}, func(suffix string) bool {
		return IsSameFile(path, filepath.Join(dir, "."+name+suffix))
	})
}
