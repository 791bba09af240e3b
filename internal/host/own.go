package host

import (
	"path/filepath"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
)

// WithoutOverrides returns the options for reading the whole node as its kubelet would start now. described is the node as it
// was read with opts. An override stays if it supplies something that ckpt cannot find on the node.
func (opts Options) WithoutOverrides(described *node.Snapshot) (own Options, differs bool) {
	own = opts
	if opts.Only != "" {
		own.Only, differs = "", true
	}
	if len(opts.Releases) > 0 && described.Kubelet.Version != "" {
		own.Releases, own.Versions, differs = nil, nil, true
	}
	if described.Overridden != nil {
		own.Config, own.ConfigDir, own.NoConfig, own.Flags, own.Gates = "", "", false, nil, nil
		differs = true
	}
	if opts.isMachineOverridden() {
		ownMachine := own
		ownMachine.Machine, ownMachine.Sysfs, ownMachine.Procfs = "", "", ""
		if m, err := ReadMachine(ownMachine); err == nil && m.Unknown.Memory == nil && m.Unknown.Cores == nil {
			own, differs = ownMachine, true
		}
	}
	return own, differs
}

// UsedPath returns the path by which the kubelet of the node at root knows a state file. file is a path of this process without
// links, which may lead through a bind mount. kubeletDir is the kubelet's directory on the node.
func UsedPath(root, kubeletDir, file string) (onNode string, isUsed bool) {
	for _, f := range kubelet.Files() {
		used, err := (&input.Reader{Root: root}).Resolve(f.Path(kubeletDir))
		if err == nil && rewrite.IsSamePlace(used, file) {
			return f.Path(kubeletDir), true
		}
	}
	return "", false
}

// PathInKubeletDir is like UsedPath, but first resolves name, a path from the command line, with the reader files. The user may
// have reached the kubelet's directory through a link or a bind mount. A link that gives the file another name does not count.
func PathInKubeletDir(files *input.Reader, root, kubeletDir, name string) (onNode string, isUsed bool) {
	reached, err := files.Resolve(name)
	if err != nil || filepath.Base(reached) != filepath.Base(name) {
		return "", false
	}
	return UsedPath(root, kubeletDir, reached)
}
