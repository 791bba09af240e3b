package command

import (
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// fileNodes assesses state files as part of the nodes in whose directories they lie.
type fileNodes struct {
	o   *verifyOptions
	cmd *cobra.Command

	mu sync.Mutex
	// where and snap are the node that was read last. One is enough, since the files of a node come one after another.
	where host.Options
	snap  *node.Snapshot
	// detached is set once a flag has kept a file from being judged with its node.
	detached bool
	// settings are the flags about a node, for the files that have none. flagsForFiles sets them.
	settings fileSettings
}

// flagsRuleOutNode reports whether files must be judged without their node: with --kind, --policy, or a release whose
// start is not simulated.
func (o *verifyOptions) flagsRuleOutNode() bool {
	return o.hasSingleFileFlags() || slices.ContainsFunc(o.releases, func(name string) bool {
		release, err := parseRelease(name)
		return err == nil && !slices.Contains(startup.Releases(), release)
	})
}

// readNodeOf returns the snapshot of the node in whose kubelet directory the named file lies, and keeps it for the next
// file. The snapshot is nil if there is no such node, or if the flags say to judge files alone. judgeOnNode reports
// whether the node's assessment covers this file.
func (n *fileNodes) readNodeOf(name string) (snap *node.Snapshot, judgeOnNode bool, err error) {
	at, file, inKubeletDir := host.NodeOfFile(host.Options{Root: n.o.root}, name)
	if !inKubeletDir || n.o.flagsRuleOutNode() {
		n.detached = n.detached || inKubeletDir // for the note that a flag kept a file from its node
		return nil, false, nil
	}
	if n.snap == nil {
		n.where, err = n.o.nodeOptions(n.cmd)
		if err != nil {
			return nil, false, err
		}
	}
	if n.snap == nil || n.where.Root != at.Root {
		n.where.Root = at.Root
		n.snap, err = host.Read(n.cmd.Context(), n.where)
		if err != nil {
			return nil, false, readError(err)
		}
	}
	return n.snap, assess.Covers(n.snap, file), nil
}

// assessFile assesses a state file as part of the node that it lies in. It returns nil for a file that has to be
// judged alone, and is safe for concurrent use.
func (n *fileNodes) assessFile(name string) (*assess.Result, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	snap, judgeOnNode, err := n.readNodeOf(name)
	if !judgeOnNode {
		return nil, err
	}
	how := n.o.assessOptions(n.where, snap, false /* oneOfSeveral */)
	how.File = filepath.Base(name)
	return n.o.assessInTime(n.cmd, snap, how)
}

// flagsForFiles returns the flags for judging the content of each file at paths, and sets n.settings.
//
// If all files lie on one node, and the first is judged as part of it, the releases are taken from that node, so that
// "next" becomes a number. Feature gates that affect no state file are then left out, because the assessment of the
// node takes them into account. Otherwise the result has the user's flags, with the feature gates of --set added.
func (n *fileNodes) flagsForFiles(paths []string) (*fileFlags, error) {
	o := n.o
	flags := &fileFlags{releases: o.releases, gates: o.gates, policy: o.policy, kind: o.kind, containers: o.containers}
	snap, judgeOnNode, err := n.readNodeOf(paths[0])
	elsewhere := func(name string) bool {
		at, _, ok := host.NodeOfFile(host.Options{Root: o.root}, name)
		return !ok || at.Root != n.where.Root
	}
	if err != nil {
		return nil, err
	}
	n.settings, err = o.fileSettings(n.cmd)
	if !judgeOnNode || slices.ContainsFunc(paths, elsewhere) {
		flags.gates = slices.Concat(flags.gates, n.settings.gates)
		return flags, err
	}
	flags.releases = snap.Releases
	flags.gates = slices.DeleteFunc(slices.Clone(o.gates), func(gate string) bool {
		name, _, _ := strings.Cut(gate, "=")
		return checkFileGate(name) != nil
	})
	return flags, err
}

// noteWhatWasNotChecked prints a note if a flag kept files from being checked against their node.
func (n *fileNodes) noteWhatWasNotChecked() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.detached {
		printNote(n.cmd, "the files were not checked against their node, because of --kind, --policy or a release that ckpt does not simulate")
	}
}
