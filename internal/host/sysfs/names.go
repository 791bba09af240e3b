package sysfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
)

// readNames lists the directory dir, and returns the sorted names for which keep is true. It fails with a TooManyError if there
// are more than limit such names, or more than entryLimit entries in all.
func readNames(fsys fs.FS, dir string, limit int, keep func(string) bool) ([]string, error) {
	f, err := fsys.Open(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	d, ok := f.(fs.ReadDirFile)
	if !ok {
		return nil, &fs.PathError{Op: "readdir", Path: dir, Err: errors.New("not a directory")}
	}
	var names []string
	const batchSize = 1024
	for seen := 0; ; {
		entries, err := nextNames(d, batchSize)
		for _, name := range entries {
			if keep(name) && !input.IsCompanion(name) { // skip the files ._NAME that macOS adds to a copy
				names = append(names, name)
			}
		}
		seen += len(entries)
		if len(names) > limit {
			return nil, &TooManyError{Dir: dir, Limit: limit}
		}
		if seen > entryLimit {
			return nil, &TooManyError{Dir: dir, Limit: entryLimit}
		}
		if err == io.EOF {
			slices.Sort(names)
			return names, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// nextNames returns the next names, at most n, in the open directory d, and io.EOF at its end. It prefers Readdirnames, because
// ReadDir may cost a system call for each entry.
func nextNames(d fs.ReadDirFile, n int) (names []string, err error) {
	if f, ok := d.(interface{ Readdirnames(n int) ([]string, error) }); ok {
		return f.Readdirnames(n)
	}
	entries, err := d.ReadDir(n)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names, err
}

// TooManyError reports more CPUs, nodes or entries than Linux can have.
type TooManyError struct {
	Dir   string
	Limit int
	// idTooLarge is set if the number in Dir's name is too large, rather than the count of its entries.
	idTooLarge bool
}

func (e *TooManyError) Error() string {
	if e.idTooLarge {
		return fmt.Sprintf("the number of %s is too large; Linux supports at most %d", e.Dir, e.Limit)
	}
	return fmt.Sprintf("%s has more than %d entries", e.Dir, e.Limit)
}

// matchNumbered returns a function that matches names as cadvisor's glob prefix*[0-9] does. For the prefix "node" that
// is node0, but also node_extra2.
func matchNumbered(prefix string) func(string) bool {
	return func(name string) bool {
		rest, ok := strings.CutPrefix(name, prefix)
		return ok && rest != "" && isDigit(rest[len(rest)-1])
	}
}

// leadingNumber returns the number that follows prefix in name, such as 12 for "cpu12" and the prefix "cpu". It ignores any
// text after the digits.
func leadingNumber(name, prefix string) (int, error) {
	return strconv.Atoi(leadingUint.FindString(strings.TrimPrefix(name, prefix)))
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
