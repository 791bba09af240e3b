package host

import (
	"archive/tar"
	"bufio"
	"bytes"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/host/unpack"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// maxState bounds a file in an archive: the state files of 5,000 pods have 9 MiB.
const maxState = 16 << 20

const (
	errNested input.Gap = "is an archive inside an archive: unpack the outer one"
	errLog    input.Gap = "is a log, which is not read from an archive"
	errBinary input.Gap = "is too large: of a binary in an archive, only the version is read"
)

// contentToHold reads a member of an archive, and returns what to keep of it in memory. That is the whole content,
// since a systemd unit later in the archive may name any file. But pod logs, nested archives and oversized files become
// gaps, and of a large binary only the first bytes and the version are kept.
func contentToHold(h *tar.Header, content io.Reader) (held input.Held, err error) {
	if h.Typeflag == tar.TypeDir {
		return held, nil
	}
	held.Priority = priorityOf(h.Name)
	switch {
	case h.Size == 0 || h.Typeflag == tar.TypeLink || !h.FileInfo().Mode().IsRegular():
		return held, nil
	case IsArchive(h.Name):
		held.Gap = errNested
	case strings.Contains(h.Name, "/var/log/pods/"):
		held.Gap = errLog
	case held.Priority == input.Essential:
		held.Gap = input.GapIfUnreadable(h, maxState)
	default:
		held.Gap = input.GapIfUnreadable(h, launch.MaxBinary)
	}
	if held.Gap != "" {
		return held, nil
	}
	if !isInSystemDir(h.Name) && !isStateName(path.Base(h.Name)) {
		var nested bool
		content, nested = peekForArchive(content, h.Size)
		if nested {
			held.Gap = errNested
			return held, nil
		}
	}
	if h.Size > config.MaxSize && held.Priority != input.Essential {
		head := make([]byte, 512)
		if _, err := io.ReadFull(content, head); err != nil {
			return held, err
		}
		content = io.MultiReader(bytes.NewReader(head), content)
		if isBinary := bytes.IndexByte(head, 0) >= 0; isBinary {
			held.Bytes, held.Gap = slices.Concat(head, []byte("\x00"+launch.ScanVersion(content)+"\x00")), errBinary
			return held, nil
		}
		limit := int64(maxOrdinary)
		if held.Priority == input.Preferred {
			limit = maxState
		}
		held.Gap = input.GapIfUnreadable(h, limit)
		if held.Gap != "" {
			return held, nil
		}
	}
	held.Bytes = make([]byte, h.Size)
	_, err = io.ReadFull(content, held.Bytes)
	return held, err
}

// isInSystemDir reports whether a path leads through a directory such as usr. What is packed there belongs to a node,
// and there can be thousands of such files.
func isInSystemDir(name string) bool {
	for dir := range strings.SplitSeq(path.Dir(name), "/") {
		if dir == "lib" || slices.Contains(systemDirs, dir) {
			return true
		}
	}
	return false
}

// peekForArchive reports whether a member is an archive itself. If not, it returns a reader of all its content.
func peekForArchive(content io.Reader, size int64) (whole io.Reader, isArchive bool) {
	const enough = 1 << 20 // for the first block of any compression
	in := bufio.NewReaderSize(content, int(min(size, unpack.HeadSize)))
	if head, _ := in.Peek(in.Size()); !unpack.Recognize(head) {
		return in, false
	}
	in = bufio.NewReaderSize(in, int(min(size, enough)))
	start, _ := in.Peek(in.Size())
	return in, unpack.IsArchive(bytes.NewReader(start))
}

// preferredPaths are parts of the paths that are dropped last from a node that does not fit into
// memory, such as a full sos report. They do not limit what Read can use.
var preferredPaths = []string{"/etc/", "/systemd/system/", "/bin/k", "/kubelet/config", "/kubeadm", "/config.json", "/checkpoint.json", "/cdi/",
	"/proc/cpuinfo", "/proc/meminfo", "/sys/devices/system/", "/sys/fs/cgroup/", "/sos_commands/dpkg/", "/sos_commands/rpm/"}

// priorityOf says how long an archive's member is kept when memory is short: state files, the fix log and the
// manifest are essential, and preferredPaths come next.
func priorityOf(name string) input.Priority {
	switch {
	case looksLikeStateFile(name) || strings.HasSuffix(name, "/"+rewrite.Log) || strings.HasSuffix(name, manifestFile):
		return input.Essential
	case slices.ContainsFunc(preferredPaths, func(part string) bool { return strings.Contains(name, part) }):
		return input.Preferred
	}
	return input.Ordinary
}
