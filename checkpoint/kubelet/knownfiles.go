package kubelet

import "github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"

// knownFiles is what a diagnosis needs of this package: the kinds that a file may
// be of.
type knownFiles []kind

// Good reports whether a file is of one of these kinds, and has the checksum that
// decides there, and whether all its checksums match.
func (kinds knownFiles) Good(blob []byte) (decides, all bool) {
	for _, k := range kinds {
		if f := k.open(blob); f.Good() {
			return true, f.AllGood()
		}
	}
	return false, false
}

// Read returns the versions that a file may be, with what their checksums cover
// where it may have been written as one.
func (kinds knownFiles) Read(blob []byte) (all []diagnosis.Version) {
	var others []diagnosis.Version
	for _, k := range kinds {
		likely, less := k.open(blob).Layouts()
		all = append(all, likely...)
		others = append(others, less...)
	}
	return append(all, others...)
}
