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

// Locate is like Resolve, with two differences. The directories on the path need not exist, and links in r.Root itself are not
// resolved. Use it for a path that is printed or compared.
func (r *Reader) Locate(path string) (located string, err error) {
	switch {
	case r.Archive != nil:
		return r.Resolve(path)
	case r.Root == "":
		located, err = resolveUnrooted(path, fs.ModeDir)
	default:
		located, err = resolveBelow(r.Root, path, fs.ModeDir)
	}
	if err != nil {
		return "", inRootError(path, err)
	}
	return located, nil
}

// resolveInRoot follows the links in path as if root were "/", and returns the real absolute path. The last component of
// path need not exist. An empty root stands for the whole file system.
func resolveInRoot(root, path string) (string, error) {
	const regularFile = 0
	if root == "" {
		return resolveUnrooted(path, regularFile)
	}
	realRoot, err := resolveUnrooted(root, regularFile)
	if err != nil {
		return "", &rootError{root, err}
	}
	return resolveBelow(realRoot, path, regularFile)
}

// resolveUnrooted returns the absolute path that path leads to, without links. For missingType, see resolveBelow.
func resolveUnrooted(path string, missingType fs.FileMode) (string, error) {
	if path != "" && !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = joinUncleaned(dir, path)
	}
	volume := filepath.VolumeName(path) // such as "C:" on Windows; empty elsewhere
	return resolveBelow(volume+"/", path[len(volume):], missingType)
}

// resolveBelow follows the links in path as if root were "/". The result begins with root, and has no links after that. A name
// that does not exist is taken for an empty file or directory, as missingType says.
func resolveBelow(root, path string, missingType fs.FileMode) (string, error) {
	top, err := openTop(root)
	if err != nil {
		return "", &rootError{root, err}
	}
	missing := &standIn{kind: missingType}
	start := stepWithPath{step: top, path: filepath.Clean(root), missing: missing}
	w := &walk{steps: []step{start}}
	defer w.close()
	if err := w.followPath(filepath.ToSlash(path)); err != nil {
		if missing.isUsed {
			// A directory on the path is missing. If the walk has taken it for a file, err would say "not a directory".
			return "", syscall.ENOENT
		}
		return "", err
	}
	return w.currentStep().(stepWithPath).path, nil
}

// standIn describes what a walk finds in place of a name that does not exist.
type standIn struct {
	kind   fs.FileMode
	isUsed bool
}

// stepWithPath is a step that keeps track of its path, for Resolve and Locate.
type stepWithPath struct {
	step
	path    string
	missing *standIn // shared by all steps of a walk
}

// lookUpChild looks name up in this directory, and returns it together with its full path. If name does not exist, it
// returns the stand-in instead of an error. That lets a path be resolved before its file is created.
func (s stepWithPath) lookUpChild(name string) (step, error) {
	child, err := s.step.lookUpChild(name)
	if errors.Is(err, fs.ErrNotExist) {
		s.missing.isUsed = true
		child, err = &archiveEntry{kind: s.missing.kind}, nil // a step that exists only in memory
	}
	if err != nil {
		return nil, err
	}
	return stepWithPath{step: child, path: filepath.Join(s.path, name), missing: s.missing}, nil
}
