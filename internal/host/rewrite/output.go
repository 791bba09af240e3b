package rewrite

import (
	"path/filepath"

	"github.com/kubeckpt/ckpt/internal/host/input"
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
	needsBackup := len(f.Old) > 0
	return explainError(f.Path, Open(dir).replaceFile(f, needsBackup))
}
