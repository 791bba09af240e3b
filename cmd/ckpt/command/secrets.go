package command

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

type filterKey struct{}

// maskSecrets runs before each command. Unless --show-secrets is given, it masks the value of --kubelet-flags, and sends
// all output through a filter. That has to learn each state file that the command reads.
func maskSecrets(cmd *cobra.Command, args []string) error {
	if show, _ := cmd.Flags().GetBool("show-secrets"); show { // false for a command without that flag
		return nil
	}
	filter := new(secret.Filter)
	filter.Keep(args...)
	cmd.SetContext(context.WithValue(cmd.Context(), filterKey{}, filter))
	cmd.SetOut(filter.Writer(cmd.OutOrStdout()))
	cmd.SetErr(filter.Writer(cmd.ErrOrStderr()))
	if flags := cmd.Flag("kubelet-flags"); flags != nil {
		if err := flags.Value.Set(secret.Line(flags.Value.String())); err != nil {
			return err
		}
	}
	cmd.Flags().Visit(func(f *pflag.Flag) { filter.Keep(f.Value.String()) }) // suggested commands repeat them
	return nil
}

// filterOf returns the filter of a command's output; nil with --show-secrets.
func filterOf(ctx context.Context) *secret.Filter {
	filter, _ := ctx.Value(filterKey{}).(*secret.Filter)
	return filter
}

// learnNode lets the filter learn the state files of a node, and keep the names and paths that its advice needs.
func learnNode(ctx context.Context, snap *node.Snapshot) {
	filter := filterOf(ctx)
	filter.Keep(snap.Name, snap.Dir, snap.Service)
	for _, f := range snap.Source.Files() {
		filter.Keep(f.Name)
	}
	for uid, pod := range snap.Pods {
		filter.Keep(uid, pod.Namespace, pod.Name)
	}
	for _, blob := range snap.Files {
		filter.Learn(blob)
	}
}

// isFlawless reports whether a verdict has nothing to say about a file, and so quotes none of it.
func isFlawless(v kubelet.Verdict) bool {
	return v.State == kubelet.StateOK && len(v.Findings) == 0 && secret.IsPolicy(v.Policy)
}

// isAllClear is isFlawless for a node. It spares the healthy nodes of a cluster a second reading of their files.
func isAllClear(r *assess.Result) bool {
	for name := range r.Snapshot.Files {
		if !isFlawless(r.Snapshot.Verdict(name)) {
			return false
		}
	}
	isOnlyCounted := r.Options.Brief && r.Outcome == assess.Unknown && r.Snapshot.Gaps.Has(gap.Machine)
	return (r.Outcome == assess.Good || isOnlyCounted) && len(r.Warnings) == 0
}

// maskLogged masks what ckpt-fix.log will say about the files.
func maskLogged(ctx context.Context, files []rewrite.File) {
	filter := filterOf(ctx)
	for i := range files {
		f := &files[i]
		f.Why, f.Basis = filter.Mask(f.Why), filter.Mask(f.Basis)
		if f.Cost != nil {
			for j, pod := range f.Cost.Pods {
				f.Cost.Pods[j] = filter.Mask(pod)
			}
		}
	}
}

func showSecretsFlag(cmd *cobra.Command, show *bool) {
	cmd.Flags().BoolVar(show, "show-secrets", false, "do not mask text that may be secret")
}
