package sniff

import (
	"bytes"
	"slices"
	"strings"
)

const tarBlock = 512

// The fields of a tar header. The data follows it in whole blocks.
const (
	nameEnd                    = 100
	sizeStart, sizeEnd         = 124, 136
	checksumStart, checksumEnd = 148, 156
	magicStart, magicEnd       = 257, 262
)

// isTar reports whether b starts with a tar header, by its magic or its checksum.
func isTar(b []byte) bool {
	if len(b) <= magicEnd || b[0] == 0 { // a header starts with a file name
		return false
	}
	return string(b[magicStart:magicEnd]) == "ustar" || hasTarChecksum(b)
}

// hasTarChecksum reports whether b starts with a tar header whose checksum is right. That identifies the headers that lack
// the magic string "ustar": those of the old v7 format, and GNU's volume label.
func hasTarChecksum(b []byte) bool {
	if len(b) < tarBlock || b[tarBlock-1] != 0 { // a header ends with padding of zeros
		return false
	}
	sum := int64(0)
	for i, c := range b[:tarBlock] {
		if checksumStart <= i && i < checksumEnd { // the field itself counts as spaces
			c = ' '
		}
		sum += int64(c)
	}
	return sum == parseOctal(b[checksumStart:checksumEnd])
}

// containerFiles are what container engines put into the archive that the
// kubelet's checkpoint API leaves in /var/lib/kubelet/checkpoints; the names
// are those of the metadata package of checkpoint-restore/checkpointctl.
var containerFiles = []string{"config.dump", "spec.dump", "checkpointed.pods", "pod.options"}

// isContainerCheckpoint reports whether b, the start of a tar archive, has a member that is typical of a container
// checkpoint made with CRIU.
func isContainerCheckpoint(b []byte) bool {
	for isTar(b) {
		name, _, _ := bytes.Cut(b[:nameEnd], []byte{0})
		entry := strings.TrimPrefix(string(name), "./")
		if slices.Contains(containerFiles, entry) || strings.HasPrefix(entry, "checkpoint/") {
			return true
		}
		// The next header follows this one and the member's content, which is padded to whole blocks.
		contentSize := parseOctal(b[sizeStart:sizeEnd])
		contentBlocks := (contentSize + tarBlock - 1) / tarBlock
		nextHeader := (1 + contentBlocks) * tarBlock
		if nextHeader >= int64(len(b)) {
			return false
		}
		b = b[nextHeader:]
	}
	return false
}

// parseOctal reads a number in a tar header: octal digits after optional spaces. For the binary form of huge sizes,
// which has the high bit set, it returns 1 TiB, so that such an entry ends beyond any buffer.
func parseOctal(field []byte) int64 {
	n := int64(0)
	for _, c := range field {
		switch {
		case '0' <= c && c <= '7':
			n = n*8 + int64(c-'0')
		case c&0x80 != 0:
			return 1 << 40
		case c == ' ' && n == 0: // a leading space
		default: // the number has ended
			return n
		}
	}
	return n
}
