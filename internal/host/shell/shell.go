// Package shell lists the commands of a simple shell script without running it, such as
// a wrapper that sources a file of variables and then executes the kubelet.
//
// # Guarantees
//
//   - Quotes, variables, "$@", assignments and sourced files are evaluated as sh does.
//   - A value that only running the script would show contains [Unknown]. So does every
//     variable after a construct that is not supported.
//   - Text that may run as code, and is not listed as a command, is listed as skipped.
//   - It does no I/O of its own, and its work is bounded.
//
// # Limits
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

// Doubt is added as an extra argument to each command after an unsupported construct. It keeps the command from counting as fully
// known. It is not a real operand.
const Doubt = Unknown + "doubt"

// temporary stands for the output of mktemp. That is a new name, so the real directory does not matter.
const temporary = "/tmp/tmp." + Unknown

// Word is an argument or a value, and the file in which it is written.
type Word = systemd.Word

// Command is a simple command of a script.
type Command struct {
	Argv        []Word // not empty
	Conditional bool
}

// Shell evaluates scripts without running them: it keeps their variables, and lists their commands. Once it meets a
// construct that it cannot follow, it marks the script as unsupported, and every later value is Unknown.
type Shell struct {
	// Commands are those seen so far, apart from the builtins that Run evaluates.
	Commands []Command
	// Skipped is the text that may run as code, and was not evaluated as such: here-documents, command
	// substitutions, the values of variables, and unsupported statements.
	Skipped []Word

	env         map[string]Word
	args        []Word
	source      func(path string) (text string, ok bool)
	depth       int  // of open conditions, loops and groups
	mayEnd      bool // an exit was passed
	defersCode  bool // a function or a trap was defined
	unsupported bool // an unsupported construct was passed
	budget      int  // bytes that may still be read or produced
}

// The budget of a shell, and what is charged against it, in bytes.
const (
	maxBytes        = 1 << 20
	minCharge       = 64
	chargePerScript = 4096
)

// New returns a shell with these variables and positional arguments. Source reads a file
// for the "." builtin.
func New(env map[string]Word, args []Word, source func(path string) (text string, ok bool)) *Shell {
	s := &Shell{env: map[string]Word{}, args: args, source: source, budget: maxBytes}
	maps.Copy(s.env, env)
	return s
}

// Var returns the value of a variable. The value is Unknown for an unset HOSTNAME, PWD or HOME, which the real shell would
// set itself. After a construct that this shell does not support, every variable is Unknown, except one that holds a path
// from mktemp.
func (s *Shell) Var(name string) Word {
	value, set := s.env[name]
	setByShell := !set && (name == "HOSTNAME" || name == "PWD" || name == "HOME")
	if (s.unsupported && !isTemporary(value.Text)) || setByShell {
		value.Text = Unknown
	}
	return value
}

// isTemporary reports whether value starts with the placeholder that stands for the output of mktemp.
func isTemporary(value string) bool { return strings.HasPrefix(value, temporary) }

// Vars returns all variables, whether they are exported or not.
func (s *Shell) Vars() map[string]Word { return s.env }

// spendBudget counts size bytes against the limit on the shell's work, and reports whether the limit still holds; if
// not, it marks the script as unsupported. Every call costs at least minCharge, which bounds recursion and empty words.
func (s *Shell) spendBudget(size int) bool {
	s.budget = max(s.budget-max(size, minCharge), -1)
	s.unsupported = s.unsupported || s.budget < 0
	return s.budget >= 0
}

// Run evaluates a script without executing anything: it sets variables and appends to s.Commands. File is where the
// script is from.
func (s *Shell) Run(script, file string) {
	sc := &scanner{Shell: s, rest: script, file: file}
	s.spendBudget(len(script) + chargePerScript)
	for chained := false; sc.rest != "" && s.budget >= 0; {
		argv, operator := sc.scanStatement()
		s.evaluateStatement(argv, chained)
		stillOpen := chained && len(argv) == 0 // a line break after the operator
		chained = operator == "&&" || operator == "||" || operator == "|" || stillOpen
		if operator == "\n" {
			sc.skipHereDocuments()
		}
	}
	sc.skip(sc.rest) // beyond the budget
}

var assignment = regexp.MustCompile(`^[A-Za-z_]\w*\+?=`)

// evaluateStatement interprets one statement: it tracks the depth of keywords, evaluates assignments and some
// builtins, and adds any other command to s.Commands. chained is set if the statement follows &&, || or |.
func (s *Shell) evaluateStatement(argv []Word, chained bool) {
	for i, word := range argv {
		conditional := chained || s.depth != 0
		switch rest := argv[i+1:]; word.Text {
		case "if", "while", "until", "{":
			s.depth++
		case "for":
			s.depth++
			s.Skipped = append(s.Skipped, rest...)
			if len(rest) > 0 {
				s.env[rest[0].Text] = Word{Text: Unknown, File: word.File}
			}
			return
		case "fi", "done", "}":
			s.depth--
		case "then", "elif", "else", "do", "!", "exec": // a command may follow
		case "exit", "return":
			s.mayEnd = true
			return
		case "export", "local", "readonly":
			for _, w := range rest {
				s.tryAssign(w, conditional)
			}
			return
		case "set":
			s.unsupported = s.unsupported || setsArguments(rest)
			return
		case ".", "source":
			s.sourceFile(rest, chained)
			return
		case "trap":
			s.listTrap(rest)
			return
		case "case", "cd", "declare", "eval", "function", "getopts",
			"mapfile", "read", "readarray", "shift", "typeset", "unset":
			s.unsupported = true
			s.Skipped = append(s.Skipped, rest...)
			return
		default:
			// Before a command, an assignment is for that command alone, so the variable becomes Unknown.
			hasCommand := !assignment.MatchString(argv[len(argv)-1].Text)
			if !s.tryAssign(word, conditional || hasCommand) {
				s.addCommand(argv[i:], conditional)
				replacesShell := i > 0 && argv[i-1].Text == "exec"
				s.mayEnd = s.mayEnd || replacesShell
				return
			}
		}
	}
}

// listTrap evaluates the "trap" builtin with these arguments. It adds the commands of the trap to s.Commands as conditional
// ones, because they may never run. The trap runs later, so an exit in it does not make the rest of the script conditional.
func (s *Shell) listTrap(args []Word) {
	if len(args) > 0 && args[0].Text == "--" {
		args = args[1:]
	}
	if len(args) == 0 {
		return
	}
	mayEnd := s.mayEnd
	s.defersCode = true
	s.depth++
	s.Run(args[0].Text, args[0].File)
	s.depth--
	s.mayEnd = mayEnd
}

// setsArguments reports whether a "set" command with these operands replaces the positional arguments $1, $2 and so on. It
// does not if all operands are options, as in "set -e" or "set -o pipefail".
func setsArguments(operands []Word) bool {
	for i, w := range operands {
		optionName := i > 0 && strings.HasSuffix(operands[i-1].Text, "o")
		option := strings.HasPrefix(w.Text, "-") || strings.HasPrefix(w.Text, "+") || optionName
		if !option || w.Text == "--" {
			return true
		}
	}
	return false
}

// addCommand appends a command to s.Commands. It marks the command as conditional if the caller says so, or if the script
// may have exited before it. After a construct that the shell does not support, every command is conditional and gets the
// extra argument Doubt, which tells the caller that its arguments cannot be trusted.
func (s *Shell) addCommand(argv []Word, conditional bool) {
	if s.unsupported {
		argv = append(argv, Word{Text: Doubt, File: argv[0].File})
	}
	s.Commands = append(s.Commands, Command{Argv: argv, Conditional: conditional || s.mayEnd || s.unsupported})
}

// tryAssign evaluates a word of the form NAME=VALUE or NAME+=VALUE, and reports whether the word has that form. If
// conditional is set, the assignment may not run, so the variable becomes Unknown.
//
// Two things mark the script as unsupported: setting IFS, which changes how words are split, and a word with an unknown
// beginning, which could be anything.
func (s *Shell) tryAssign(w Word, conditional bool) bool {
	if !assignment.MatchString(w.Text) {
		s.unsupported = s.unsupported || strings.HasPrefix(w.Text, Unknown)
		return false
	}
	s.Skipped = append(s.Skipped, w)
	name, value, _ := strings.Cut(w.Text, "=")
	name, appends := strings.CutSuffix(name, "+")
	if appends {
		value = s.Var(name).Text + value
	}
	// The name of a temporary file is assigned even under a condition, if the variable was empty or had such a name.
	old := s.env[name].Text
	alwaysTemporary := isTemporary(value) && (old == "" || isTemporary(old))
	if (conditional && !alwaysTemporary) || !s.spendBudget(len(value)) {
		value = Unknown
	}
	s.env[name] = Word{Text: value, File: w.File}
	s.unsupported = s.unsupported || name == "IFS"
	return true
}

// sourceFile evaluates the "." builtin with these arguments. chained is set if it follows &&, || or |, which makes all
// of the file conditional. Anything but one absolute path of a readable file marks the script as unsupported.
func (s *Shell) sourceFile(args []Word, chained bool) {
	text, ok := "", false
	if len(args) == 1 && strings.HasPrefix(args[0].Text, "/") {
		text, ok = s.source(args[0].Text)
	}
	if !ok {
		s.unsupported = true
		return
	}
	if chained {
		s.depth++
		defer func() { s.depth-- }()
	}
	s.Run(text, args[0].Text)
}
