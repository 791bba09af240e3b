package node

import (
	"bytes"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// The kubelet's default directory, and where kubeadm puts its configuration.
const (
	StateDir   = "/var/lib/kubelet"
	ConfigFile = StateDir + "/config.yaml"
)

// Layout is how a node launches its kubelet, and where that keeps its files. All paths are
// those on the node.
type Layout struct {
	Dir string // of the state files
	// FlagFiles make up the kubelet's command line; later ones override earlier ones.
	FlagFiles []config.File
}

// FlagFile is the file in which a flag of the kubelet is set.
func (l *Layout) FlagFile(flag string) string {
	for _, f := range slices.Backward(l.FlagFiles) {
		if bytes.Contains(f.Bytes, []byte(flag)) {
			return f.Name
		}
	}
	return "the kubelet's command line"
}
