package termtext

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// ShellWord quotes text if necessary, so that a shell reads it as one word.
func ShellWord(text string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./=,:@%+"
	if text != "" && strings.Trim(text, plain) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// ShellPath is ShellWord for a path, which must not be taken for a flag. "-" stays standard input. A path such as /dev/fd/63 means
// nothing to another command, so the placeholder FILE takes its place.
func ShellPath(path string) string {
	switch {
	case pipename.Is(path) && !pipename.IsStdin(path):
		return "FILE"
	case path != "-" && strings.HasPrefix(path, "-"):
		return ShellWord("./" + path)
	}
	return ShellWord(path)
}
