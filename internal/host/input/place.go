package input

import (
	"io/fs"
	"os"
)

// place is the result of looking up a path: a file, a directory or a symbolic link, which can then be examined or
// opened. The lookup does not open it for reading, and so has no side effects.
type place interface {
	mode() fs.FileMode // type bits only
	stat() (status, error)
	open() (file, error)
	linkTarget() (string, error) // of a symbolic link; anything else has none
	close()
}

// step is a place inside a root, found by looking up one path component; a walk is a chain of steps. Neither
// lookUpChild nor open ever follows a symbolic link out of the root.
type step interface {
	place
	lookUpChild(name string) (step, error) // name is one component, never "." or ".."
}

// unrootedPlace is a place that was looked up without a root, so that the operating system has resolved its links.
type unrootedPlace struct {
	path string
	info fs.FileInfo
}

// findUnrooted looks path up with os.Stat, following links. A link to nothing gives a *danglingError.
func findUnrooted(path string) (place, error) {
	info, err := os.Stat(path)
	if os.IsNotExist(err) {
		if target, linkErr := os.Readlink(path); linkErr == nil {
			return nil, &danglingError{target}
		}
	}
	if err != nil {
		return nil, err
	}
	return unrootedPlace{path, info}, nil
}

func (p unrootedPlace) mode() fs.FileMode { return p.info.Mode().Type() }

func (p unrootedPlace) stat() (status, error) { return statusOf(p.info), nil }

func (p unrootedPlace) open() (file, error) { return openFile(p.path) }

func (p unrootedPlace) linkTarget() (string, error) { return os.Readlink(p.path) }

// close does nothing: the lookup opened nothing.
func (p unrootedPlace) close() {}
