package launch

import (
	"errors"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
)

// command is a program with its arguments and environment.
type command struct {
	argv        []word // not empty
	env         map[string]word
	by          string // the setting that runs it, such as "ExecStartPre"
	conditional bool
	scripted    bool // a shell runs it
}

func (c command) program() string { return c.argv[0].Text }
func (c command) name() string    { return path.Base(c.program()) }

func (c command) has(arg string) bool {
	return slices.ContainsFunc(c.argv[1:], func(w word) bool { return w.Text == arg })
}

func (c command) known() bool {
	return !slices.ContainsFunc(c.argv, func(w word) bool { return strings.Contains(w.Text, shell.Unknown) })
}

// values returns the values of a flag that has one, in order, under any of its names.
func (c command) values(names ...string) (all []word) {
	for i, w := range c.argv {
		name, value, joined := strings.Cut(w.Text, "=")
		switch {
		case !strings.HasPrefix(name, "-") || !slices.Contains(names, strings.TrimLeft(name, "-")):
		case joined:
			all = append(all, word{Text: value, File: w.File})
		case i+1 < len(c.argv):
			all = append(all, c.argv[i+1])
		}
	}
	return all
}

func last(words []word) word {
	if len(words) == 0 {
		return word{}
	}
	return words[len(words)-1]
}

// A launcher is a program that runs a kubelet.
type launcher struct {
	starts func(command) bool
	// read sets the kubelet's arguments and version, and what else the program decides.
	read func(*launch, command)
}

var launchers = []launcher{
	{startsKubelet, (*launch).readKubelet},
	{startsRancher, (*launch).readRancher},
	{startsK0s, (*launch).readK0s},
	{startsSnap, (*launch).readSnap},
}

func launcherOf(c command) *launcher {
	if i := slices.IndexFunc(launchers, func(l launcher) bool { return l.starts(c) }); i >= 0 {
		return &launchers[i]
	}
	return nil
}

var kubeletName = regexp.MustCompile(`^\.?kubelet([-_.]?v?\d.*|[-_.](bin|orig|real|wrapped))?$`)

func startsKubelet(c command) bool { return kubeletName.MatchString(c.name()) && !c.has("--version") }

func (l *launch) readKubelet(c command) {
	l.setArgs(c.argv[1:])
	l.readVersion(l.lookPath(c))
}

// start works out the kubelet that a service's main command leads to.
func (l *launch) start(main command) {
	commands := l.unwrap(main)
	starts := slices.DeleteFunc(slices.Clone(commands), func(c command) bool { return launcherOf(c) == nil })
	// The branches of a script must agree.
	if len(starts) == 0 || slices.ContainsFunc(starts, func(c command) bool { return !c.known() || !slices.Equal(c.argv, starts[0].argv) }) || l.steps > maxSteps {
		l.notUnderstood(main.argv[0].File, errNotUnderstood(main.argv[0].File, strings.ReplaceAll(main.program(), shell.Unknown, "a variable")))
		l.opaque = true
		// What looks like the kubelet still tells where the state files are.
		if inner, ok := innerCommand(main, func(c command) bool { return launcherOf(c) != nil }); ok && inner.known() {
			l.setArgs(inner.argv[1:])
		}
		return
	}
	l.found = true
	launcherOf(starts[0]).read(l, starts[0])
	l.findDeletions(commands)
}

// innerCommand returns the first tail of c that matches.
func innerCommand(c command, matches func(command) bool) (command, bool) {
	for range min(len(c.argv)-1, 200) {
		if c.argv = c.argv[1:]; matches(c) {
			return c, true
		}
	}
	return c, false
}

var (
	shells = []string{"sh", "ash", "bash", "dash"}
	// transparent programs execute the rest of their arguments, with the same files.
	transparent = []string{"cgexec", "chrt", "env", "hyperkube", "ionice", "kubensenter", "nice", "nohup", "numactl", "prlimit", "setsid",
		"stdbuf", "sudo", "systemd-cat", "taskset", "timeout"}
)

// maxSteps bounds the wrappers and scripts of one service.
const maxSteps = 32

// unwrap returns the commands that c runs through wrappers and shell scripts.
func (l *launch) unwrap(c command) []command {
	if l.steps > maxSteps {
		return []command{c}
	}
	if slices.Contains(transparent, c.name()) {
		inner, ok := innerCommand(c, func(c command) bool {
			return path.IsAbs(c.program()) || c.name() == "rm" || slices.Contains(shells, c.name()) ||
				!strings.Contains(c.program(), "=") && launcherOf(c) != nil && (len(c.argv) == 1 || !path.IsAbs(c.argv[1].Text))
		})
		if !ok {
			return []command{c}
		}
		l.steps++
		inner.env = withAssignments(c.env, c.argv[:len(c.argv)-len(inner.argv)])
		return l.unwrap(inner)
	}
	script, args := l.script(c)
	if script.Text == "" {
		return []command{c}
	}
	l.steps++
	sh := shell.New(c.env, args, l.source)
	sh.Run(script.Text, script.File)
	var all []command
	env := sh.Vars()
	for _, inner := range sh.Commands {
		all = append(all, l.unwrap(command{inner.Argv, env, c.by, c.conditional || inner.Conditional, true})...)
	}
	return all
}

func withAssignments(env map[string]word, words []word) map[string]word {
	all := map[string]word{}
	maps.Copy(all, env)
	for _, w := range words {
		if name, value, ok := strings.Cut(w.Text, "="); ok {
			all[name] = word{Text: value, File: w.File}
		}
	}
	return all
}

// script returns the shell script that c runs, and its arguments; none: it runs no script.
func (l *launch) script(c command) (script word, args []word) {
	if !slices.Contains(shells, c.name()) {
		file := l.lookPath(c)
		if text := l.host.Script(file); slices.Contains(shells, interpreter(text)) {
			return word{Text: text, File: file}, c.argv[1:]
		}
		return word{}, nil
	}
	inline := false
	for i := 1; i < len(c.argv); i++ {
		switch w := c.argv[i]; {
		case strings.HasPrefix(w.Text, "--"):
		case strings.HasPrefix(w.Text, "-"):
			if inline = inline || strings.Contains(w.Text, "c"); strings.HasSuffix(w.Text, "o") {
				i++
			}
		case inline:
			return w, c.argv[min(i+2, len(c.argv)):]
		default:
			text, _ := l.host.Read(l.absolute(w.Text))
			return word{Text: string(text), File: l.absolute(w.Text)}, c.argv[i+1:]
		}
	}
	return word{}, nil
}

// interpreter returns the name of the program in a script's "#!" line.
func interpreter(script string) string {
	line, _, _ := strings.Cut(script, "\n")
	for program := range strings.FieldsSeq(strings.TrimPrefix(line, "#!")) {
		if name := path.Base(program); name != "env" {
			return name
		}
	}
	return ""
}

// source reads a file that a script includes. One that the node lacks sets nothing.
func (l *launch) source(file string) (string, bool) {
	blob, err := l.host.Read(file)
	if errors.Is(err, systemd.ErrMissing) && !l.partial {
		return "", true
	}
	return string(blob), err == nil
}

// systemPath is where systemd looks for a program.
const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// lookPath returns the file that c executes, or its bare name if there is none.
func (l *launch) lookPath(c command) string {
	if strings.Contains(c.program(), "/") {
		return l.absolute(c.program())
	}
	for _, dir := range strings.SplitN(c.env["PATH"].Text+":"+systemPath, ":", 64) {
		if file := dir + "/" + c.program(); path.IsAbs(dir) && l.host.Exists(file) {
			return file
		}
	}
	return c.program()
}
