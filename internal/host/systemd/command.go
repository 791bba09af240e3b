package systemd

import (
	"errors"
	"path"
	"strings"
)

// Word is an argument or the value of a variable, and the file in which it is written.
type Word struct{ Text, File string }

// Fields splits the value of a variable into arguments, as $NAME in a command does.
func (w Word) Fields() (fields []Word) {
	for rest := strings.TrimLeft(w.Text, space); rest != ""; {
		w.Text, rest, _ = cutWord(rest, inVariable)
		fields = append(fields, w)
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

// maxCommand is what Linux allows for all arguments by default.
const maxCommand = 2 << 20

var errTooLong = errors.New("the command line is longer than 2 MiB")

// parseCommands returns the commands of an Exec setting, which lone semicolons separate; with an error, it returns
// those before the bad one. It honours two prefixes of a program: ":" turns off the expansion of variables, and "@"
// makes the next word argv[0], which is dropped.
func (l *loader) parseCommands(s setting) (all []Command, _ *Error) {
	for rest := s.value; rest != ""; {
		var words []string
		var err error
		words, rest, err = l.cutCommand(rest)
		if err != nil {
			return all, s.wrapError(err)
		}
		if len(words) == 0 {
			continue
		}
		program := strings.TrimLeft(words[0], "-@:+!")
		prefixes := strings.TrimSuffix(words[0], program)
		relative := strings.Contains(program, "/") && !path.IsAbs(program)
		if program == "" || strings.ContainsAny(program, `|$"'\`) || relative {
			return all, s.wrapError(errors.New("the program is neither a name nor an absolute path"))
		}
		c := Command{Setting: s.key, File: s.file, Program: path.Clean(program)}
		for _, word := range words[1:] {
			if strings.Contains(prefixes, ":") {
				c.Args = append(c.Args, Word{word, s.file})
			} else if err := l.appendExpandedWord(&c, word); err != nil {
				return all, err
			}
		}
		if strings.Contains(prefixes, "@") {
			if len(c.Args) == 0 {
				return all, s.wrapError(errors.New("the prefix @ needs a name for the process"))
			}
			c.Args = c.Args[1:]
		}
		all = append(all, c)
	}
	return all, nil
}

// cutCommand returns the words of the first command in text, with specifiers expanded.
func (l *loader) cutCommand(text string) (words []string, rest string, err error) {
	for ; text != ""; text = rest {
		var word string
		word, rest, err = cutWord(text, inCommand)
		if err != nil {
			return nil, "", err
		}
		asWritten := strings.TrimRight(text[:len(text)-len(rest)], space) // a quoted semicolon separates nothing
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
		l.expanded += len(word)
		if l.expanded > maxCommand {
			return nil, "", errTooLong
		}
		words = append(words, word)
	}
	return words, "", nil
}

// appendExpandedWord replaces the variables in one word of a command as systemd does, and appends the result to c.Args. If
// the whole word is $X, the value of X is split into several arguments, even if the word was quoted. Otherwise each ${X} is
// replaced by its value and each $$ by $, and the result stays one argument.
func (l *loader) appendExpandedWord(c *Command, word string) *Error {
	if name, ok := strings.CutPrefix(word, "$"); ok && !strings.HasPrefix(name, "{") && !strings.HasPrefix(name, "$") {
		value, err := l.lookupVariable(c, name)
		c.Args = append(c.Args, value.Fields()...)
		return err
	}
	var out strings.Builder
	file := c.File
	for {
		before, rest, found := strings.Cut(word, "$")
		out.WriteString(before)
		if !found {
			break
		}
		if !strings.HasPrefix(rest, "{") {
			out.WriteByte('$')
			word = strings.TrimPrefix(rest, "$")
			continue
		}
		end := strings.IndexAny(rest, ":}")
		if end < 0 {
			end = len(rest) - 1
		}
		word = rest[end+1:]
		if rest[end] != '}' { // ${X:-default} is for shells
			out.WriteString("$" + rest[:end+1])
			continue
		}
		value, err := l.lookupVariable(c, rest[1:end])
		if err != nil {
			return err
		}
		out.WriteString(value.Text)
		if value.Text != "" {
			file = value.File
		}
	}
	c.Args = append(c.Args, Word{out.String(), file})
	return nil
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
	l.expanded += len(value.Text)
	if l.expanded > maxCommand {
		return Word{}, &Error{File: c.File, Err: errTooLong}
	}
	return value, nil
}
