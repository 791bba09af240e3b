package input

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
)

const (
	maxLinks = 40  // as Linux counts
	maxDepth = 255 // directories the walk keeps open; real paths have a dozen
)

// walk is the chain of directories from a root to the current place. Each step was
// looked up by name in the one before it. ".." drops the last step and never asks the
// file system, where a concurrent rename could make it lead outside the root.
type walk struct {
	steps []step // steps[0] is the root
}

// findInRoot walks to path as if root were "/".
func findInRoot(root, path string) (*walk, error) {
	top, err := openTop(root)
	if err != nil {
		return nil, &rootError{root, err}
	}
	w := &walk{steps: []step{top}}
	if err := w.followPath(filepath.ToSlash(path)); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

// followPath advances the walk along path, following symbolic links without leaving the root.
func (w *walk) followPath(path string) error {
	if path == "" {
		return syscall.ENOENT
	}
	links := 0
	rest := path
	// The text of a link is put in front of rest. The last callerBytes of rest come from path, and what precedes them
	// comes from a link, whose text is target. That tells a dangling link from a missing name in path itself.
	callerBytes, target := len(rest), ""
	for rest != "" {
		fromCaller := len(rest) <= callerBytes
		name, after, more := strings.Cut(rest, "/")
		if name == "" || name == "." {
			rest = after
			continue
		}
		if name == ".." {
			w.stepUp()
			rest = after
			continue
		}
		if len(w.steps) > maxDepth {
			return syscall.ENAMETOOLONG
		}
		next, err := w.currentStep().lookUpChild(name)
		if err != nil {
			if !fromCaller && errors.Is(err, fs.ErrNotExist) {
				return &danglingError{target}
			}
			return err
		}
		if next.mode()&fs.ModeSymlink == 0 {
			if more && !next.mode().IsDir() {
				next.close()
				return syscall.ENOTDIR
			}
			w.steps = append(w.steps, next)
			rest = after
			continue
		}
		text, err := next.linkTarget()
		next.close()
		if err != nil {
			return err
		}
		links++
		if links > maxLinks {
			return syscall.ELOOP
		}
		if text == "" {
			return syscall.ENOENT // as Linux does; it cannot create such a link
		}
		if fromCaller {
			target, callerBytes = text, len(after)
		}
		text = filepath.ToSlash(text[len(filepath.VolumeName(text)):])
		if strings.HasPrefix(text, "/") {
			w.backTo(1)
		}
		rest = text
		if more {
			rest += "/" + after
		}
	}
	return nil
}

func (w *walk) currentStep() step { return w.steps[len(w.steps)-1] }

// stepUp goes up one directory; above the root there is only the root.
func (w *walk) stepUp() { w.backTo(max(1, len(w.steps)-1)) }

// backTo keeps the first n steps, and closes the others.
func (w *walk) backTo(n int) {
	for _, s := range w.steps[n:] {
		s.close()
	}
	w.steps = w.steps[:n]
}

func (w *walk) mode() fs.FileMode { return w.currentStep().mode() }

func (w *walk) stat() (status, error) { return w.currentStep().stat() }

func (w *walk) open() (file, error) { return w.currentStep().open() }

func (w *walk) linkTarget() (string, error) { return w.currentStep().linkTarget() }

// close closes all steps, including the root.
func (w *walk) close() { w.backTo(0) }

// rootError reports that the root directory itself cannot be opened.
type rootError struct {
	root string
	err  error
}

func (e *rootError) Error() string { return e.err.Error() }

func (e *rootError) Unwrap() error { return e.err }
