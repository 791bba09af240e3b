package sysfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	pathpkg "path"
	"strconv"
	"strings"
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
	d, ok := r.sys.(*Dir)
	if !ok {
		inner, err := fs.Sub(r.sys, path)
		return attributeDir{path: path, fsys: inner, err: err}
	}
	if base, rest, ok := r.cpuDirShortcut(d, path); ok {
		inner, err := base.OpenRoot(rest)
		if err == nil {
			return attributeDir{path: path, fsys: &Dir{inner, d.denied}}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return attributeDir{path: path, err: err}
		}
		// For any other error, the full path decides.
	}
	inner, err := d.root.OpenRoot(path)
	if err != nil {
		return attributeDir{path: path, err: d.recordDenial(err)}
	}
	return attributeDir{path: path, fsys: &Dir{inner, d.denied}}
}

// cpuDirShortcut finds a faster way to open path, if that lies in the directory of a CPU: base is devices/system/cpu,
// already open, and rest is the path from there. It also recognises the kernel's link from a NUMA node to its CPU. ok
// is false for any other path.
func (r *reader) cpuDirShortcut(d *Dir, path string) (base *os.Root, rest string, ok bool) {
	rest, ok = strings.CutPrefix(path, cpuDir+"/")
	if ok {
		base = r.cachedRoot(d, cpuDir)
		return base, rest, base != nil
	}
	node, rest, ok := strings.Cut(strings.TrimPrefix(path, nodeDir+"/"), "/")
	if !ok || !strings.HasPrefix(path, nodeDir+"/") || !strings.HasPrefix(rest, "cpu") || !r.isLinkFree(d, nodeDir+"/"+node) {
		return nil, "", false
	}
	cpu, _, _ := strings.Cut(rest, "/")
	dir := r.cachedRoot(d, nodeDir+"/"+node)
	if dir == nil {
		return nil, "", false
	}
	if to, err := dir.Readlink(cpu); err != nil || to != "../../cpu/"+cpu {
		return nil, "", false
	}
	base = r.cachedRoot(d, cpuDir)
	return base, rest, base != nil
}

// cachedRoot returns the open directory at path within d, or nil if it cannot be opened. The directory stays open for
// later calls until the reader is closed.
func (r *reader) cachedRoot(d *Dir, path string) *os.Root {
	root, known := r.openRoots[path]
	if !known {
		root, _ = d.root.OpenRoot(path)
		r.openRoots[path] = root
	}
	return root
}

// isLinkFree reports whether no part of path is a link, so that ".." leads to its
// parent.
func (r *reader) isLinkFree(d *Dir, path string) bool {
	linkFree, known := r.linkFree[path]
	if !known {
		linkFree = true
		for at := path; linkFree && at != "."; at = pathpkg.Dir(at) {
			info, err := d.root.Lstat(at)
			linkFree = err == nil && info.IsDir()
		}
		r.linkFree[path] = linkFree
	}
	return linkFree
}

// close closes the directories that cachedRoot keeps open.
func (r *reader) close() {
	for _, root := range r.openRoots {
		if root != nil {
			root.Close()
		}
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
	blob, err := []byte(nil), p.err
	if err == nil {
		blob, err = readFile(p.fsys, name, attributeLimit)
	}
	if err != nil {
		return "", fmt.Errorf("/sys/%s/%s: %w", p.path, name, withoutPath(err))
	}
	return strings.TrimSpace(string(blob)), nil
}

// readInt reads a file that holds only an integer.
func (p attributeDir) readInt(name string) (int, error) {
	text, err := p.readText(name)
	if err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("/sys/%s/%s: %q is no number", p.path, name, clipForMessage(text))
	}
	return n, nil
}

// readLeadingUint reads the number at the beginning of a file. The unit must follow it,
// and the rest is ignored.
func (p attributeDir) readLeadingUint(name, unit string) (uint64, error) {
	text, err := p.readText(name)
	if err != nil {
		return 0, err
	}
	end := countLeadingDigits(text)
	n, err := strconv.ParseUint(text[:end], 10, 63)
	if err != nil || !strings.HasPrefix(text[end:], unit) {
		return 0, fmt.Errorf("/sys/%s/%s: %q is no number", p.path, name, clipForMessage(text))
	}
	return n, nil
}

// readLeadingInt is readLeadingUint for a number without a unit that may have a sign.
func (p attributeDir) readLeadingInt(name string) (int, error) {
	text, err := p.readText(name)
	if err != nil {
		return 0, err
	}
	sign := 0
	if strings.HasPrefix(text, "-") || strings.HasPrefix(text, "+") {
		sign = 1
	}
	n, err := strconv.Atoi(text[:sign+countLeadingDigits(text[sign:])])
	if err != nil {
		return 0, fmt.Errorf("/sys/%s/%s: %q is no number", p.path, name, clipForMessage(text))
	}
	return n, nil
}

// countLeadingDigits is how many digits text begins with.
func countLeadingDigits(text string) int {
	n := 0
	for n < len(text) && '0' <= text[n] && text[n] <= '9' {
		n++
	}
	return n
}

// clipForMessage cuts text to 64 bytes and an ellipsis, for quoting in a message.
func clipForMessage(text string) string {
	const most = 64
	if len(text) <= most {
		return text
	}
	return text[:most] + "…"
}
