package rewrite

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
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
	isDir := stat.Mode&unix.S_IFMT == unix.S_IFDIR
	switch {
	case has(unix.STATX_ATTR_IMMUTABLE):
		state, command = "immutable", "chattr -i"
	case has(unix.STATX_ATTR_APPEND):
		state, command = "append-only", "chattr -a"
	case has(unix.STATX_ATTR_MOUNT_ROOT) && !isDir: // files can still be renamed within a mounted directory
		state, command = "a mount point", "umount"
	default:
		return nil
	}
	return fmt.Errorf("%q is %s; first run sudo %s %s", path, state, command, termtext.ShellPath(path))
}

// copyAttributes copies the owner and the extended attributes from a path to an open file. info describes the file at that path.
// Those attributes include the SELinux label and ACLs. A value that is already right is not set again, because setting it may be
// forbidden.
func copyAttributes(from string, info fs.FileInfo, to *os.File) error {
	current, err := to.Stat()
	if err != nil {
		return err
	}
	want, have := info.Sys().(*syscall.Stat_t), current.Sys().(*syscall.Stat_t)
	if want.Uid != have.Uid || want.Gid != have.Gid {
		if err := to.Chown(int(want.Uid), int(want.Gid)); err != nil {
			return fmt.Errorf("cannot keep the owner %d:%d of %q: %w", want.Uid, want.Gid, from, err)
		}
	}
	if err := copyXattrs(from, int(to.Fd())); err != nil {
		return fmt.Errorf("cannot keep the extended attributes of %q: %w", from, err)
	}
	return nil
}

// copyXattrs copies the extended attributes from a path to a file descriptor, without following a link at that path. It does
// nothing if the file system has no extended attributes.
func copyXattrs(from string, to int) error {
	names, err := readWithGrowingBuffer(func(buf []byte) (int, error) { return unix.Llistxattr(from, buf) })
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return err
	}
	for name := range strings.SplitSeq(string(names), "\x00") {
		// IMA and EVM attributes are signatures of the old file, and would be wrong for the new one.
		isSignature := name == "security.ima" || name == "security.evm"
		if name == "" || isSignature {
			continue
		}
		if err := copyXattr(from, to, name); err != nil {
			return err
		}
	}
	return nil
}

// copyXattr copies one extended attribute between files, unless the target has that value already or the source has
// lost it.
func copyXattr(from string, to int, name string) error {
	want, err := readWithGrowingBuffer(func(buf []byte) (int, error) { return unix.Lgetxattr(from, name, buf) })
	if errors.Is(err, syscall.ENODATA) {
		return nil // the attribute was removed after it was listed
	}
	if err != nil {
		return err
	}
	have, err := readWithGrowingBuffer(func(buf []byte) (int, error) { return unix.Fgetxattr(to, name, buf) })
	if err == nil && bytes.Equal(have, want) {
		return nil
	}
	return unix.Fsetxattr(to, name, want, 0)
}

// readWithGrowingBuffer returns the bytes that get, a system call such as getxattr, writes into its buffer. As long as get
// fails with ERANGE, which means that the buffer is too small, it is called again with a larger one.
func readWithGrowingBuffer(get func([]byte) (int, error)) ([]byte, error) {
	const maxSize = 1 << 20 // the kernel's own limits are 64 KiB
	for size := 256; ; size *= 4 {
		buf := make([]byte, size)
		n, err := get(buf)
		if err == nil {
			return buf[:n], nil
		}
		if !errors.Is(err, syscall.ERANGE) || size > maxSize {
			return nil, err
		}
	}
}
