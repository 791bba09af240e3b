package command

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// patience returns the time limit for the search for what has damaged a file. Tests can override it with Env.Patience.
func (o *console) patience() time.Duration { return cmp.Or(o.env.Patience, assess.Patience) }

// diagnosisFlags control the search for the cause of a file's damage.
type diagnosisFlags struct {
	with string // --with: the directory with the node's other state files
	deep bool   // the deprecated --deep: try more kinds of damage, without a time limit
}

func (o *diagnosisFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.with, "with", "", "use the other state files in the kubelet's `DIR` to identify pods in a damaged file")
}

// diagnoser searches for what damaged blob, the content of the named file.
type diagnoser func(name string, blob []byte) []kubelet.Explanation

// newDiagnoser returns a function that searches for what has damaged a file, such as a flipped bit or an edit by hand.
// limit is the time that each search may take; with --deep there is no limit. With --with, r reads the node's other
// state files from that directory, and the search uses them to recognise pods.
func (o *diagnosisFlags) newDiagnoser(cmd *cobra.Command, limit time.Duration, r *input.Reader, opts kubelet.Options) (diagnoser, error) {
	var otherFiles []any
	if o.with != "" {
		for item := range r.Expand([]string{o.with}) {
			c, err := item.Load(nil)
			if err != nil {
				return nil, asUndecided(err)
			}
			otherFiles = append(otherFiles, kubelet.Judge(c.Bytes, kubelet.Options{FileName: item.Name, Releases: opts.Releases}).Content)
		}
	}
	hints := kubelet.HintsOf(otherFiles...)
	return func(name string, blob []byte) []kubelet.Explanation {
		search := kubelet.DiagnoseOptions{Options: withFileName(opts, name), Hints: hints}
		if o.deep {
			enableDeepSearch(cmd, &search)
			return kubelet.Diagnose(cmd.Context(), blob, search)
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), limit)
		defer cancel()
		return kubelet.Diagnose(ctx, blob, search)
	}, nil
}
