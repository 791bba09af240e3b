package launch

import (
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Most ways to delete a file cannot be followed: xargs rm, a command substitution, a program in Python. For these, ckpt
// only looks for the words that delete, and does not try to tell which files they are about.

var (
	// deletingCommand matches a command of the shell within other text.
	deletingCommand = lazyregexp.New(`(^|[\s;&|('"=]|bin/)(rm|unlink|mv|shred|-delete)($|[\s'";])`)
	// deletingCall matches a function of Python, Perl, Ruby or JavaScript.
	deletingCall = lazyregexp.New(`\b(unlink|remove|rmtree|remove_tree|rename|move|delete|rm|rm_r?f?|os\.replace)(Sync)?\(`)
	interpreter  = lazyregexp.New(`^(python|perl|ruby|node)[\d.]*$`)
)

// hasDeletingWord reports whether any of the words has a command or a function that deletes or moves files.
func hasDeletingWord(words []word) bool {
	return slices.ContainsFunc(words, func(w word) bool {
		return deletingCommand().MatchString(w.Text) || deletingCall().MatchString(w.Text)
	})
}

// hiddenDeletion reports whether c may delete files by other means than running rm, unlink, mv or find directly. It looks
// for a word that deletes or moves files, first in c's own words and then in a script that c runs. If it finds one, file is
// the file that contains that word.
func (l *launch) hiddenDeletion(c command) (file string, found bool) {
	if slices.Contains(deleters, c.baseName()) {
		return "", false
	}
	if hasDeletingWord(c.argv) {
		return c.argv[0].File, true
	}
	if script := l.unfollowedScript(c); hasDeletingWord([]word{script}) {
		return script.File, true
	}
	return "", false
}

// unfollowedScript returns the text and the path of the script file that c runs. It is for scripts that ckpt has not evaluated,
// because they are not shell scripts or are nested too deeply. If c runs an interpreter, the script is its first argument
// that is a readable file. The text is empty if c runs no script.
func (l *launch) unfollowedScript(c command) word {
	if c.program() == noOpCommand { // it runs no file; any text is in its own arguments
		return word{}
	}
	if !interpreter().MatchString(c.baseName()) {
		file := l.lookPath(c)
		return word{Text: l.readScript(file), File: file}
	}
	for _, arg := range c.argv[1:] {
		file := l.absolutePath(arg.Text)
		if text, ok := l.readProgram(file); ok {
			return word{Text: text, File: file}
		}
	}
	return word{}
}

// notAboutFiles are programs for which an argument such as "rm" is normally a subcommand or a message.
var notAboutFiles = []string{"crictl", "ctr", "docker", "nerdctl", "podman", "rkt", "echo", "logger", "printf"}

// isUnrelatedDeletion reports whether a deletion most likely has nothing to do with the kubelet. c is the command that may
// delete something, and file is the unit or script in which a word such as "rm" was found.
//
// That holds if file is one of the system's standard tools, or a sourced library, most of whose functions never run. It
// also holds for a command such as "docker rm", which does not remove files. It never holds for a script that names a state file.
func (l *launch) isUnrelatedDeletion(c command, file string) bool {
	if stateFileName().MatchString(l.unfollowedScript(c).Text) {
		return false
	}
	if standardTool().MatchString(file) || slices.Contains(l.sourced, file) {
		return true
	}
	isUnevaluatedText := c.program() == noOpCommand // see skippedCommands
	if slices.Contains(deleters, c.baseName()) || isUnevaluatedText {
		return false
	}
	return slices.ContainsFunc(c.argv, func(w word) bool { return slices.Contains(notAboutFiles, path.Base(w.Text)) })
}

var stateFileName = lazyregexp.New(`_manager_state|_pods_state|kubelet_internal_checkpoint`)

// mentionsState reports whether a word of any of the commands refers to the kubelet's state. Such a word contains the name
// of a state file, ends in the kubelet's directory dir, or has a wildcard in that directory.
func mentionsState(commands []command, dir string) bool {
	for _, c := range commands {
		for _, w := range c.argv {
			namesDir := strings.HasSuffix(strings.TrimSuffix(w.Text, "/"), dir) || strings.Contains(w.Text, dir+"/*")
			if namesDir || stateFileName().MatchString(w.Text) {
				return true
			}
		}
	}
	return false
}
