package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// setFlag defines --set, with its shell completion.
func setFlag(cmd *cobra.Command, settings *[]string, usage string) {
	cmd.Flags().StringArrayVar(settings, "set", nil, usage)
	_ = cmd.RegisterFlagCompletionFunc("set", completeSetting) // cannot fail: the flag was just defined
}

// settingValues are the values that the shell offers for the policies of the resource managers.
var settingValues = map[string][]string{
	"cpuManagerPolicy":      {config.CPUPolicyNone, config.CPUPolicyStatic},
	"memoryManagerPolicy":   {config.MemoryPolicyNone, config.MemoryPolicyStatic},
	"topologyManagerPolicy": {"none", "best-effort", "restricted", "single-numa-node"},
	"topologyManagerScope":  {"container", "pod"},
}

// completeSetting offers the fields of the kubelet's configuration, and after "FIELD=" the values of that field.
func completeSetting(_ *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var offers []cobra.Completion
	if field, _, hasValue := strings.Cut(typed, "="); hasValue {
		for _, value := range settingValues[field] {
			offers = append(offers, field+"="+value)
		}
		return offers, cobra.ShellCompDirectiveNoFileComp
	}
	for _, field := range config.FieldNames() {
		offers = append(offers, field+"=")
	}
	return offers, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// completeReleases registers the shell completion of --kubelet. It offers releases, and keywords such as "next" that
// are relative to the node's release. ckpt fix with a PATH gets no keywords, because it may repair files without a
// node. In a list such as "1.36,1.37", the last element is completed.
func completeReleases(cmd *cobra.Command, releases []string, keywords ...string) {
	// cobra keeps this function forever, so it must not capture the command.
	complete := func(cmd *cobra.Command, paths []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		mayFixSingleFiles := cmd.Name() == "fix" && len(paths) > 0
		values := releases
		if !mayFixSingleFiles {
			values = slices.Concat(releases, keywords)
		}
		earlier := typed[:strings.LastIndex(typed, ",")+1] // up to and including the last comma; "" if there is none
		var offers []cobra.Completion
		for _, release := range values {
			offers = append(offers, earlier+release)
		}
		return offers, cobra.ShellCompDirectiveNoFileComp
	}
	_ = cmd.RegisterFlagCompletionFunc("kubelet", complete) // fails only if the flag does not exist
}
