package systemd

import (
	"errors"
	"fmt"
	"strings"
)

// Error is a file, or a line of it, that could not be read or understood.
type Error struct {
	File string
	Line int // 0: the whole file
	Err  error
}

func (e *Error) Error() string {
	if e.Line > 0 {
		return fmt.Sprintf("%s, line %d: %v", e.File, e.Line, e.Err)
	}
	return fmt.Sprintf("%s: %v", e.File, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }

// setting is one KEY=VALUE of a unit.
type setting struct {
	key, value, file string
	line             int
}

// wrapError returns err with the file and line of the setting.
func (s setting) wrapError(err error) *Error { return &Error{File: s.file, Line: s.line, Err: err} }

var newlines = strings.NewReplacer("\r\n", "\n", "\n\r", "\n", "\r", "\n")

// isUsed reports whether this package needs a key in this section of a unit file. It needs all of [Service], and the
// dependencies Wants and Requires of [Unit].
func isUsed(section, key string) bool {
	isDependency := section == "[Unit]" && (key == "Wants" || key == "Requires")
	return section == "[Service]" || isDependency
}

// parseUnit returns the [Service] settings and the dependencies of a unit file or drop-in, up to the first error.
func parseUnit(file, text string) (settings []setting, _ *Error) {
	var joined []byte
	section, lineNumber, startLine := "", 0, 0
	text = newlines.Replace(strings.TrimPrefix(text, "\ufeff"))
	for line := range strings.SplitSeq(text+"\n", "\n") {
		lineNumber++
		if isComment(strings.TrimLeft(line, space)) { // also between continued lines
			continue
		}
		if len(joined) == 0 {
			startLine = lineNumber
		}
		joined = append(joined, line...)
		if backslashes := len(line) - len(strings.TrimRight(line, `\`)); backslashes%2 == 1 {
			joined[len(joined)-1] = ' '
			continue
		}
		line = strings.Trim(string(joined), space)
		joined = joined[:0]
		switch key, value, assigns := strings.Cut(line, "="); {
		case !isText(line):
			return settings, &Error{File: file, Line: startLine, Err: errNotText}
		case strings.HasPrefix(line, ".include "):
			return settings, &Error{File: file, Line: startLine, Err: errors.New("only old versions of systemd follow .include")}
		case strings.HasPrefix(line, "["):
			section = line
			if !strings.HasSuffix(line, "]") {
				return settings, &Error{File: file, Line: startLine, Err: errors.New("the section header is not valid")}
			}
		case assigns && isUsed(section, strings.Trim(key, space)):
			s := setting{key: strings.Trim(key, space), value: strings.Trim(value, space), file: file, line: startLine}
			settings = append(settings, s)
		}
	}
	return settings, nil
}

// specifiers maps the letter of a specifier, such as n for %n, to its value. An absent or empty value is unknown.
type specifiers map[byte]string

// newSpecifiers returns the values of %n, %H and the other specifiers for a system service that runs as root.
func newSpecifiers(unit, hostname string) specifiers {
	name := strings.TrimSuffix(unit, ".service")
	prefix, instance, _ := strings.Cut(name, "@")
	short, _, _ := strings.Cut(hostname, ".")
	return specifiers{
		'%': "%", 'n': unit, 'N': name, 'p': prefix, 'i': instance, 'j': prefix[strings.LastIndex(prefix, "-")+1:],
		'H': hostname, 'l': short,
		'C': "/var/cache", 'E': "/etc", 'L': "/var/log", 'S': "/var/lib", 't': "/run", 'T': "/tmp", 'V': "/var/tmp",
		'd': "/run/credentials/" + unit, 'h': "/root", 'u': "root", 'U': "0", 'g': "root", 'G': "0",
	}
}

// expand replaces the specifiers in text, such as %n. It fails for one whose value is unknown, or if the result is
// too long.
func (s specifiers) expand(text string) (string, error) {
	var out []byte
	for i := 0; i < len(text); i++ {
		// The % in "<5%,nodefs" and a final % do not start a specifier.
		isSpecifier := text[i] == '%' && i+1 < len(text) && (text[i+1] == '%' || isAlphanumeric(text[i+1]))
		if !isSpecifier {
			out = append(out, text[i])
			continue
		}
		i++
		if s[text[i]] == "" && text[i] != 'i' { // %i is empty for a service that is no instance
			return "", fmt.Errorf("the value of specifier %%%c is not known", text[i])
		}
		out = append(out, s[text[i]]...)
		if len(out) > maxCommand {
			return "", errTooLong
		}
	}
	return string(out), nil
}
