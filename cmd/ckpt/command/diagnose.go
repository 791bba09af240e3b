package command

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// defaultPatience applies if Env.Patience is 0.
const defaultPatience = assess.Patience

// diagnosisFlags say how a command looks for what happened to a broken file.
type diagnosisFlags struct {
	with string
	deep bool // of the deprecated --deep
}

func (o *diagnosisFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.with, "with", "", "the kubelet's `DIR` of the node that the file is from; its other files name the pods")
}

// newDiagnoser returns a function that searches for what damaged a file's bytes, and stores the results in the file's
// Explanations. Each search ends after env.Patience, except with --deep. otherFiles are decoded state files of the same
// node, which help to recognise its pods.
func (o *diagnosisFlags) newDiagnoser(cmd *cobra.Command, env Env, r *input.Reader, opts kubelet.Options,
	otherFiles ...any) (func(*report.File, []byte), error) {
	hints, err := o.readHints(r, opts, otherFiles)
	if err != nil {
		return nil, err
	}
	return func(f *report.File, blob []byte) {
		ctx, cancel := context.WithTimeout(cmd.Context(), cmp.Or(env.Patience, defaultPatience))
		defer cancel()
		d := kubelet.DiagnoseOptions{Options: opts, Hints: hints}
		if f.Name != input.Stdin {
			d.FileName = f.Name
		}
		if o.deep {
			ctx = enableDeepSearch(cmd, &d)
		}
		f.Explanations = kubelet.Diagnose(ctx, blob, d)
	}, nil
}

// readHints returns what a diagnosis can learn about the node's pods from its other state files: the decoded ones in
// otherFiles, and those in the directory of --with.
func (o *diagnosisFlags) readHints(r *input.Reader, opts kubelet.Options, otherFiles []any) (kubelet.Hints, error) {
	if o.with == "" {
		return kubelet.HintsOf(otherFiles...), nil
	}
	for item := range r.Expand([]string{o.with}) {
		c, err := item.Load(nil)
		if err != nil {
			return kubelet.Hints{}, asUndecided(err)
		}
		otherFiles = append(otherFiles, kubelet.Judge(c.Bytes, kubelet.Options{FileName: item.Name, Releases: opts.Releases}).Content)
	}
	return kubelet.HintsOf(otherFiles...), nil
}
