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
func maskKubeletFlags(cmd *cobra.Command) {
	if flags := kubeletFlagsOf(cmd); flags != nil && !showsSecrets(cmd) {
		flags.line = new(secret.Line(*flags.line))
	}
}

// maskWatcher passes output on unchanged. It records whether the output has masked text, and whether the output
// mentions --show-secrets. The watchers of standard output and standard error share these two flags.
type maskWatcher struct {
	io.Writer
	hasMask, mentionsShowSecrets *atomic.Bool
}

func (w maskWatcher) Write(p []byte) (int, error) {
	text := string(p)
	if secret.HasMask(text) {
		w.hasMask.Store(true)
	}
	if strings.Contains(text, "--show-secrets") {
		w.mentionsShowSecrets.Store(true)
	}
	return w.Writer.Write(p)
}

// watchForMasks makes sure that a user who sees masked text learns how to unmask it. It wraps the output streams of
// root to notice such text, and returns a function to call after the command has run. That function prints a note about
// --show-secrets, unless the output is for programs or already mentions the flag.
func watchForMasks(root *cobra.Command) (noteMasks func(ran *cobra.Command)) {
	var hasMask, mentionsShowSecrets atomic.Bool
	root.SetOut(maskWatcher{root.OutOrStdout(), &hasMask, &mentionsShowSecrets})
	root.SetErr(maskWatcher{root.ErrOrStderr(), &hasMask, &mentionsShowSecrets})
	return func(cmd *cobra.Command) {
		form, _ := cmd.Flags().GetString("output")
		isJSON, _ := cmd.Flags().GetBool("json")
		isText := (form == "" || form == "text") && !isJSON
		isForPeople := isText && cmd.Name() != "collect" // collect writes an archive
		hasUnexplainedMask := hasMask.Load() && !mentionsShowSecrets.Load()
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
