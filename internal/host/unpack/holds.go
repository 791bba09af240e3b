package unpack

import (
	"errors"
	"io"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/sniff"
)

// documentMembers mark a zip archive as an office document or a Java program.
var documentMembers = []string{"[Content_Types].xml", "mimetype", "META-INF/MANIFEST.MF"}

// IsArchive reports whether a file should be treated as an archive, although its name does not say so. The caller has
// already checked its first bytes with [Recognize]. IsArchive reads further, to rule out compressed logs and office documents.
// A damaged archive, or one in an unsupported format, counts as an archive.
func IsArchive(src io.Reader) bool {
	members, err := NewReader(src)
	if notTar, ok := errors.AsType[notTarError](err); ok {
		// The decompressed content may be a log, or something that is packed in a way that NewReader does not support.
		contentKind := sniff.Kind(notTar)
		return contentKind.IsPacked()
	}
	if zipped, isZip := members.(*zipReader); isZip {
		for _, member := range zipped.unread {
			if slices.Contains(documentMembers, member.Name) {
				return false
			}
		}
	}
	return true
}

// notTarError says what a file has in place of a tar archive, once it is decompressed.
type notTarError sniff.Kind

func (e notTarError) Error() string {
	return "not a tar archive: its content " + sniff.Kind(e).String()
}
