package command

import (
	"path"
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
	env Env

	mu sync.Mutex
	// The node that was read last: the files of one node come in a row.
	where host.Options
	snap  *node.Snapshot
	// alone is set once a file has been judged without a node, and detached if it has one.
	alone, detached bool
}

// withoutNode reports whether the flags ask what only a file alone can answer.
func (o *verifyOptions) withoutNode() bool {
	return o.kind+o.policy != "" || slices.ContainsFunc(o.releases, func(name string) bool {
		release, err := parseRelease(name)
		return err == nil && !slices.Contains(startup.Releases(), release)
	})
}

// read returns the snapshot of a file's node, or nil, and whether that says more about the file
// than its content does.
func (n *fileNodes) read(name string) (snap *node.Snapshot, covers bool, err error) {
	at, file, ok := host.OfFile(host.Options{Root: n.o.root}, name)
	if !ok || n.o.withoutNode() {
		n.detached = n.detached || ok
		return nil, false, nil
	}
	if n.snap == nil {
		if n.where, err = n.o.nodeWhere(n.cmd); err != nil {
			return nil, false, err
		}
	}
	if n.snap == nil || n.where.Root != at.Root {
		n.where.Root = at.Root
		if n.snap, err = host.Read(n.cmd.Context(), n.where); err != nil {
			return nil, false, readError(err)
		}
	}
	return n.snap, assess.Covers(n.snap, path.Join(node.StateDir, file)), nil
}

// assess returns nil for a file that has to be judged alone. It is safe for concurrent use.
func (n *fileNodes) assess(name string) (*assess.Result, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	snap, covers, err := n.read(name)
	if !covers {
		n.alone = n.alone || err == nil
		return nil, err
	}
	how := n.o.assessOptions(n.where, snap, false)
	how.File = filepath.Base(name)
	return assessInTime(n.cmd, n.env, snap, how)
}

// question returns what is asked about the content of the files. If all lie on one node, that
// node resolves releases such as "next" and answers for the gates that change no file.
func (n *fileNodes) question(paths []string) (*question, error) {
	o := n.o
	q := &question{releases: o.releases, gates: o.gates, policy: o.policy, kind: o.kind, containers: o.containers}
	snap, covers, err := n.read(paths[0])
	elsewhere := func(name string) bool {
		at, _, ok := host.OfFile(host.Options{Root: o.root}, name)
		return !ok || at.Root != n.where.Root
	}
	if !covers || slices.ContainsFunc(paths, elsewhere) {
		return q, err
	}
	q.releases = snap.Releases
	q.gates = slices.DeleteFunc(slices.Clone(o.gates), func(gate string) bool {
		_, _, err := parseGate(gate)
		return err != nil
	})
	return q, nil
}

// noteLimits keeps a good file from passing for the answer to a question about its node.
func (n *fileNodes) noteLimits() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.detached {
		note(n.cmd, "with --kind, --policy or a release that is not simulated, files are not checked against their node")
	}
	given := slices.DeleteFunc([]string{"set", "config", "config-dir", "kubelet-flags", "machine", "sysfs", "procfs"},
		func(name string) bool { return !n.cmd.Flags().Changed(name) })
	if n.alone && len(given) > 0 {
		note(n.cmd, "ignored for files that are checked without their node: --"+strings.Join(given, ", --"))
	}
}
