package systemd

import (
	"errors"
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/unitwords"
)

// Word is an argument or the value of a variable, and the file in which it is written.
type Word struct{ Text, File string }

// Fields splits the value of a variable into arguments at unquoted white space, as systemd does for $NAME in a command. Each
// argument has the same File as w.
func (w Word) Fields() (fields []Word) {
	for _, text := range unitwords.Fields(w.Text) {
		fields = append(fields, Word{Text: text, File: w.File})
	}
	return fields
}

// Command is one command of a service, with specifiers and variables expanded.
type Command struct {
	Setting string // such as "ExecStartPre"
	File    string
	Program string // an absolute path, or a name to look up
	Args    []Word // without argv[0]
	// Unset are the variables that it refers to and no file sets.
	Unset []string
}

// maxCommand limits the bytes that a service's commands and variables may expand to. By default, Linux allows as much for all
// arguments of a program.
const maxCommand = 2 << 20

var errTooLong = errors.New("the command line is longer than 2 MiB")

// parseCommands returns the commands of a setting such as ExecStart. A setting may have several, separated by " ; ". If one is
// invalid, it returns the commands before that one, and the error.
func (l *loader) parseCommands(s setting) (all []Command, _ *Error) {
	for rest := s.value; rest != ""; {
		words, after, err := l.cutCommand(rest)
		if err != nil {
			return all, s.wrapError(err)
		}
		rest = after
		if len(words) == 0 {
			continue
		}
		command, invalid := l.newCommand(s, words)
		if invalid != nil {
			return all, invalid
		}
		all = append(all, command)
	}
	return all, nil
}

// newCommand builds a command from its words in the setting s, and expands the variables in its arguments.
//
// systemd allows special characters before the program. Two of them matter here: ":" turns off the expansion of variables, and
// "@" makes the next word the process's name (argv[0]), which is not an argument.
func (l *loader) newCommand(s setting, words []string) (Command, *Error) {
	program := strings.TrimLeft(words[0], "-@:+!")
	prefixes := strings.TrimSuffix(words[0], program)
	isRelativePath := strings.Contains(program, "/") && !path.IsAbs(program)
	if program == "" || strings.ContainsAny(program, `|$"'\`) || isRelativePath {
		return Command{}, s.wrapError(errors.New("the program is neither a name nor an absolute path"))
	}
	command := Command{Setting: s.key, File: s.file, Program: path.Clean(program)}
	for _, word := range words[1:] {
		if strings.Contains(prefixes, ":") {
			command.Args = append(command.Args, Word{word, s.file})
		} else if err := l.appendExpandedWord(&command, word); err != nil {
			return Command{}, err
		}
	}
	if strings.Contains(prefixes, "@") {
		if len(command.Args) == 0 {
			return Command{}, s.wrapError(errors.New("the prefix @ needs a name for the process"))
		}
		command.Args = command.Args[1:]
	}
	return command, nil
}

// cutCommand splits off the first command in text, the value of a setting such as ExecStart. It returns that command's words,
// with specifiers such as %n expanded, and the text after the ";" that ends the command. It fails for invalid quoting or
// specifiers, and if the service's expanded text grows beyond maxCommand.
func (l *loader) cutCommand(text string) (words []string, rest string, err error) {
	for rest = text; rest != ""; {
		fromWord := rest
		var word string
		word, rest, err = unitwords.CutWord(fromWord, unitwords.InCommand)
		if err != nil {
			return nil, "", err
		}
		// A bare semicolon ends the command, but a quoted or escaped one is an argument. CutWord has removed quotes, so look at
		// the piece of text that it has consumed.
		asWritten := strings.TrimRight(strings.TrimSuffix(fromWord, rest), space)
		switch asWritten {
		case ";":
			return words, rest, nil
		case `\;`:
			word = ";"
		}
		word, err = l.specifiers.expand(word)
		if err != nil {
			return nil, "", err
		}
		l.expandedBytes += len(word)
		if l.expandedBytes > maxCommand {
			return nil, "", errTooLong
		}
		words = append(words, word)
	}
	return words, "", nil
}

// appendExpandedWord replaces the variables in one word of a command as systemd does, and appends the result to c.Args. If
// the whole word is $X, the value of X is split into several arguments, even if the word was quoted. Any other word stays one
// argument.
func (l *loader) appendExpandedWord(c *Command, word string) *Error {
	name, startsWithDollar := strings.CutPrefix(word, "$")
	isBareVariable := startsWithDollar && !strings.HasPrefix(name, "{") && !strings.HasPrefix(name, "$")
	if isBareVariable {
		value, err := l.lookupVariable(c, name)
		c.Args = append(c.Args, value.Fields()...)
		return err
	}
	arg, err := l.expandBracedVariables(c, word)
	if err != nil {
		return err
	}
	c.Args = append(c.Args, arg)
	return nil
}

// expandBracedVariables returns a word of the command c with each ${X} replaced by its value, and each $$ by $. Any other use of $
// stays as it is.
//
// The result's File tells an operator where to edit the word. It is the file that sets the word's last non-empty variable, or
// the command's own file if there is no such variable.
func (l *loader) expandBracedVariables(c *Command, word string) (Word, *Error) {
	var out strings.Builder
	file := c.File
	for rest := word; ; {
		literal, afterDollar, found := strings.Cut(rest, "$")
		out.WriteString(literal)
		if !found {
			return Word{out.String(), file}, nil
		}
		if !strings.HasPrefix(afterDollar, "{") { // $$, or a lone $
			out.WriteByte('$')
			rest = strings.TrimPrefix(afterDollar, "$")
			continue
		}
		end := strings.IndexAny(afterDollar, ":}")
		if end < 0 { // the brace is never closed
			out.WriteString("$" + afterDollar)
			return Word{out.String(), file}, nil
		}
		rest = afterDollar[end+1:]
		if afterDollar[end] == ':' { // systemd leaves ${X:-default} for a shell to expand
			out.WriteString("$" + afterDollar[:end+1])
			continue
		}
		name := afterDollar[len("{"):end]
		value, err := l.lookupVariable(c, name)
		if err != nil {
			return Word{}, err
		}
		out.WriteString(value.Text)
		if value.Text != "" {
			file = value.File
		}
	}
}

// lookupVariable returns the value of a variable that the command c uses, and lists it in c.Unset if no file sets it.
// It fails if ckpt could not work out the value, or if the command grows too long.
func (l *loader) lookupVariable(c *Command, name string) (Word, *Error) {
	if err := l.Uncertain[name]; err != nil {
		return Word{}, err
	}
	value, set := l.Env[name]
	if !set {
		c.Unset = append(c.Unset, name)
	}
	l.expandedBytes += len(value.Text)
	if l.expandedBytes > maxCommand {
		return Word{}, &Error{File: c.File, Err: errTooLong}
	}
	return value, nil
}
