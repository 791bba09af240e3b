package kubelet

import (
	"bytes"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/cpumanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
)

// knownFiles lists the kinds that a damaged file may be. It implements [diagnosis.Core].
type knownFiles []kind

// likelyKindsFirst returns all kinds, and starts with those whose distinctive field names occur in blob. The order matters, because
// the checksum of embedded JSON can also match if the file is read as another kind.
func likelyKindsFirst(blob []byte) knownFiles {
	isInBlob := func(mark []string) bool { return len(mark) == 1 && bytes.Contains(blob, []byte(`"`+mark[0])) }
	var likely, others knownFiles
	for _, k := range kinds {
		if slices.ContainsFunc(k.Marks(), isInBlob) {
			likely = append(likely, k)
		} else {
			others = append(others, k)
		}
	}
	return append(likely, others...)
}

// Good reports whether blob is a file of one of the kinds whose deciding checksum matches, and whether all of its
// checksums do.
func (kinds knownFiles) Good(blob []byte) (decides, all bool) {
	for _, k := range kinds {
		if f := k.open(blob); f.Good() {
			return true, f.AllGood()
		}
	}
	return false, false
}

// Read returns the file as each version of the kinds, the likely versions first.
func (kinds knownFiles) Read(blob []byte) (all []diagnosis.Version) {
	var others []diagnosis.Version
	for _, k := range kinds {
		likely, less := k.open(blob).Layouts()
		all = append(all, likely...)
		others = append(others, less...)
	}
	return append(all, others...)
}

// CountCPUs returns an upper bound for the number of CPUs that reading the file expands its cpusets into.
func (kinds knownFiles) CountCPUs(blob []byte) int {
	if !slices.Contains(kinds, kindNamed(CPU)) {
		return 0
	}
	return cpumanager.DecodedCPUs(blob)
}
