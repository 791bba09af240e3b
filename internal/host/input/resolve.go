package input

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Resolve follows the links in path as if r.Root were "/", and returns the real absolute path, which can be passed to the
// operating system. The last component need not exist, so that a file can be created there. The error is an *Error. Resolve
// always fails for a file in an archive.
//
// Use Resolve only for what a Reader cannot do, such as writing a file or connecting to a socket. Unlike a read, the use of
// the returned path is not protected against a link that another process puts in place afterwards.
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

// resolveInRoot follows the links in path as if root were "/", and returns the real absolute path. The last component of
// path need not exist. An empty root stands for the whole file system.
func resolveInRoot(root, path string) (string, error) {
	if root == "" {
		return resolveUnrooted(path)
	}
	realRoot, err := resolveUnrooted(root)
	if err != nil {
		return "", &rootError{root, err}
	}
	return resolveBelow(realRoot, path)
}

// resolveUnrooted returns the absolute path that path leads to, without links. Its last component need not exist.
func resolveUnrooted(path string) (string, error) {
	if path != "" && !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = joinUncleaned(dir, path)
	}
	volume := filepath.VolumeName(path) // such as "C:" on Windows; empty elsewhere
	return resolveBelow(volume+"/", path[len(volume):])
}

// resolveBelow follows the links in path as if realRoot were "/", and returns the real absolute path. realRoot must be absolute
// and free of links. The last component of path need not exist.
func resolveBelow(realRoot, path string) (string, error) {
	top, err := openTop(realRoot)
	if err != nil {
		return "", &rootError{realRoot, err}
	}
	// Every step that the walk derives from start is a stepWithPath too. If a name does not exist, that step sets nameMissing.
	nameMissing := false
	start := stepWithPath{step: top, path: filepath.Clean(realRoot), nameMissing: &nameMissing}
	w := &walk{steps: []step{start}}
	defer w.close()
	if err := w.followPath(filepath.ToSlash(path)); err != nil {
		if nameMissing {
			// A directory on the path is missing. The walk treats a missing name as a file, so err would say "not a directory".
			return "", syscall.ENOENT
		}
		return "", err
	}
	return w.currentStep().(stepWithPath).path, nil
}

// stepWithPath is a step that keeps track of its path, for Resolve. It treats a missing name as an empty file, so that
// a path can be resolved before its file exists.
type stepWithPath struct {
	step
	path        string
	nameMissing *bool // shared by all steps of a walk; set once any of them has looked up a name that does not exist
}

// lookUpChild looks name up in this directory, and returns it together with its full path. If name does not exist, it
// sets *s.nameMissing and returns an empty file instead of an error. That lets a path be resolved before its file is created.
func (s stepWithPath) lookUpChild(name string) (step, error) {
	path := filepath.Join(s.path, name)
	child, err := s.step.lookUpChild(name)
	if errors.Is(err, fs.ErrNotExist) {
		*s.nameMissing = true
		emptyFile := &archiveEntry{} // a step that exists only in memory
		return stepWithPath{step: emptyFile, path: path, nameMissing: s.nameMissing}, nil
	}
	if err != nil {
		return nil, err
	}
	return stepWithPath{step: child, path: path, nameMissing: s.nameMissing}, nil
}
