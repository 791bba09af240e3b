package launch

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Most ways to delete a file cannot be followed: xargs rm, a command substitution, a program in Python. For these, ckpt
// only looks for the words that delete, and does not try to tell which files they are about.

var (
	// deletingCommand matches a command of the shell within other text.
	deletingCommand = regexp.MustCompile(`(^|[\s;&|('"=]|bin/)(rm|unlink|mv|shred|-delete)($|[\s'";])`)
	// deletingCall matches a function of Python, Perl, Ruby or JavaScript.
	deletingCall = regexp.MustCompile(`\b(unlink|remove|rmtree|remove_tree|rename|move|delete|rm|rm_r?f?|os\.replace)(Sync)?\(`)
	interpreter  = regexp.MustCompile(`^(python|perl|ruby|node)[\d.]*$`)
)

// hasDeletingWord reports whether any of the words has a command or a function that deletes or moves files.
func hasDeletingWord(words []word) bool {
	return slices.ContainsFunc(words, func(w word) bool {
		return deletingCommand.MatchString(w.Text) || deletingCall.MatchString(w.Text)
	})
}

// hiddenDeletion reports whether c may delete files in a way that whenDeletes does not understand. It returns the file
// that has the deleting word: that of the command itself, or a script that it runs.
func (l *launch) hiddenDeletion(c command) (file string, found bool) {
	if slices.Contains(deleters, c.baseName()) {
		return "", false
	}
	if hasDeletingWord(c.argv) {
		return c.argv[0].File, true
	}
	script := l.unfollowedScript(c)
	return script.File, hasDeletingWord([]word{script})
}

// unfollowedScript returns the script that c runs, which is in another language than the shell's or was too deeply
// nested to follow. Its text is empty if c runs no script.
func (l *launch) unfollowedScript(c command) word {
	if c.program() == ":" {
		return word{}
	}
	if !interpreter.MatchString(c.baseName()) {
		file := l.lookPath(c)
		return word{Text: l.host.Script(file), File: file}
	}
	for _, arg := range c.argv[1:] {
		file := l.absolutePath(arg.Text)
		if text, err := l.host.Read(file); err == nil {
			return word{Text: string(text), File: file}
		}
	}
	return word{}
}

// notAboutFiles are programs for which an argument such as "rm" is normally a subcommand or a message.
var notAboutFiles = []string{"crictl", "ctr", "docker", "nerdctl", "podman", "rkt", "echo", "logger", "printf"}

// isGeneralPurpose reports whether a deletion that c makes in file most likely has nothing to do with the kubelet. That
// holds for the system's own tools, for a sourced library, most of whose functions never run, and for commands such as
// "docker rm".
func (l *launch) isGeneralPurpose(c command, file string) bool {
	if standardTool.MatchString(file) || slices.Contains(l.sourced, file) {
		return true
	}
	isPlainDeletion := slices.Contains(deleters, c.baseName()) || c.program() == ":"
	return !isPlainDeletion && slices.ContainsFunc(c.argv, func(w word) bool { return slices.Contains(notAboutFiles, path.Base(w.Text)) })
}

var stateFileName = regexp.MustCompile(`_manager_state|_pods_state|kubelet_internal_checkpoint`)

// mentionsState reports whether any of the commands has the name of a state file, the kubelet's directory dir itself,
// or a wildcard in that directory.
func mentionsState(commands []command, dir string) bool {
	for _, c := range commands {
		for _, w := range c.argv {
			namesDir := strings.HasSuffix(strings.TrimSuffix(w.Text, "/"), dir) || strings.Contains(w.Text, dir+"/*")
			if namesDir || stateFileName.MatchString(w.Text) {
				return true
			}
		}
	}
	return false
}
