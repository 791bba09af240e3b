package rewrite

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// checkNotProtected returns an error if path is immutable, append-only or a mounted file, so that the kernel forbids a
// rename over it or within it. The error names the command that lifts the protection.
func checkNotProtected(path string) error {
	var stat unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_TYPE, &stat); err != nil {
		return nil // a missing file has no attributes, and a write reports any other fault
	}
	has := func(attribute uint64) bool { return stat.Attributes&attribute != 0 }
	var state, command string
	switch isDir := stat.Mode&unix.S_IFMT == unix.S_IFDIR; {
	case has(unix.STATX_ATTR_IMMUTABLE):
		state, command = "immutable", "chattr -i"
	case has(unix.STATX_ATTR_APPEND):
		state, command = "append-only", "chattr -a"
	case has(unix.STATX_ATTR_MOUNT_ROOT) && !isDir:
		state, command = "a mount point", "umount"
	default:
		return nil
	}
	return fmt.Errorf("%q is %s; first run sudo %s %s", path, state, command, termtext.ShellPath(path))
}

// copyAttributes gives a file the owner and the extended attributes of another: the
// SELinux label, ACLs, and the user's own. What is there already is not set again, as
// setting a label may be forbidden even where keeping it is not.
func copyAttributes(from, to string) error {
	var want, have syscall.Stat_t
	if err := errors.Join(syscall.Stat(from, &want), syscall.Stat(to, &have)); err != nil {
		return &os.PathError{Op: "stat", Path: from, Err: err}
	}
	if want.Uid != have.Uid || want.Gid != have.Gid {
		if err := os.Chown(to, int(want.Uid), int(want.Gid)); err != nil {
			return fmt.Errorf("cannot keep the owner %d:%d of %q: %w", want.Uid, want.Gid, from, err)
		}
	}
	names, err := readWithGrowingBuffer(func(buf []byte) (int, error) { return syscall.Listxattr(from, buf) })
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	for name := range strings.FieldsFuncSeq(string(names), func(r rune) bool { return r == 0 }) {
		// IMA and EVM attributes are signatures of the old file, and would be wrong for the new one.
		if err == nil && name != "security.ima" && name != "security.evm" {
			err = copyXattr(from, to, name)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot keep the extended attributes of %q: %w", from, err)
	}
	return nil
}

// copyXattr copies one extended attribute between files, unless the target has that value already or the source has
// lost it.
func copyXattr(from, to, name string) error {
	get := func(path string) ([]byte, error) {
		return readWithGrowingBuffer(func(buf []byte) (int, error) { return syscall.Getxattr(path, name, buf) })
	}
	want, err := get(from)
	if errors.Is(err, syscall.ENODATA) {
		return nil // removed since
	}
	have, haveErr := get(to)
	alreadySet := haveErr == nil && bytes.Equal(have, want)
	if err != nil || alreadySet {
		return err
	}
	return syscall.Setxattr(to, name, want, 0)
}

// readWithGrowingBuffer calls get with a larger buffer until the answer fits.
func readWithGrowingBuffer(get func([]byte) (int, error)) ([]byte, error) {
	const most = 1 << 20 // the kernel's own limits are 64 KiB
	for size := 256; ; size *= 4 {
		buf := make([]byte, size)
		n, err := get(buf)
		if err == nil {
			return buf[:n], nil
		}
		if !errors.Is(err, syscall.ERANGE) || size > most {
			return nil, err
		}
	}
}
