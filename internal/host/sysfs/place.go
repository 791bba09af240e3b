package sysfs

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// attributeDir is a directory of sys whose files are read one after the other. It is
// opened once, because on a large machine resolving each file's path is most of the work.
type attributeDir struct {
	path string // below sys
	fsys fs.FS
	err  error // why it cannot be entered
}

// openAttributes opens a directory below /sys to read its files. If that fails, each read returns the error. The
// caller closes the result.
func (r *reader) openAttributes(path string) attributeDir {
	sysDir, ok := r.sys.(*Dir)
	if !ok { // /sys is not a real directory, but for example in an archive
		inner, err := fs.Sub(r.sys, path)
		return attributeDir{path: path, fsys: inner, err: err}
	}
	// The directory of all CPUs is kept open, because opening a path relative to it takes fewer system calls.
	if rest, ok := strings.CutPrefix(path, cpuDir+"/"); ok && r.cpus != nil {
		inner, err := r.cpus.OpenRoot(asDir(rest))
		if err == nil {
			return attributeDir{path: path, fsys: &Dir{inner, sysDir.denied}}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return attributeDir{path: path, err: err}
		}
		// After any other error, as for a link that leaves the directory of the CPUs, try again from /sys.
	}
	inner, err := sysDir.root.OpenRoot(asDir(path))
	if err != nil {
		return attributeDir{path: path, err: sysDir.recordDenial(err)}
	}
	return attributeDir{path: path, fsys: &Dir{inner, sysDir.denied}}
}

// close closes the directory of the CPUs, which the reader keeps open.
func (r *reader) close() {
	if r.cpus != nil {
		r.cpus.Close()
	}
}

// close closes the directory if openAttributes opened a handle for it.
func (p attributeDir) close() {
	if d, ok := p.fsys.(*Dir); ok {
		d.Close()
	}
}

// readText reads a file and trims white space. Its error is
// fs.ErrNotExist if there is no such file.
func (p attributeDir) readText(name string) (string, error) {
	var blob []byte
	err := p.err
	if err == nil {
		blob, err = readFile(p.fsys, name, attributeLimit)
	}
	if err != nil {
		return "", fmt.Errorf("/sys/%s/%s: %w", p.path, name, withoutPath(err))
	}
	return strings.TrimSpace(string(blob)), nil
}

// The forms in which cadvisor reads numbers. The first group is the number; the last three ignore what follows.
var (
	wholeInt    = regexp.MustCompile(`^([-+]?\d+)$`)
	leadingInt  = regexp.MustCompile(`^([-+]?\d+)`)
	leadingUint = regexp.MustCompile(`^(\d+)`)
	leadingKiB  = regexp.MustCompile(`^(\d+)K`)
)

// readInt reads a number from the file name in this directory. The file's text must match form, whose first group is the
// number.
func (p attributeDir) readInt(name string, form *regexp.Regexp) (int, error) {
	text, err := p.readText(name)
	if err != nil {
		return 0, err
	}
	if m := form.FindStringSubmatch(text); m != nil {
		if n, err := strconv.Atoi(m[1]); err == nil {
			return n, nil
		}
	}
	return 0, fmt.Errorf("/sys/%s/%s: %q is not a number", p.path, name, termtext.Clip(text))
}
