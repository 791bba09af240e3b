package unpack

import (
	"errors"
	"io"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/sniff"
)

// documentMembers mark a zip archive as an office document or a Java program.
var documentMembers = []string{"[Content_Types].xml", "mimetype", "META-INF/MANIFEST.MF"}

// IsArchive reports whether a file that was not named as an archive should be treated as one. The caller has checked
// its head with [Recognize]; this reads further, to rule out compressed logs and office documents. A damaged archive,
// or one in an unsupported format, counts as an archive.
func IsArchive(src io.Reader) bool {
	members, err := NewReader(src)
	if content, is := errors.AsType[notTarError](err); is {
		return sniff.Kind(content).IsPacked()
	}
	if z, isZip := members.(*zipReader); isZip {
		for _, f := range z.left {
			if slices.Contains(documentMembers, f.Name) {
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
