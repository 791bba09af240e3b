package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// formsAnnotation is the key under which an output flag lists its forms.
const formsAnnotation = "ckpt_forms"

// addCompletions makes the shell offer values for the flags of cmd and its subcommands. cobra keeps these flags, and all
// that they refer to, until the process ends.
func addCompletions(cmd *cobra.Command) {
	completions := map[string]cobra.CompletionFunc{
		"as":      completeWith(releaseNames),
		"format":  completeWith(writableFormats),
		"gates":   completeWith(gateNames),
		"kind":    completeWith(kindNames),
		"kubelet": completeRelease,
		"only":    completeWith(func() []string { return []string{"cpu", "memory"} }),
		"policy":  completeWith(policyNames),
		"set":     completeSetting,
	}
	if cmd.Name() == "dump" {
		completions["as"] = completeWith(formatIDs)
	}
	if output := cmd.Flags().Lookup("output"); output != nil && output.Annotations[formsAnnotation] != nil {
		completions["output"] = cobra.FixedCompletions(output.Annotations[formsAnnotation], cobra.ShellCompDirectiveNoFileComp)
	}
	for flag, complete := range completions {
		_ = cmd.RegisterFlagCompletionFunc(flag, complete) // fails only if the command does not have this flag
	}
	for _, sub := range cmd.Commands() {
		addCompletions(sub)
	}
}

// completeWith returns a shell completion that offers the result of words, which is computed only when the shell asks.
func completeWith(words func() []string) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return words(), cobra.ShellCompDirectiveNoFileComp
	}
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

// completeRelease offers releases. Commands that can read a node also get keywords such as "next", which are relative to the
// node's release. The exception is ckpt fix with a PATH. In a list such as "1.36,1.37", the last element is completed.
func completeRelease(cmd *cobra.Command, paths []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	values := startup.Releases()
	mayFixSingleFiles := cmd.Name() == "fix" && len(paths) > 0
	if hasNodeFlags := cmd.Flags().Lookup("only") != nil; hasNodeFlags && !mayFixSingleFiles {
		values = slices.Concat(values, []string{host.Current, host.Next})
	}
	earlier := typed[:strings.LastIndex(typed, ",")+1] // up to and including the last comma; "" if there is none
	var offers []cobra.Completion
	for _, release := range values {
		offers = append(offers, earlier+release)
	}
	return offers, cobra.ShellCompDirectiveNoFileComp
}
