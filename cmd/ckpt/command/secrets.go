package command

import (
	"io"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/node/secret"
)

func showSecretsFlag(cmd *cobra.Command, show *bool) {
	cmd.Flags().BoolVar(show, "show-secrets", false, "do not mask text that may be secret")
}

// showsSecrets reports whether --show-secrets is given. It is false for a command without that flag.
func showsSecrets(cmd *cobra.Command) bool {
	show, _ := cmd.Flags().GetBool("show-secrets")
	return show
}

// maskKubeletFlags masks possible secrets in the value of --kubelet-flags before a command runs, unless --show-secrets
// is given. The commands that ckpt suggests repeat that value, and would otherwise print the secrets. Masking does not
// change ckpt's answer.
func maskKubeletFlags(cmd *cobra.Command, _ []string) error {
	flags := cmd.Flag("kubelet-flags")
	if flags == nil || showsSecrets(cmd) {
		return nil
	}
	return flags.Value.Set(secret.Line(flags.Value.String()))
}

// maskWatcher passes output on unchanged, and notes whether it has a mask that it does not explain.
type maskWatcher struct {
	io.Writer
	hasMask, namesFlag *atomic.Bool
}

// Write passes p on unchanged. It records whether p has masked text, and whether p mentions --show-secrets.
func (w maskWatcher) Write(p []byte) (int, error) {
	text := string(p)
	if secret.HasMask(text) {
		w.hasMask.Store(true)
	}
	if strings.Contains(text, "--show-secrets") {
		w.namesFlag.Store(true)
	}
	return w.Writer.Write(p)
}

// explainMasks wraps the output streams of root to notice when masked text is printed. The caller calls the returned
// function with the command that has run. That function prints a note about --show-secrets if the output is for people,
// has masked text, and does not already mention the flag.
func explainMasks(root *cobra.Command) func(*cobra.Command) {
	var hasMask, namesFlag atomic.Bool
	root.SetOut(maskWatcher{root.OutOrStdout(), &hasMask, &namesFlag})
	root.SetErr(maskWatcher{root.ErrOrStderr(), &hasMask, &namesFlag})
	return func(cmd *cobra.Command) {
		form, _ := cmd.Flags().GetString("output")
		isJSON, _ := cmd.Flags().GetBool("json")
		isForPeople := (form == "" || form == "text") && !isJSON && cmd.Name() != "collect"
		hasUnexplainedMask := hasMask.Load() && !namesFlag.Load()
		if !isForPeople || !hasUnexplainedMask || showsSecrets(cmd) {
			return
		}
		how := "--show-secrets"
		if cmd.Flag("show-secrets") == nil {
			how = "ckpt explain " + how
		}
		printNote(cmd, "text that may be secret is masked; "+how+" shows it, except in an archive of ckpt collect")
	}
}
