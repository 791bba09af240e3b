package command

import (
	"path"
	"sync"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/host"
)

// withNode returns a function that assesses a state file as part of the node in whose directory
// it lies. That returns nil if there is no such node, and the file is then judged alone.
func (o *verifyOptions) withNode(cmd *cobra.Command, env Env) func(name string) *assess.Result {
	flags, flagErr := o.nodeWhere(cmd) // some flags apply only to a file alone
	var (
		mu   sync.Mutex
		root string
		snap *node.Snapshot // of root: the files of one node come in a row
	)
	return func(name string) *assess.Result {
		w, file, ok := host.OfFile(flags, name)
		if !ok || flagErr != nil {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		if snap == nil || root != w.Root {
			root = w.Root
			snap, _ = host.Read(cmd.Context(), w) // a node that cannot be read says nothing about the file
		}
		if snap == nil || !assess.Covers(snap, path.Join(node.StateDir, file)) {
			return nil
		}
		how := o.assessOptions(w, snap, false)
		how.File = path.Base(file)
		r, _ := assessInTime(cmd, env, snap, how)
		return r
	}
}
