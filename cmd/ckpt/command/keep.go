package command

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// whyToKeep says what file is, if --write must not replace it. It returns "" for any other file. paths are the arguments of
// the command.
//
// A name that only contains that of a state file proves nothing, because an answer may be called cpu_manager_state.prom.
func whyToKeep(cmd *cobra.Command, paths []string, file string) string {
	name := filepath.Base(file)
	switch {
	case slices.ContainsFunc(kubelet.Files(), func(f kubelet.File) bool { return filepath.Base(f.Name) == name }):
		return "a state file of the kubelet"
	case strings.Contains(name, rewrite.BackupMark):
		return "a backup"
	case name == rewrite.Log, name == rewrite.Pending:
		return "a record of ckpt fix"
	}

	content, err := new(input.Reader).ReadFile(file, nil)
	if input.IsAbsent(err) {
		return ""
	}
	blob := content.Bytes // only the start of a very large file
	judged := judgement.Of(blob, judgement.Question{})
	fileType := sniff.Guess(blob)
	// An answer may quote a piece of a state file, but neither starts with that piece nor has a whole file in it.
	isDamagedCopy := judged.Pasted != nil || (judged.Readable != nil && fileType == sniff.JSON)
	isTruncated := judged.Verdict.Damage != nil && judged.Verdict.Damage.Reason == kubelet.DamageTruncated
	isIllegible := err != nil || isTruncated || slices.Contains([]sniff.Kind{sniff.NULs, sniff.LeadingNULs, sniff.Binary}, fileType)
	switch {
	case judged.Verdict.Kind != kubelet.Unknown, isDamagedCopy, kubelet.KindOfName(name) != "" && isIllegible:
		return "a copy of a state file"
	case judged.Driver != nil, judged.IsProgramState:
		return "the checkpoint of another program"
	case fileType.IsPacked():
		return "an archive or a compressed file"
	case slices.ContainsFunc(rewrite.ParseLog(blob), func(e rewrite.Entry) bool { return !e.Time.IsZero() && len(e.Files) > 0 }):
		return "a record of ckpt fix"
	case finding.First(judged.Verdict.Findings, finding.KubeletConfig) != nil, host.IsSetting(file):
		return "a part of the kubelet's configuration"
	case isInput(cmd, paths, file):
		return "an input of this command"
	}
	return ""
}

// isInput reports whether one of paths or a flag names file, or names a directory whose files the command reads.
func isInput(cmd *cobra.Command, paths []string, file string) bool {
	root, _ := cmd.Flags().GetString("root")
	configDir, _ := cmd.Flags().GetString("config-dir")
	names := slices.DeleteFunc(append(inputs(cmd, paths), configDir), func(name string) bool { return name == "" })
	for _, root := range []string{"", root} { // a path may be given with or without the root
		reader := host.NewFileReader(root, nil /* pipes */)
		for _, name := range names {
			for item := range reader.Expand([]string{name}) {
				resolved, err := reader.Resolve(item.Name)
				if err != nil || !rewrite.IsSameFile(resolved, file) {
					continue
				}
				// In a directory with nodes, the command reads only the nodes.
				if item.Name == name || host.FindPlaces(host.Options{Root: root}, nil /* pipes */, []string{name}) == nil {
					return true
				}
			}
		}
	}
	return false
}
