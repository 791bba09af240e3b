package command

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/judgement"
)

// patience returns the time limit for the search for what has damaged a single file. The search limits its own work to a
// few seconds. The default is far above that, so that verify and fix agree on a busy machine too.
func (o *console) patience() time.Duration { return cmp.Or(o.env.Patience, time.Minute) }

// diagnosisFlags control the search for the cause of a file's damage.
type diagnosisFlags struct {
	with string // --with: the directory with the node's other state files
	deep bool   // the deprecated --deep: try more kinds of damage, and search for longer
}

func (o *diagnosisFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.with, "with", "", "use the other state files in the kubelet's `DIR` to identify pods in a damaged file")
}

// newSearch returns the search for damage that the flags ask for. limit is the time for each file, except with --deep.
// With --with, r reads the node's other state files, which help the search to recognise pods.
func (o *diagnosisFlags) newSearch(cmd *cobra.Command, limit time.Duration, r *input.Reader) (judgement.Search, error) {
	var otherFiles []any
	if o.with != "" {
		for item := range r.Expand([]string{o.with}) {
			c, err := item.Load(nil)
			if err != nil {
				return nil, asUndecided(err)
			}
			otherFiles = append(otherFiles, kubelet.Judge(c.Bytes, kubelet.Options{FileName: item.Name}).Content)
		}
	}
	hints := kubelet.HintsOf(otherFiles...)
	if !o.deep {
		return searchWithin(cmd.Context(), limit, hints), nil
	}
	return func(blob []byte, opts kubelet.Options) []kubelet.Explanation {
		search := kubelet.DiagnoseOptions{Options: opts, Hints: hints}
		enableDeepSearch(cmd, &search)
		return kubelet.Diagnose(cmd.Context(), blob, search)
	}, nil
}

// searchWithin returns a search for damage that takes at most limit for each file.
func searchWithin(ctx context.Context, limit time.Duration, hints kubelet.Hints) judgement.Search {
	return func(blob []byte, opts kubelet.Options) []kubelet.Explanation {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return kubelet.Diagnose(ctx, blob, kubelet.DiagnoseOptions{Options: opts, Hints: hints})
	}
}
