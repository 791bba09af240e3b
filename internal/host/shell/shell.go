// Package shell lists the commands of a simple shell script without running it, such as
// a wrapper that sources a file of variables and then executes the kubelet.
//
// # Guarantees
//
//   - Quotes, variables, "$@", assignments and sourced files are evaluated as sh does.
//   - A value that only running the script would show contains [Unknown]. So does every
//     variable after a construct that is not supported, every variable and argument inside a
//     function or trap, and every variable that a function or trap assigns.
//   - Text that may run as code, and is not listed as a command, is listed as skipped.
//   - It does no I/O of its own, and its work is bounded.
//
// # Limits
//
//   - Conditions are not evaluated: a command that may not run is marked Conditional.
//   - Wildcards and braces are not expanded, and redirections are dropped. So a file that the script
//     overwrites or truncates is taken to be unchanged, even if the script then sources it.
//   - All variables count as exported, and an assignment at the start of a pipeline counts as lasting.
//   - printf -v assigns nothing, and the assignments after a return in a sourced file still apply.
package shell

import (
	"fmt"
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
	Conditional bool   // it may not run, for example because it is inside an "if" or follows an "exit"
}

// Shell evaluates scripts without running them: it keeps their variables, and lists their commands. Once it meets a
// construct that it cannot follow, it marks the script as unsupported, and every later value is Unknown.
type Shell struct {
	// Commands are those seen so far, apart from the builtins that Run evaluates.
	Commands []Command
	// Skipped is the text that may run as code, and was not evaluated as such: here-documents, command
	// substitutions, the values of variables, and unsupported statements.
	Skipped []Word

	env           map[string]Word
	args          []Word
	source        func(path string) (text string, ok bool)
	depth         int  // of open conditions, loops and groups
	mayHaveExited bool // an exit, return or exec came earlier, so later commands may not run
	unsupported   bool // a construct that this shell cannot follow came earlier
	budget        int  // bytes that may still be read or produced

	// The body of a function or trap runs at an unknown time, so the values that it reads and assigns are unknown.
	inBody           bool
	depthOutsideBody int
	assignedInBody   map[string]bool // by the name of the variable
}

// The budget of a shell, and what is charged against it, in bytes.
const (
	maxBytes        = 1 << 20 // the whole budget
	minCharge       = 64      // the least that a word or a value costs
	chargePerScript = 4096    // what each call of Run costs, in addition to the length of its script
)

// New returns a shell with the variables in env and the positional arguments $1, $2 and so on in args. The shell calls source
// to read a file for the "." builtin; ok says whether the file's content is known.
func New(env map[string]Word, args []Word, source func(path string) (text string, ok bool)) *Shell {
	s := &Shell{env: map[string]Word{}, assignedInBody: map[string]bool{}, args: args, source: source, budget: maxBytes}
	maps.Copy(s.env, env)
	return s
}

// Var returns the value of a variable. The value is Unknown for an unset HOSTNAME, PWD or HOME, which the real shell would
// set itself. After a construct that this shell does not support, any variable may have changed, and is Unknown too.
//
// The exception is a path from mktemp: Var assumes that a script does not reuse such a variable. Otherwise the common
// cleanup rm "$tmp" would look as if it might delete a state file.
func (s *Shell) Var(name string) Word {
	value, set := s.env[name]
	setByShell := !set && (name == "HOSTNAME" || name == "PWD" || name == "HOME")
	mayHaveChanged := s.unsupported && !isTemporary(value.Text)
	if setByShell || mayHaveChanged {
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
	s.budget -= max(size, minCharge)
	if s.budget < 0 {
		s.budget = -1 // so that further charges cannot overflow
		s.unsupported = true
		return false
	}
	return true
}

// LimitError returns an error if the shell has reached the limit on its work, and otherwise nil.
func (s *Shell) LimitError() error {
	if s.budget >= 0 {
		return nil
	}
	return fmt.Errorf("the limit for a script is %d MiB, with what it sources and expands", maxBytes>>20)
}

// Run evaluates a script without executing anything: it sets variables, and appends the script's commands to s.Commands. file
// is the path from which the script was read. If the shell reaches the limit on its work, the rest of the script goes to
// s.Skipped.
func (s *Shell) Run(script, file string) {
	sc := &scanner{Shell: s, rest: script, file: file}
	s.spendBudget(len(script) + chargePerScript)
	chained := false // whether the next statement follows &&, || or |
	for sc.rest != "" && s.budget >= 0 {
		argv, operator := sc.scanStatement()
		s.evaluateStatement(argv, chained)
		if operator == "&&" || operator == "||" || operator == "|" {
			chained = true
		} else if len(argv) > 0 { // a mere line break after such an operator does not end the chain
			chained = false
		}
		if operator == "\n" {
			sc.skipHereDocuments()
		}
	}
	sc.skip(sc.rest)
}

var assignment = regexp.MustCompile(`^[A-Za-z_]\w*\+?=`)

// evaluateStatement interprets the words of one statement. chained is set if the statement follows &&, || or |.
//
// A statement may begin with keywords and assignments, as in "if A=1 command". The keywords change s.depth, the number of open
// conditions, loops and groups. What follows them is either a builtin that this shell handles itself, or a command for
// s.Commands.
func (s *Shell) evaluateStatement(argv []Word, chained bool) {
	lastNonAssignment := len(argv) - 1 // an assignment before this index is followed by a command
	for lastNonAssignment >= 0 && assignment.MatchString(argv[lastNonAssignment].Text) {
		lastNonAssignment--
	}
	for i, word := range argv {
		switch word.Text {
		case "if", "while", "until", "{":
			s.depth++
			continue
		case "fi", "done", "}":
			s.endBlock()
			continue
		case "then", "elif", "else", "do", "!", "exec":
			continue
		}
		if s.tryBuiltin(word, argv[i+1:], chained) {
			return
		}
		conditional := chained || s.depth != 0
		// In "A=1 command", A has that value for the command alone. This shell has no such scopes, so A becomes Unknown, as it
		// does after an assignment that may not run.
		valueIsUncertain := conditional || i < lastNonAssignment
		if s.tryAssign(word, valueIsUncertain) {
			continue
		}
		s.addCommand(argv[i:], conditional)
		if followsExec := i > 0 && argv[i-1].Text == "exec"; followsExec { // the command replaces the shell
			s.mayHaveExited = true
		}
		return
	}
}

// beginBody notes that the next block is the body of a function or trap.
func (s *Shell) beginBody() {
	if !s.inBody {
		s.inBody, s.depthOutsideBody = true, s.depth
	}
}

// endBlock closes the innermost condition, loop or group.
func (s *Shell) endBlock() {
	s.depth--
	if s.depth <= s.depthOutsideBody {
		s.inBody = false
	}
}

func (s *Shell) setVar(name string, value Word) {
	s.env[name] = value
	if s.inBody {
		s.assignedInBody[name] = true
	}
}

// tryBuiltin evaluates the statement "name args…" if name is one of the builtins or keywords that affect the rest of the script,
// and reports whether it is. chained is set if the statement follows &&, || or |. A builtin whose effect ckpt cannot follow
// marks the script as unsupported.
func (s *Shell) tryBuiltin(name Word, args []Word, chained bool) bool {
	switch name.Text {
	case "for": // the loop's body counts as conditional until "done", and its variable may have any value
		s.depth++
		s.Skipped = append(s.Skipped, args...)
		if len(args) > 0 {
			loopVariable := args[0].Text
			s.setVar(loopVariable, Word{Text: Unknown, File: name.File})
		}
	case "exit", "return":
		s.mayHaveExited = true
	case "export", "local", "readonly":
		conditional := chained || s.depth != 0
		for _, arg := range args {
			s.tryAssign(arg, conditional)
		}
	case "set":
		if setsArguments(args) {
			s.unsupported = true
		}
	case ".", "source":
		s.sourceFile(args, chained)
	case "trap":
		s.listTrap(args)
	case "case", "cd", "declare", "eval", "function", "getopts", "mapfile", "read", "readarray", "shift", "typeset", "unset":
		s.unsupported = true
		s.Skipped = append(s.Skipped, args...)
	default:
		return false
	}
	return true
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
	code := args[0] // the other arguments are signals
	exitedBefore := s.mayHaveExited
	s.beginBody()
	s.depth++ // nested commands count as conditional
	s.Run(code.Text, code.File)
	s.endBlock()
	s.mayHaveExited = exitedBefore
}

// setsArguments reports whether a "set" command with these operands replaces the positional arguments $1, $2 and so on. It
// does not if all operands are options, as in "set -e" or "set -o pipefail".
func setsArguments(operands []Word) bool {
	for i, w := range operands {
		followsDashO := i > 0 && strings.HasSuffix(operands[i-1].Text, "o") // also in a group such as -euo
		isOption := strings.HasPrefix(w.Text, "-") || strings.HasPrefix(w.Text, "+") || followsDashO
		if !isOption || w.Text == "--" {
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
	s.Commands = append(s.Commands, Command{Argv: argv, Conditional: conditional || s.mayHaveExited || s.unsupported})
}

// tryAssign evaluates a word of the form NAME=VALUE or NAME+=VALUE, and reports whether the word has that form. If
// mayNotApply is set, the assignment may not run or may hold for one command only, so the variable normally becomes Unknown.
//
// Two things mark the script as unsupported: setting IFS, which changes how words are split, and a word with an unknown
// beginning, which could be anything.
func (s *Shell) tryAssign(w Word, mayNotApply bool) bool {
	if !assignment.MatchString(w.Text) {
		if strings.HasPrefix(w.Text, Unknown) {
			s.unsupported = true
		}
		return false
	}
	s.Skipped = append(s.Skipped, w) // the value may later be run as code
	name, value, _ := strings.Cut(w.Text, "=")
	name, appends := strings.CutSuffix(name, "+")
	if appends {
		value = s.Var(name).Text + value
	}
	// A script may run tmp=$(mktemp) under a condition, and later rm "$tmp". With an Unknown tmp, that rm might delete a state
	// file. But tmp can only be empty or a temporary path, so it gets the new value as if the assignment always ran.
	old := s.env[name].Text
	onlyHoldsTemporaryPath := isTemporary(value) && (old == "" || isTemporary(old))
	isUncertain := (mayNotApply || s.assignedInBody[name]) && !onlyHoldsTemporaryPath
	if isUncertain || !s.spendBudget(len(value)) {
		value = Unknown
	}
	s.setVar(name, Word{Text: value, File: w.File})
	if name == "IFS" {
		s.unsupported = true
	}
	return true
}

// sourceFile evaluates the "." builtin with these arguments. chained is set if it follows &&, || or |, which makes all
// of the file conditional. Anything but one absolute path of a readable file marks the script as unsupported.
func (s *Shell) sourceFile(args []Word, chained bool) {
	if len(args) != 1 || !strings.HasPrefix(args[0].Text, "/") {
		s.unsupported = true
		return
	}
	path := args[0].Text
	text, ok := s.source(path)
	if !ok {
		s.unsupported = true
		return
	}
	if chained {
		s.depth++ // nested commands count as conditional
		defer func() { s.depth-- }()
	}
	s.Run(text, path)
}
