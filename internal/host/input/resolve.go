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
	resolved, err := resolve(r.Root, path)
	if err != nil {
		return "", inRootError(path, err)
	}
	return resolved, nil
}

func resolve(root, path string) (string, error) {
	if root == "" {
		if path != "" && !filepath.IsAbs(path) {
			dir, err := os.Getwd()
			if err != nil {
				return "", err
			}
			path = join(dir, path)
		}
		volume := filepath.VolumeName(path)
		root, path = volume+"/", path[len(volume):]
	} else {
		resolved, err := resolve("", root)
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
	w := &walk{way: []step{located{top, filepath.Clean(root), &missing}}}
	defer w.close()
	switch err := w.follow(filepath.ToSlash(path)); {
	case err == nil:
		return w.here().(located).path, nil
	case missing != "":
		return "", syscall.ENOENT // the path continues behind the missing name
	default:
		return "", err
	}
}

// located is a step that knows its path. It takes a missing name for an empty file.
type located struct {
	step
	path    string
	missing *string // the path of that file
}

func (l located) child(name string) (step, error) {
	path := filepath.Join(l.path, name)
	next, err := l.step.child(name)
	if errors.Is(err, fs.ErrNotExist) {
		next, err, *l.missing = &archived{}, nil, path
	}
	return located{next, path, l.missing}, err
}
