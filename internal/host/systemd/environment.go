package systemd

import (
	"errors"
	"path"
	"regexp"
	"strings"
)

// EnvFile is an EnvironmentFile setting.
type EnvFile struct {
	Path     string // may be a pattern
	Optional bool   // it has the prefix "-"
}

// environment works out the variables. Files win over Environment=, whatever the order.
func (l *loader) environment() {
	l.Env, l.Uncertain = map[string]Word{}, map[string]*Error{}
	for _, s := range l.settings["Environment"] {
		l.assign(s)
	}
	for _, s := range l.settings["EnvironmentFile"] {
		l.readEnvFiles(s)
	}
	for _, s := range l.settings["UnsetEnvironment"] {
		for rest := s.value; rest != ""; {
			var word string
			word, rest, _ = cutWord(rest, inEnvironment)
			if name, value, exact := strings.Cut(word, "="); !exact || l.Env[name].Text == value {
				delete(l.Env, name)
			}
		}
	}
}

var assignment = regexp.MustCompile(`\w+=`)

func (l *loader) assign(s setting) {
	for text := s.value; text != ""; {
		word, rest, err := cutWord(text, inEnvironment)
		if err != nil {
			for _, name := range assignment.FindAllString(text, -1) {
				l.Uncertain[strings.TrimSuffix(name, "=")] = s.fail(err)
			}
			return
		}
		text = rest
		name, value, ok := strings.Cut(word, "=")
		if !ok || !isName(name) {
			continue
		}
		if value, err = l.specifiers.expand(value); err != nil {
			l.Uncertain[name] = s.fail(err)
			continue
		}
		if l.expanded += len(value); l.expanded > maxCommand {
			l.fail(s.fail(errTooLong))
			return
		}
		l.set(name, Word{value, s.file})
	}
}

func (l *loader) set(name string, value Word) {
	l.Env[name] = value
	delete(l.Uncertain, name)
}

var errContinuedComment = errors.New("a comment ends with a backslash, which hides the next line from systemd before version 254")

func (l *loader) readEnvFiles(s setting) {
	pattern, err := l.specifiers.expand(s.value)
	if err != nil {
		l.fail(s.fail(err))
		return
	}
	pattern, optional := strings.CutPrefix(pattern, "-")
	if !path.IsAbs(pattern) {
		return
	}
	found := false
	for _, file := range l.glob(path.Clean(pattern)) {
		text, exists := l.read(file)
		found = found || exists
		vars, err := ParseEnvFile(text)
		if err != nil {
			l.fail(&Error{File: file, Err: err})
		}
		old, _ := parseEnvFile(text, true)
		for name, value := range vars {
			l.set(name, Word{value, file})
			if before, set := old[name]; !set || before != value {
				l.Uncertain[name] = &Error{File: file, Err: errContinuedComment}
			}
		}
	}
	if !found {
		l.Absent = append(l.Absent, EnvFile{pattern, optional})
	}
}

// glob returns the paths that may match, in order. They need not exist.
func (l *loader) glob(pattern string) (paths []string) {
	const wildcards = "*?["
	if !strings.ContainsAny(pattern, wildcards) || !l.spend(pattern, 0) {
		return []string{pattern}
	}
	base := strings.ReplaceAll(path.Base(pattern), "[!", "[^")
	for _, dir := range l.glob(path.Dir(pattern)) {
		if !strings.ContainsAny(base, wildcards) {
			paths = append(paths, path.Join(dir, base))
			continue
		}
		for _, name := range l.names(dir) {
			if ok, _ := path.Match(base, name); ok {
				paths = append(paths, path.Join(dir, name))
			}
		}
	}
	return paths
}
