// Package shell lists the commands of a simple shell script without running it, such as
// a wrapper that sources a file of variables and then executes the kubelet.
//
// # What is promised
//
//   - Quotes, variables, "$@", assignments and sourced files are evaluated as sh does.
//   - A value that only running the script would show contains [Unknown]. So does every
//     variable after a construct that is not supported.
//   - It does no I/O of its own, and its work is bounded.
//
// # What is not
//
//   - Conditions are not evaluated: a command that may not run is marked Conditional.
//   - Wildcards and braces are not expanded, and redirections are dropped.
package shell

import (
	"maps"
	"regexp"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/systemd"
)

// Unknown stands for a part of a word that is not known. No real argument can contain it.
const Unknown = "\x00"

// Word is an argument or a value, and the file in which it is written.
type Word = systemd.Word

// Command is a simple command of a script.
type Command struct {
	Argv        []Word // not empty
	Conditional bool
}

// Shell is the state of one shell.
type Shell struct {
	// Commands are those seen so far, apart from the builtins that Run evaluates.
	Commands []Command

	env    map[string]Word
	args   []Word
	source func(path string) (text string, ok bool)
	depth  int  // of open conditions, loops and groups
	mayEnd bool // an exit was passed
	lost   bool // an unsupported construct was passed
	budget int  // bytes that may still be read or produced
}

// New returns a shell with these variables and positional arguments. Source reads a file
// for the "." builtin.
func New(env map[string]Word, args []Word, source func(path string) (text string, ok bool)) *Shell {
	s := &Shell{env: map[string]Word{}, args: args, source: source, budget: 1 << 20}
	maps.Copy(s.env, env)
	return s
}

// Var returns the value of a variable.
func (s *Shell) Var(name string) Word {
	value, set := s.env[name]
	if s.lost || !set && (name == "HOSTNAME" || name == "PWD" || name == "HOME") {
		value.Text = Unknown
	}
	return value
}

// Vars returns all variables, whether they are exported or not.
func (s *Shell) Vars() map[string]Word { return s.env }

// spend counts bytes against the budget. The minimum bounds recursion and empty words.
func (s *Shell) spend(size int) bool {
	s.budget = max(s.budget-max(size, 64), -1)
	s.lost = s.lost || s.budget < 0
	return s.budget >= 0
}

// Run evaluates a script, which is in file.
func (s *Shell) Run(script, file string) {
	sc := &scanner{Shell: s, rest: script, file: file}
	s.spend(len(script) + 4096)
	for chained := false; sc.rest != "" && s.budget >= 0; {
		argv, operator := sc.statement()
		s.evaluate(argv, chained)
		chained = operator == "&&" || operator == "||" || operator == "|" || chained && len(argv) == 0
	}
}

var assignment = regexp.MustCompile(`^[A-Za-z_]\w*\+?=`)

func (s *Shell) evaluate(argv []Word, chained bool) {
	for i, word := range argv {
		conditional := chained || s.depth != 0
		switch rest := argv[i+1:]; word.Text {
		case "if", "while", "until", "{":
			s.depth++
		case "fi", "done", "}":
			s.depth--
		case "then", "elif", "else", "do", "!", "exec":
		case "exit", "return":
			s.mayEnd = true
			return
		case "export", "readonly":
			for _, w := range rest {
				s.assign(w, conditional)
			}
			return
		case "set":
			for j, w := range rest { // options are harmless, new arguments are not
				option := strings.HasPrefix(w.Text, "-") || strings.HasPrefix(w.Text, "+") || j > 0 && strings.HasSuffix(rest[j-1].Text, "o")
				s.lost = s.lost || !option || w.Text == "--"
			}
			return
		case ".", "source":
			s.include(rest, chained)
			return
		case "case", "cd", "declare", "eval", "for", "function", "getopts", "local", "mapfile", "read", "readarray", "shift", "typeset", "unset":
			s.lost = true
			return
		default:
			// Before a command, an assignment is for that command alone.
			if !s.assign(word, conditional || !assignment.MatchString(argv[len(argv)-1].Text)) {
				if s.lost {
					argv = append(argv, Word{Text: Unknown, File: word.File})
				}
				s.Commands = append(s.Commands, Command{argv[i:], conditional || s.mayEnd || s.lost})
				s.mayEnd = s.mayEnd || i > 0 && argv[i-1].Text == "exec"
				return
			}
		}
	}
}

// assign evaluates NAME=VALUE, and reports whether the word has that form.
func (s *Shell) assign(w Word, conditional bool) bool {
	if !assignment.MatchString(w.Text) {
		s.lost = s.lost || strings.HasPrefix(w.Text, Unknown)
		return false
	}
	name, value, _ := strings.Cut(w.Text, "=")
	name, appends := strings.CutSuffix(name, "+")
	if appends {
		value = s.Var(name).Text + value
	}
	if conditional || !s.spend(len(value)) {
		value = Unknown
	}
	s.env[name] = Word{Text: value, File: w.File}
	s.lost = s.lost || name == "IFS"
	return true
}

func (s *Shell) include(args []Word, chained bool) {
	text, ok := "", false
	if len(args) == 1 && strings.HasPrefix(args[0].Text, "/") {
		text, ok = s.source(args[0].Text)
	}
	if !ok {
		s.lost = true
		return
	}
	if chained {
		s.depth++
		defer func() { s.depth-- }()
	}
	s.Run(text, args[0].Text)
}
