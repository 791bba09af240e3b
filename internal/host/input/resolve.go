package input

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Resolve follows the links of path within the root, and returns the absolute path of
// the result for this process, free of links. The last name need not exist, so that a
// file can be created there. The error is an *Error; nothing in an archive has such a path.
//
// It is for what Reader cannot do itself, such as writing a file or connecting to a
// socket. Unlike a read, that is not safe against a link that is swapped in afterwards.
func (r *Reader) Resolve(path string) (string, error) {
	if r.Archive != nil {
		return "", systemError(path, Gap("is in an archive"))
	}
	resolved, err := resolveInRoot(r.Root, path)
	if err != nil {
		return "", inRootError(path, err)
	}
	return resolved, nil
}

// resolveInRoot follows the links in path as if root were "/", and returns the absolute, link-free path of the result for
// this process. The last name of path need not exist. An empty root stands for the whole file system.
func resolveInRoot(root, path string) (string, error) {
	if root == "" {
		if path != "" && !filepath.IsAbs(path) {
			dir, err := os.Getwd()
			if err != nil {
				return "", err
			}
			path = joinUncleaned(dir, path)
		}
		volume := filepath.VolumeName(path)
		root, path = volume+"/", path[len(volume):]
	} else {
		resolved, err := resolveInRoot("", root)
		if err != nil {
			return "", &rootError{root, err}
		}
		root = resolved
	}
	top, err := openTop(root)
	if err != nil {
		return "", &rootError{root, err}
	}
	var missing string
	w := &walk{steps: []step{stepWithPath{step: top, path: filepath.Clean(root), missing: &missing}}}
	defer w.close()
	switch err := w.followPath(filepath.ToSlash(path)); {
	case err == nil:
		return w.currentStep().(stepWithPath).path, nil
	case missing != "": // the path continues behind a missing name, which the walk took for a file
		return "", syscall.ENOENT
	default:
		return "", err
	}
}

// stepWithPath is a step that keeps track of its path, for Resolve. It treats a missing name as an empty file, so that
// a path can be resolved before its file exists.
type stepWithPath struct {
	step
	path    string
	missing *string // receives the path of a missing name
}

// lookUpChild looks name up in this directory, and returns it together with its full path. If name does not exist, it
// stores that path in *l.missing and returns an empty file instead of an error. That lets a path be resolved before its
// file is created.
func (l stepWithPath) lookUpChild(name string) (step, error) {
	path := filepath.Join(l.path, name)
	next, err := l.step.lookUpChild(name)
	if errors.Is(err, fs.ErrNotExist) {
		*l.missing = path
		next, err = &archiveEntry{}, nil
	}
	return stepWithPath{step: next, path: path, missing: l.missing}, err
}
