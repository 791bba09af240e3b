package command

import (
	"bytes"
	"encoding/json"
	"os"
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
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

var (
	// endsLikeCopy matches names such as cpu_manager_state.1 and cpu_manager_state.bak. It does not match cpu_manager_state.prom,
	// which is a likely name for an answer.
	endsLikeCopy = lazyregexp.New(`(?i)(_state|_checkpoint|bak|backup|old|orig|copy|save|saved|broken|corrupt|[~)])[\W\d_]*$`)
	endsInDigit  = lazyregexp.New(`\d$`)
)

// whyToKeep returns the reason why --write must not replace file, such as "a backup". It returns "" if the file may be replaced.
// paths are the arguments of the command.
func whyToKeep(cmd *cobra.Command, paths []string, file string) string {
	name, fullPaths := filepath.Base(file), absolutePaths(file)
	// These names are refused even for a new file, because a program would read the answer as its own data.
	switch {
	case host.IsStateName(name):
		return "a state file of the kubelet"
	case slices.ContainsFunc(fullPaths, func(path string) bool { return dradriver.DriverAt(filepath.ToSlash(path)) != "" }):
		return "the checkpoint of another program"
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
	// An earlier answer may quote a piece of a state file. So a piece counts as a copy only if the file starts like JSON.
	isDamagedCopy := judged.Pasted != nil || (judged.Readable != nil && fileType == sniff.JSON)
	switch {
	case judged.Verdict.Kind != kubelet.Unknown, isDamagedCopy, isNamedLikeCopy(name, blob):
		return "a copy of a state file"
	case judged.Driver != nil, judged.IsProgramState:
		return "the checkpoint of another program"
	case fileType.IsPacked():
		return "an archive or a compressed file"
	case slices.ContainsFunc(rewrite.ParseLog(blob), func(e rewrite.Entry) bool { return !e.Time.IsZero() && len(e.Files) > 0 }):
		return "a record of ckpt fix"
	case finding.First(judged.Verdict.Findings, finding.KubeletConfig) != nil:
		return "a configuration of the kubelet"
	case slices.ContainsFunc(fullPaths, host.IsUsedByKubelet):
		return "used by the kubelet of its node"
	case isInput(cmd, paths, file):
		return "an input of this command"
	}
	return ""
}

// isNamedLikeCopy recognises a copy of a state file even if blob, its content, is badly damaged.
func isNamedLikeCopy(name string, blob []byte) bool {
	if kubelet.KindOfName(name) == "" {
		return false
	}
	// A name such as cpu_manager_state.node1 suits an answer too. Every answer ends with a newline, but a kubelet's file does not.
	isBrokenJSON := bytes.HasPrefix(blob, []byte("{")) && json.NewDecoder(bytes.NewReader(blob)).Decode(new(json.RawMessage)) != nil
	mayBeAnswer := bytes.HasSuffix(blob, []byte("\n")) && !isBrokenJSON
	return endsLikeCopy().MatchString(name) || (endsInDigit().MatchString(name) && !mayBeAnswer)
}

// absolutePaths returns the absolute path of file, before and after the links to its directory are resolved. Either path may show
// whose file it is.
func absolutePaths(file string) []string {
	if workDir, err := os.Getwd(); err == nil && !filepath.IsAbs(file) {
		file = workDir + string(filepath.Separator) + file // filepath.Join would misread ".." after a link
	}
	paths := []string{filepath.Clean(file)}
	dir, name := filepath.Split(file)
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		paths = append(paths, filepath.Join(resolved, name))
	}
	return slices.Compact(paths)
}

// isInput reports whether one of paths or a flag names file, or names a directory whose files the command reads.
func isInput(cmd *cobra.Command, paths []string, file string) bool {
	root, _ := cmd.Flags().GetString("root")
	configDir, _ := cmd.Flags().GetString("config-dir")
	names := append(inputs(cmd, paths), configDir)
	if flags := kubeletFlagsOf(cmd); flags != nil {
		names = append(names, flags.line.Config, flags.line.DropInDir)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	if slices.ContainsFunc(names, pipename.IsStdin) && rewrite.IsSameFile("/dev/stdin", file) {
		return true
	}
	// A name may be meant on this machine, below --root, or below a node among the paths.
	roots := []string{"", root}
	for _, node := range host.WithNodesBelow(host.Options{Root: root}, paths).Nodes {
		roots = append(roots, node.Root)
	}
	for _, root := range roots {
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
