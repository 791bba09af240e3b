package systemd

import (
	"errors"
	"path"
	"regexp"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/unitwords"
)

// EnvFile is an EnvironmentFile setting.
type EnvFile struct {
	Path     string // may be a pattern
	Optional bool   // it has the prefix "-"
}

// loadEnvironment works out the service's variables from its settings Environment=, EnvironmentFile= and UnsetEnvironment=. It
// stores them in l.Env, and lists those whose value it cannot determine in l.Uncertain. As in systemd, a file wins over
// Environment=, whatever the order of the settings.
func (l *loader) loadEnvironment() {
	for _, s := range l.settings["Environment"] {
		l.applyEnvironment(s)
	}
	for _, s := range l.settings["EnvironmentFile"] {
		l.readEnvFiles(s)
	}
	for _, s := range l.settings["UnsetEnvironment"] {
		l.applyUnsetEnvironment(s)
	}
}

// applyUnsetEnvironment removes the variables of one UnsetEnvironment= line, such as A B=2. It ignores the rest of the line
// after an invalid quote or escape.
func (l *loader) applyUnsetEnvironment(s setting) {
	for rest := s.value; rest != ""; {
		var word string
		word, rest, _ = unitwords.CutWord(rest, unitwords.InEnvironment) // an error leaves both results empty, which ends the loop
		name, value, hasValue := strings.Cut(word, "=")
		if !hasValue {
			delete(l.Env, name)
			delete(l.Uncertain, name)
		} else if l.Env[name].Text == value { // NAME=VALUE unsets the variable only if it has that value
			delete(l.Env, name)
		}
	}
}

var assignment = regexp.MustCompile(`\w+=`)

// applyEnvironment sets the variables of one Environment= line, such as A=1 "B=2 3".
//
// A variable whose value ckpt cannot work out is listed in l.Uncertain instead. That happens if the value has a specifier (%x)
// that ckpt does not know. It also happens to all variables in the rest of the line after an invalid quote or escape.
func (l *loader) applyEnvironment(s setting) {
	for text := s.value; text != ""; {
		word, rest, err := unitwords.CutWord(text, unitwords.InEnvironment)
		if err != nil {
			for _, name := range assignment.FindAllString(text, -1) { // everything like NAME= in the rest of the line
				l.Uncertain[strings.TrimSuffix(name, "=")] = s.wrapError(err)
			}
			return
		}
		text = rest
		name, value, ok := strings.Cut(word, "=")
		if !ok || !variableName.MatchString(name) {
			continue
		}
		value, err = l.specifiers.expand(value)
		if err != nil {
			l.Uncertain[name] = s.wrapError(err)
			continue
		}
		l.expandedBytes += len(value)
		if l.expandedBytes > maxCommand {
			l.addError(s.wrapError(errTooLong))
			return
		}
		l.setVariable(name, Word{value, s.file})
	}
}

// setVariable sets a variable, which is then no longer uncertain.
func (l *loader) setVariable(name string, value Word) {
	l.Env[name] = value
	delete(l.Uncertain, name)
}

var errContinuedComment = errors.New("a comment ends with a backslash, which hides the next line from systemd before version 254")

// readEnvFiles sets the variables from all files that one EnvironmentFile= setting matches. If no such file exists, it adds the
// setting to l.Absent.
//
// Before version 254, systemd continued a comment that ends in a backslash on the next line. ckpt does not know the node's version
// of systemd, so it parses each file in both ways. A variable for which the results differ is also listed in l.Uncertain.
func (l *loader) readEnvFiles(s setting) {
	pattern, err := l.specifiers.expand(s.value)
	if err != nil {
		l.addError(s.wrapError(err))
		return
	}
	pattern, optional := strings.CutPrefix(pattern, "-")
	if !path.IsAbs(pattern) { // systemd ignores such a setting
		return
	}
	found := false
	for _, file := range l.expandGlob(path.Clean(pattern)) {
		text, exists := l.readFile(file)
		found = found || exists
		vars, err := ParseEnvFile(text)
		if err != nil {
			l.addError(&Error{File: file, Err: err})
		}
		const continueComments = true // as systemd did before 254
		olderVars, _ := parseEnvFile(text, continueComments)
		for name, value := range vars {
			l.setVariable(name, Word{value, file})
			if olderValue, set := olderVars[name]; !set || olderValue != value {
				l.Uncertain[name] = &Error{File: file, Err: errContinuedComment}
			}
		}
	}
	if !found {
		l.Absent = append(l.Absent, EnvFile{pattern, optional})
	}
}

// expandGlob returns the paths that match pattern, in order. Any element of the pattern may have wildcards. An element without
// wildcards is not looked up, so the paths need not exist. Once the service has exceeded its limit of files, the pattern is
// returned as it is.
func (l *loader) expandGlob(pattern string) (paths []string) {
	const wildcards = "*?["
	if !strings.ContainsAny(pattern, wildcards) {
		return []string{pattern}
	}
	if withinLimits := l.countFile(pattern, 0); !withinLimits { // a pattern counts as an empty file, which bounds the recursion
		return []string{pattern}
	}
	base := strings.ReplaceAll(path.Base(pattern), "[!", "[^") // path.Match negates a class only with ^
	for _, dir := range l.expandGlob(path.Dir(pattern)) {
		if !strings.ContainsAny(base, wildcards) {
			paths = append(paths, path.Join(dir, base))
			continue
		}
		for _, name := range l.listDir(dir) {
			if ok, _ := path.Match(base, name); ok {
				paths = append(paths, path.Join(dir, name))
			}
		}
	}
	return paths
}
