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

// ShellInput is ShellWord for an argument that may name a command's input. A path such as /dev/fd/63 means nothing to
// another command, so the placeholder FILE takes its place.
func ShellInput(path string) string {
	if pipename.Is(path) && !pipename.IsStdin(path) {
		return "FILE"
	}
	return ShellWord(path)
}

// ShellPath is ShellInput for a path that must not be taken for a flag. "-" stays standard input.
func ShellPath(path string) string {
	if path != "-" && strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return ShellInput(path)
}
