package systemd

import (
	"errors"
	"fmt"
	"iter"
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

// parseUnit parses text, the content of the unit file or drop-in at the path file. It returns all settings in the [Service]
// section, and Wants and Requires from the [Unit] section. At the first invalid line, it returns the settings so far and an error.
func parseUnit(file, text string) (settings []setting, _ *Error) {
	section := ""
	for number, line := range logicalLines(text) {
		key, value, isAssignment := strings.Cut(line, "=")
		key, value = strings.Trim(key, space), strings.Trim(value, space)
		switch {
		case !isText(line):
			return settings, &Error{File: file, Line: number, Err: errNotText}
		case strings.HasPrefix(line, ".include "):
			return settings, &Error{File: file, Line: number, Err: errors.New("only old versions of systemd follow .include")}
		case strings.HasPrefix(line, "["):
			section = line
			if !strings.HasSuffix(line, "]") {
				return settings, &Error{File: file, Line: number, Err: errors.New("the section header is not valid")}
			}
		case isAssignment && isUsed(section, key):
			settings = append(settings, setting{key: key, value: value, file: file, line: number})
		}
	}
	return settings, nil
}

// logicalLines yields the lines of a unit file without comments and surrounding white space. A line that ends in a backslash is
// joined with the next one, as systemd does. Each line comes with the number at which it starts in the file.
func logicalLines(text string) iter.Seq2[int, string] {
	const byteOrderMark = "\ufeff"
	text = newlines.Replace(strings.TrimPrefix(text, byteOrderMark))
	return func(yield func(int, string) bool) {
		var joined []byte
		number, startNumber := 0, 0
		for line := range strings.SplitSeq(text+"\n", "\n") { // the extra line ends a last line that is continued
			number++
			if isComment(strings.TrimLeft(line, space)) { // also between continued lines
				continue
			}
			if len(joined) == 0 {
				startNumber = number
			}
			joined = append(joined, line...)
			trailingBackslashes := len(line) - len(strings.TrimRight(line, `\`))
			if isContinued := trailingBackslashes%2 == 1; isContinued { // a pair is only an escaped backslash
				joined[len(joined)-1] = ' '
				continue
			}
			if !yield(startNumber, strings.Trim(string(joined), space)) {
				return
			}
			joined = joined[:0]
		}
	}
}

// specifiers maps the letter of a specifier, such as n for %n, to its value. An absent or empty value is unknown.
type specifiers map[byte]string

// newSpecifiers returns the values of systemd's specifiers, such as %n for the unit's name and %H for the host name. They are
// those that systemd.unit(5) defines for a system service that runs as root.
func newSpecifiers(unit, hostname string) specifiers {
	name := strings.TrimSuffix(unit, ".service")
	prefix, instance, _ := strings.Cut(name, "@")
	prefixAfterLastDash := prefix[strings.LastIndex(prefix, "-")+1:]
	shortHostname, _, _ := strings.Cut(hostname, ".")
	return specifiers{
		'%': "%", 'n': unit, 'N': name, 'p': prefix, 'i': instance, 'j': prefixAfterLastDash,
		'H': hostname, 'l': shortHostname,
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
		letter := text[i]
		value := s[letter]
		if value == "" && letter != 'i' { // only %i may really be empty, for a service that is not an instance of a template
			return "", fmt.Errorf("the value of specifier %%%c is not known", letter)
		}
		out = append(out, value...)
		if len(out) > maxCommand {
			return "", errTooLong
		}
	}
	return string(out), nil
}
