package sniff

import (
	"bytes"
	"strings"
)

const tarBlock = 512

// isTar reports whether b starts with a tar header, by its magic or its checksum. A header has the name at [0:100),
// the size in octal at [124:136), the checksum at [148:156) and "ustar" at [257:262). The data follows in whole
// blocks.
func isTar(b []byte) bool {
	return len(b) > 262 && b[0] != 0 && (string(b[257:262]) == "ustar" || hasTarChecksum(b))
}

// hasTarChecksum recognises headers without the magic: those of v7, and GNU's volume label.
func hasTarChecksum(b []byte) bool {
	if len(b) < tarBlock || b[tarBlock-1] != 0 {
		return false
	}
	sum := int64(0)
	for i, c := range b[:tarBlock] {
		if 148 <= i && i < 156 {
			c = ' '
		}
		sum += int64(c)
	}
	return sum == parseOctal(b[148:156])
}

// containerFiles are what container engines put into the archive that the
// kubelet's checkpoint API leaves in /var/lib/kubelet/checkpoints; the names
// are those of the metadata package of checkpoint-restore/checkpointctl.
var containerFiles = []string{"config.dump", "spec.dump", "checkpointed.pods", "pod.options", "checkpoint/"}

// isContainerCheckpoint reports whether a header within b names one of containerFiles.
func isContainerCheckpoint(b []byte) bool {
	for isTar(b) {
		name, _, _ := bytes.Cut(b[:100], []byte{0})
		entry := strings.TrimPrefix(string(name), "./")
		for _, want := range containerFiles {
			if entry == want || (strings.HasSuffix(want, "/") && strings.HasPrefix(entry, want)) {
				return true
			}
		}
		skip := tarBlock + (parseOctal(b[124:136])+tarBlock-1)/tarBlock*tarBlock
		if skip >= int64(len(b)) {
			return false
		}
		b = b[skip:]
	}
	return false
}

// parseOctal reads a size field. A size past eleven digits is kept in another form,
// which starts with a byte above 0x7f; such an entry is longer than b anyway.
func parseOctal(field []byte) int64 {
	n := int64(0)
	for _, c := range field {
		switch {
		case '0' <= c && c <= '7':
			n = n<<3 | int64(c-'0')
		case c&0x80 != 0:
			return 1 << 40
		case c == ' ' && n == 0:
		default:
			return n
		}
	}
	return n
}
