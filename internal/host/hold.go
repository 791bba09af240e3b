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
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/host/unpack"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// maxState is the most bytes that a state file, or any other file, may have if it is read from an archive or packed into one. A
// larger binary is still scanned for its version. maxState also limits the backups of cpu_manager_state together. For
// comparison, the state files of 5,000 pods have 9 MiB.
const maxState = 16 << 20

const (
	errNested input.Gap = "is an archive inside an archive; unpack the outer one"
	errLog    input.Gap = "is a log, and ckpt does not read logs from an archive"
	errBinary input.Gap = "is too large, and is not text; ckpt reads only the version of such a file in an archive"
)

// contentToHold reads a member of an archive, and returns what to keep of it in memory. Normally that is the whole content,
// since a systemd unit later in the archive may name any file.
//
// Of pod logs, nested archives and oversized files it keeps nothing, and the result's Gap says why. Of a large binary it
// keeps only the first bytes and the Kubernetes version.
func contentToHold(header *tar.Header, content io.Reader) (held input.Held, err error) {
	if header.Typeflag == tar.TypeDir {
		return held, nil
	}
	held.Priority = priorityOf(header.Name)
	hasContent := header.Size != 0 && header.Typeflag != tar.TypeLink && header.FileInfo().Mode().IsRegular()
	switch {
	case !hasContent:
		return held, nil
	case IsArchive(header.Name):
		held.Gap = errNested
		return held, nil
	case strings.Contains(header.Name, "/var/log/pods/"):
		held.Gap = errLog
		return held, nil
	}
	content, nested := peekForArchive(header, content)
	switch {
	case nested:
		held.Gap = errNested
	case held.Priority == input.Essential:
		// An essential file, such as a state file, is kept whole up to its size limit. The Gap stays empty for a readable file.
		held.Gap = input.GapIfUnreadable(header, maxState)
	default:
		// Any other file may be the kubelet's binary, so the limit is high. largeContentToHold applies a lower limit to text.
		held.Gap = input.GapIfUnreadable(header, launch.MaxBinary)
	}
	if held.Gap != "" {
		return held, nil
	}
	if header.Size > config.MaxSize && held.Priority != input.Essential {
		return largeContentToHold(header, content, held.Priority)
	}
	held.Bytes = make([]byte, header.Size)
	_, err = io.ReadFull(content, held.Bytes)
	return held, err
}

// largeContentToHold reads an archive member that is larger than any configuration file, and returns what to keep of it in
// memory. Of a binary, that is only the first bytes and the Kubernetes version. Text is kept whole, unless it exceeds the size
// limit for its priority. If anything is left out, the result's Gap says why.
func largeContentToHold(header *tar.Header, content io.Reader, priority input.Priority) (held input.Held, err error) {
	held.Priority = priority
	const headSize = 512
	head := make([]byte, headSize)
	if _, err := io.ReadFull(content, head); err != nil {
		return held, err
	}
	content = io.MultiReader(bytes.NewReader(head), content)
	if isBinary := bytes.IndexByte(head, 0) >= 0; isBinary {
		version := launch.ScanVersion(content)
		held.Bytes = slices.Concat(head, []byte("\x00"+version+"\x00")) // in this form, ScanVersion finds it again
		held.Gap = errBinary
		return held, nil
	}
	limit := int64(maxOrdinary)
	if priority == input.Preferred {
		limit = maxState
	}
	held.Gap = input.GapIfUnreadable(header, limit)
	if held.Gap != "" {
		return held, nil
	}
	held.Bytes = make([]byte, header.Size)
	_, err = io.ReadFull(content, held.Bytes)
	return held, err
}

// compressedTrees are where a system has thousands of compressed files, such as manuals and kernel modules.
var compressedTrees = []string{"/usr/share/", "/lib/modules/", "/lib/firmware/"}

// peekForArchive reports whether the archive member h is itself an archive. It has to read the start of content for that,
// so for a member that is no archive it returns a new reader of the whole content.
//
// Below compressedTrees, such as /usr/share, every compressed file counts as an archive, because looking into each of them
// would take too long.
func peekForArchive(h *tar.Header, content io.Reader) (whole io.Reader, isArchive bool) {
	if IsStateName(path.Base(h.Name)) {
		return content, false // it is judged as a state file, whatever it contains
	}
	buffered := bufio.NewReaderSize(content, int(min(h.Size, unpack.HeadSize)))
	head, _ := buffered.Peek(buffered.Size())
	if slices.ContainsFunc(compressedTrees, func(tree string) bool { return strings.Contains(h.Name, tree) }) {
		return buffered, sniff.Guess(head).IsPacked()
	}
	if !unpack.Recognize(head) {
		return buffered, false
	}
	// A compressed file need not be an archive, so decompress its start to see.
	const enough = 1 << 20 // bytes, for the first block of any compression
	buffered = bufio.NewReaderSize(buffered, int(min(h.Size, enough)))
	start, _ := buffered.Peek(buffered.Size())
	return buffered, unpack.IsArchive(bytes.NewReader(start))
}

// preferredPaths mark the files that ckpt is likely to need: a file whose path contains one of these strings. If a node does not
// fit into memory, as with a full sos report, other files are dropped first. The list does not restrict what ckpt may read.
var preferredPaths = []string{"/etc/", "/systemd/system/", "/bin/k", "/kubelet/config", "/kubeadm", "/config.json", "/checkpoint.json", "/cdi/",
	"/proc/cpuinfo", "/proc/meminfo", "/sys/devices/system/", "/sys/fs/cgroup/", "/sos_commands/dpkg/", "/sos_commands/rpm/"}

// priorityOf returns the priority of an archive's member. When memory is short, members of a lower priority are dropped
// first. State files, the log of ckpt fix and the manifest of ckpt collect have the highest priority. Configuration files
// and the other preferredPaths come next.
func priorityOf(name string) input.Priority {
	switch {
	case looksLikeStateFile(name) || strings.HasSuffix(name, "/"+rewrite.Log) || strings.HasSuffix(name, manifestFile):
		return input.Essential
	case slices.ContainsFunc(preferredPaths, func(part string) bool { return strings.Contains(name, part) }):
		return input.Preferred
	}
	return input.Ordinary
}
