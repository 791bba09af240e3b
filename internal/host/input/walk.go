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

// followPath advances the walk along path, one component at a time. It follows symbolic links without leaving the root. If
// the target of a link does not exist, the error is a *danglingError.
func (w *walk) followPath(path string) error {
	if path == "" {
		return syscall.ENOENT
	}
	rest := remainingPath{text: path, originalBytes: len(path)}
	for rest.text != "" {
		name := rest.next()
		switch name {
		case "", ".":
			continue
		case "..":
			w.stepUp()
			continue
		}
		if err := w.stepInto(name, &rest); err != nil {
			return err
		}
	}
	return nil
}

// stepInto advances the walk to name, the component that was just taken from rest. If name is a symbolic link, the link's
// target is put in front of rest instead, to be walked next.
func (w *walk) stepInto(name string, rest *remainingPath) error {
	if len(w.steps) > maxDepth {
		return syscall.ENAMETOOLONG
	}
	child, err := w.currentStep().lookUpChild(name)
	if err != nil {
		if rest.inLink && errors.Is(err, fs.ErrNotExist) {
			return &danglingError{rest.outerTarget}
		}
		return err
	}
	if child.mode()&fs.ModeSymlink != 0 {
		defer child.close()
		return w.expandLink(child, rest)
	}
	if rest.slashFollows && !child.mode().IsDir() {
		child.close()
		return syscall.ENOTDIR
	}
	w.steps = append(w.steps, child)
	return nil
}

// expandLink puts the target of a symbolic link in front of rest, the part of the path that is still to be walked. For example,
// if the walk of a/b finds that a links to x/y, it goes on with x/y/b. If the target is absolute, the walk goes back to its root.
func (w *walk) expandLink(link step, rest *remainingPath) error {
	target, err := link.linkTarget()
	if err != nil {
		return err
	}
	rest.linksFollowed++
	if rest.linksFollowed > maxLinks {
		return syscall.ELOOP
	}
	if target == "" {
		return syscall.ENOENT // Linux gives the same error for an empty target
	}
	if !rest.inLink { // the original path names this link, and not the target of another link
		rest.outerTarget = target // for the error message, in case the link leads nowhere
		rest.originalBytes = len(rest.text)
	}
	target = filepath.ToSlash(target[len(filepath.VolumeName(target)):]) // on Windows, this drops the drive
	if strings.HasPrefix(target, "/") {
		w.backTo(1) // only the root
	}
	if rest.slashFollows {
		target += "/"
	}
	rest.text = target + rest.text
	return nil
}

// remainingPath is the part of a path that a walk has not followed yet. The target of each link is put in front of it.
type remainingPath struct {
	text          string
	originalBytes int    // this many bytes at the end of text come from the original path, and not from a link
	outerTarget   string // the target of the latest link that the original path itself names
	linksFollowed int

	// These describe the component that next has returned last.
	inLink       bool // it comes from the target of a link
	slashFollows bool // so it must be a directory
}

// next removes the first component from the path and returns it. It also records whether that component comes from the target of
// a link (p.inLink), and whether a slash follows it (p.slashFollows).
func (p *remainingPath) next() (name string) {
	p.inLink = len(p.text) > p.originalBytes // the targets of links come first in text, and the rest of the original path last
	name, p.text, p.slashFollows = strings.Cut(p.text, "/")
	return name
}

func (w *walk) currentStep() step { return w.steps[len(w.steps)-1] }

// stepUp goes up one directory, for "..". At the root it stays there.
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
