package host

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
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

// CheckOverrides returns an error if a file or directory that opts gives in place of the node's own cannot be read. described is
// the node as it was read with opts. [Read] records such a path only as missing evidence.
func (opts Options) CheckOverrides(described *node.Snapshot) error {
	for _, g := range described.Gaps {
		if g.Part == gap.Config && g.Path != "" && (g.Path == opts.Config || g.Path == opts.ConfigDir) {
			return g.Err
		}
	}
	if file := unopenedConfig(described); file != nil && opts.Flags != nil {
		return errors.New("--kubelet-flags: " + file.Err)
	}
	for _, dir := range []string{opts.Sysfs, opts.Procfs} {
		if _, err := os.Stat(dir); dir != "" && err != nil {
			return unreadableError(dir, errors.Unwrap(err))
		}
	}
	return nil
}

// MissingFile returns a file that the kubelet's unit needs and that is known not to exist, or "". That is the kubelet's binary, its
// configuration, or a file of variables. Options can stand in for such a file in a simulation, but not in a real start.
func MissingFile(root string) string {
	opts := Options{Root: root}
	r := readerThrough(opts.plainFiles(), opts)
	r.snap.Live = exists(r.files.root, "/proc/self")
	if !r.snap.Live {
		return ""
	}
	line := r.readLaunch()
	for _, g := range r.snap.Gaps {
		if missing, ok := errors.AsType[*launch.MissingError](g.Err); ok {
			return missing.File
		}
	}
	if r.snap.Origin != node.FromService || r.snap.Gaps.Has(gap.Config) {
		return ""
	}
	r.readSource(line)
	if file := unopenedConfig(r.snap); file != nil {
		return file.Name
	}
	return ""
}

// unopenedConfig returns the configuration file or the directory of drop-ins that the kubelet would fail to open, or nil.
func unopenedConfig(snap *node.Snapshot) *config.File {
	for _, file := range []*config.File{snap.Source.Main, snap.Source.Dir} {
		if file != nil && file.Err != "" {
			return file
		}
	}
	return nil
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
