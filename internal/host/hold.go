package host

import (
	"archive/tar"
	"bytes"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// maxState bounds a file in an archive: the state files of 5,000 pods have 9 MiB.
const maxState = 16 << 20

const (
	errNested input.Gap = "is an archive inside an archive: unpack the outer one"
	errLog    input.Gap = "is a log, which is not read from an archive"
	errBinary input.Gap = "is too large: of a binary in an archive, only the version is read"
)

// contentToHold returns what is kept in memory of an archive's member. A unit that comes later can
// name any path, so every file is kept that is not too large, and the version of every binary.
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
	if h.Size > config.MaxSize && held.Priority != input.Essential {
		head := make([]byte, 512)
		if _, err := io.ReadFull(content, head); err != nil {
			return held, err
		}
		content = io.MultiReader(bytes.NewReader(head), content)
		if bytes.IndexByte(head, 0) >= 0 {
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

// preferredPaths are parts of the paths that are dropped last from a node that does not fit into
// memory, such as a full sos report. They do not limit what Read can use.
var preferredPaths = []string{"/etc/", "/systemd/system/", "/bin/k", "/kubelet/config", "/kubeadm", "/config.json", "/checkpoint.json",
	"/proc/cpuinfo", "/proc/meminfo", "/sys/devices/system/", "/sys/fs/cgroup/", "/sos_commands/dpkg/", "/sos_commands/rpm/"}

// priorityOf says how long an archive's member is kept when memory is short: state files, the fix log and the
// manifest are essential, and preferredPaths come next.
func priorityOf(name string) input.Priority {
	switch {
	case isState(name) || strings.HasSuffix(name, "/"+rewrite.Log) || strings.HasSuffix(name, manifestFile):
		return input.Essential
	case slices.ContainsFunc(preferredPaths, func(part string) bool { return strings.Contains(name, part) }):
		return input.Preferred
	}
	return input.Ordinary
}
