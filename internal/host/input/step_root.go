package input

import (
	"io/fs"
	"os"
	"path"
)

// rootStep is the step for systems other than Linux: a path within an os.Root. Each lookup starts again at the root,
// and os.Root refuses any that leads outside.
type rootStep struct {
	root *os.Root
	name string // from the root, free of links when it was looked up
	kind fs.FileMode
}

// openRootStep opens dir as an os.Root, as the first step of a walk.
func openRootStep(dir string) (step, error) {
	root, err := os.OpenRoot(dir + "/") // without the slash, a pipe would block
	if err != nil {
		return nil, err
	}
	return &rootStep{root: root, name: ".", kind: fs.ModeDir}, nil
}

func (s *rootStep) mode() fs.FileMode { return s.kind }

func (s *rootStep) stat() (status, error) {
	info, err := s.root.Lstat(s.name)
	if err != nil {
		return status{}, err
	}
	return statusOf(info), nil
}

// lookUpChild finds name in this directory with Lstat, so without following a link.
func (s *rootStep) lookUpChild(name string) (step, error) {
	full := path.Join(s.name, name)
	info, err := s.root.Lstat(full)
	if err != nil {
		return nil, err
	}
	return &rootStep{root: s.root, name: full, kind: info.Mode().Type()}, nil
}

func (s *rootStep) linkTarget() (string, error) { return s.root.Readlink(s.name) }

func (s *rootStep) open() (file, error) {
	f, err := s.root.OpenFile(s.name, os.O_RDONLY|openFlags, 0)
	return osFile{f}, err
}

// close closes the os.Root if s is the first step, which owns it. For other steps it does nothing.
func (s *rootStep) close() {
	if s.name == "." {
		s.root.Close()
	}
}
