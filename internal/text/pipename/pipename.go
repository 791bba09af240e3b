// Package pipename recognises the paths by which a shell passes input to one command. Another command cannot read the
// same input at such a path.
package pipename

import (
	"strconv"
	"strings"
)

// Is reports whether path stands for standard input, or for a descriptor such as that of <(COMMAND).
func Is(path string) bool {
	_, ok := Descriptor(path)
	return ok
}

// IsStdin reports whether path is "-", or another name of standard input.
func IsStdin(path string) bool {
	descriptor, ok := Descriptor(path)
	return ok && descriptor == 0
}

// Descriptor returns the file descriptor that path stands for, such as 63 for /dev/fd/63. It excludes standard output and
// standard error, because reading a command's own output would never end.
func Descriptor(path string) (descriptor int, ok bool) {
	if path == "-" || path == "/dev/stdin" {
		return 0, true
	}
	for _, dir := range []string{"/dev/fd/", "/proc/self/fd/"} {
		if number, found := strings.CutPrefix(path, dir); found {
			n, err := strconv.ParseUint(number, 10, 31)
			return int(n), err == nil && n != 1 && n != 2
		}
	}
	return 0, false
}
