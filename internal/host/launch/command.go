package launch

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// command is a program with its arguments and environment.
type command struct {
	argv        []word // not empty
	env         map[string]word
	setting     string       // the setting that runs it, such as "ExecStartPre"
	conditional bool         // it may not run, for example because it is inside an "if"
	scripted    bool         // a shell runs it, so wildcards in its arguments are expanded
	inHook      bool         // a hook runs it, and not the service's main command
	callers     []scriptCall // the scripts that lead to it, from the outermost on
}

// scriptCall is a shell script with the arguments that it was given.
type scriptCall struct {
	script word
	args   []word
}

func (c command) program() string  { return c.argv[0].Text }
func (c command) baseName() string { return path.Base(c.program()) }

// hasArg reports whether one of the command's arguments is exactly arg.
func (c command) hasArg(arg string) bool {
	return slices.ContainsFunc(c.argv[1:], func(w word) bool { return w.Text == arg })
}

// isFullyKnown reports whether no argument depends on a value that only running a script would show.
func (c command) isFullyKnown() bool {
	return !slices.ContainsFunc(c.argv, func(w word) bool { return strings.Contains(w.Text, shell.Unknown) })
}

// flagValues returns, in order, all values of the flag with any of these names, whether written as -name=value or as
// -name value, with any number of dashes.
func (c command) flagValues(names ...string) (all []word) {
	for i, w := range c.argv {
		name, value, joined := strings.Cut(w.Text, "=")
		isWantedFlag := strings.HasPrefix(name, "-") && slices.Contains(names, strings.TrimLeft(name, "-"))
		if !isWantedFlag {
			continue
		}
		if joined {
			all = append(all, word{Text: value, File: w.File})
		} else if i+1 < len(c.argv) {
			all = append(all, c.argv[i+1])
		}
	}
	return all
}

// lastWord returns the last of words, or the zero word if there is none.
func lastWord(words []word) word {
	if len(words) == 0 {
		return word{}
	}
	return words[len(words)-1]
}

// launcher recognises one kind of program that runs a kubelet, such as k3s or the kubelet itself, and works out the
// kubelet's arguments from that program's.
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

// launcherOf returns the launcher for the program that c runs, such as the kubelet itself or k3s. A launcher works out the
// kubelet's arguments from that program's. The result is nil if c does not start a kubelet.
func launcherOf(c command) *launcher {
	if i := slices.IndexFunc(launchers, func(l launcher) bool { return l.starts(c) }); i >= 0 {
		return &launchers[i]
	}
	return nil
}

// kubeletName matches the base name of a kubelet binary, such as kubelet, kubelet-v1.33.2, kubelet.real or .kubelet-wrapped.
var kubeletName = lazyregexp.New(`^\.?kubelet([-_.]?v?\d.*|[-_.](bin|orig|real|wrapped))?$`)

// IsKubeletBinary reports whether exe, the target of the link /proc/PID/exe, is named like a kubelet. It ignores the suffix
// " (deleted)", which the kernel adds if the file has been replaced since the process started.
func IsKubeletBinary(exe string) bool {
	return kubeletName().MatchString(path.Base(strings.TrimSuffix(exe, " (deleted)")))
}

// startsKubelet reports whether c runs a program named like a kubelet binary, other than with --version.
func startsKubelet(c command) bool {
	return kubeletName().MatchString(c.baseName()) && !c.hasArg("--version")
}

// readKubelet takes the kubelet's arguments from c, and its version from the binary that c runs.
func (l *launch) readKubelet(c command) {
	l.setArgs(c.argv[1:])
	binary := l.lookPath(c)
	l.readVersion(binary)
	if l.versionErr != nil && path.IsAbs(binary) && !l.host.Exists(binary) {
		l.versionErr = &MissingError{l.versionErr, l.printablePath(binary)}
	}
}

// followMainCommand follows a service's main command through wrappers and scripts to the command that starts the kubelet.
// From that it sets the kubelet's arguments and version, and it records the state files that are deleted on the way. It
// adds a gap instead if it finds no such command, several different ones, or one with unknown parts.
func (l *launch) followMainCommand(main command) {
	commands := l.unwrapCommand(main)
	start, found := onlyKubeletCommand(commands)
	followedToTheEnd := l.unwrapSteps <= maxSteps // unwrapCommand gives up after too many wrappers and scripts
	if found && followedToTheEnd {
		l.startsKubelet, l.byScript = true, start.scripted
		launcherOf(start).read(l, start) // this sets the kubelet's arguments and version
		l.noteEffects(commands)
		return
	}
	file := main.argv[0].File
	l.addNotUnderstoodGap(file, notUnderstoodError(file, main.program()))
	l.mayStartAnyKubelet = true
	// If an unknown wrapper is given what looks like the kubelet's command, those arguments still locate the state files.
	startsAnyKubelet := func(c command) bool { return launcherOf(c) != nil }
	if inner, ok := innerCommand(main, startsAnyKubelet); ok && inner.isFullyKnown() {
		l.setArgs(inner.argv[1:])
	}
}

// noteEffects records what the commands of one setting of a service, such as ExecStartPre, change on the node.
func (l *launch) noteEffects(commands []command) {
	l.findDeletions(commands)
	l.RunsSwapoff = l.RunsSwapoff || slices.ContainsFunc(commands, runsSwapoff)
}

// runsSwapoff reports whether c runs swapoff, either itself or through a program such as sudo or xargs.
func runsSwapoff(c command) bool {
	return slices.ContainsFunc(c.argv, func(w word) bool { return path.Base(w.Text) == "swapoff" })
}

// onlyKubeletCommand returns the command that starts a kubelet, among the commands of a script. Several branches of the script
// may have one, and then they must all be the same. found is false if there is no such command, if they differ, or if one has a
// part that only running the script would show.
func onlyKubeletCommand(commands []command) (start command, found bool) {
	for _, c := range commands {
		if launcherOf(c) == nil {
			continue
		}
		if !found {
			start, found = c, true
		}
		if !c.isFullyKnown() || !slices.Equal(c.argv, start.argv) {
			return command{}, false
		}
	}
	return start, found
}

// innerCommand finds the command that a wrapper such as "nice -n 5 kubelet" runs. It drops one leading word of c after
// another, until the given function accepts the rest. It reports false if that does not happen within maxWrapperWords.
func innerCommand(c command, matches func(command) bool) (command, bool) {
	for range min(len(c.argv)-1, maxWrapperWords) {
		c.argv = c.argv[1:]
		if matches(c) {
			return c, true
		}
	}
	return c, false
}

var (
	shells = []string{"sh", "ash", "bash", "dash"}
	// transparentWrappers are programs that execute the rest of their arguments, and leave the file system as it is.
	transparentWrappers = []string{"cgexec", "chrt", "env", "hyperkube", "ionice", "kubensenter", "nice", "nohup", "numactl", "prlimit", "setsid",
		"stdbuf", "sudo", "systemd-cat", "taskset", "timeout"}
)

// maxSteps limits how many wrappers and scripts unwrapCommand looks through for one service.
const maxSteps = 32

// A script with at most maxShortScript commands that runs no other script, such as egrep, does not count as a step. That holds for
// the first maxFreeSteps calls of such scripts.
const maxShortScript, maxFreeSteps = 8, 256

// maxWrapperWords bounds the words that a wrapper may have before the command that it runs.
const maxWrapperWords = 200

// unwrapCommand returns the commands that c finally runs, looking through wrappers and shell scripts. For "nice -n 5 kubelet"
// that is "kubelet", and for a script it is every command in the script. If c is neither, the result is c itself.
//
// A hook's script that calls itself is not followed again. Other work is limited too: once more than maxSteps wrappers and
// scripts of this service have been unwrapped, c is returned as it is, and a gap is added.
func (l *launch) unwrapCommand(c command) []command {
	if l.unwrapSteps > maxSteps {
		l.addLimitGap(c.argv[0].File, fmt.Errorf("the limit for a service is %d wrappers and scripts", maxSteps))
		return []command{c}
	}
	if slices.Contains(transparentWrappers, c.baseName()) {
		inner, ok := innerCommand(c, isWrappedCommand)
		if !ok {
			return []command{c}
		}
		l.unwrapSteps++
		wrapperWords := c.argv[:len(c.argv)-len(inner.argv)] // these may set variables, as in "env A=1 kubelet"
		inner.env = withAssignments(c.env, wrapperWords)
		return l.unwrapCommand(inner)
	}
	script, args := l.scriptOf(c)
	if script.Text == "" {
		return []command{c}
	}
	if i := slices.IndexFunc(c.callers, func(caller scriptCall) bool { return caller.script == script }); i >= 0 && c.inHook {
		if slices.EqualFunc(c.callers[i].args, args, func(a, b word) bool { return a.Text == b.Text }) {
			return nil // it runs the same commands again, as after "exec sudo"
		}
		return []command{c} // with other arguments it may delete other files, which hiddenDeletion reports
	}
	callers := append(slices.Clip(c.callers), scriptCall{script, args})
	l.unwrapSteps++
	sh := shell.New(c.env, args, l.readSourcedFile)
	sh.Run(script.Text, script.File)
	if err := sh.LimitError(); err != nil {
		l.addLimitGap(script.File, err)
	}
	stepsBefore := l.unwrapSteps
	var all []command
	env := sh.Vars() // every command gets the variables as they are at the end of the script, and not at its own line
	for _, inner := range sh.Commands {
		mayNotRun := c.conditional || inner.Conditional
		scripted := command{argv: inner.Argv, env: env, setting: c.setting, conditional: mayNotRun, scripted: true, inHook: c.inHook,
			callers: callers}
		all = append(all, l.unwrapCommand(scripted)...)
	}
	isShort := l.unwrapSteps == stepsBefore && len(all) <= maxShortScript && sh.LimitError() == nil
	if isShort && l.unwrapSteps <= maxSteps && l.freeSteps < maxFreeSteps {
		l.unwrapSteps--
		l.freeSteps++
	}
	return append(all, skippedCommands(sh, c.setting)...)
}

// noOpCommand is the shell's built-in command that does nothing. skippedCommands passes it the text that was not evaluated.
const noOpCommand = ":"

// skippedCommands returns the parts of a script that sh has not evaluated, such as here-documents and $(...), in the form of
// commands. Those parts may still delete state files, and ckpt searches only commands for deletions. So each part becomes the
// argument of noOpCommand. setting names where the script is run, such as ExecStartPre.
func skippedCommands(sh *shell.Shell, setting string) (all []command) {
	for _, text := range sh.Skipped {
		all = append(all, command{argv: []word{{Text: noOpCommand, File: text.File}, text}, setting: setting})
	}
	return all
}

// isWrappedCommand reports whether c starts with the program that a wrapper runs, and not with an option of the wrapper. c is
// the end of the wrapper's command line. For "nice -n 5 kubelet", it is false for "5 kubelet" and true for "kubelet".
//
// ckpt does not know the options of each wrapper, so it goes by what the first word looks like. It accepts an absolute path, and
// the programs that matter to ckpt: a shell, which runs further commands; rm, which may delete a state file; and a program
// that starts a kubelet.
func isWrappedCommand(c command) bool {
	isShellOrRm := c.baseName() == "rm" || slices.Contains(shells, c.baseName())
	if path.IsAbs(c.program()) || isShellOrRm {
		return true
	}
	isAssignment := strings.Contains(c.program(), "=") // as in "env DIR=/var/lib/kubelet", whose base name is "kubelet" too
	// A bare "kubelet" before a path is an option's value, as in systemd-cat -t kubelet /usr/bin/kubelet.
	beforePath := len(c.argv) > 1 && path.IsAbs(c.argv[1].Text)
	return launcherOf(c) != nil && !isAssignment && !beforePath
}

// withAssignments returns a copy of env in which each word of the form NAME=VALUE has set its variable.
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

// scriptOf returns the shell script that c runs, and the script's arguments. The program of c is either a shell that is given
// a script, or itself a script whose "#!" line names a shell. The script's text is empty if c runs no shell script.
func (l *launch) scriptOf(c command) (script word, args []word) {
	if slices.Contains(shells, c.baseName()) {
		return l.scriptOfShell(c.argv[1:])
	}
	file := l.lookPath(c)
	text := l.readScript(file)
	if !slices.Contains(shells, interpreterOf(text)) {
		return word{}, nil
	}
	return word{Text: text, File: file}, c.argv[1:]
}

// scriptOfShell returns the script that a shell runs when it is called with shellArgs, and the script's own arguments. The
// first word that is not an option is the script's text if the option -c came before it, and otherwise the path of the
// script. The returned text is empty if there is no script, or if it cannot be read.
func (l *launch) scriptOfShell(shellArgs []word) (script word, args []word) {
	hasOptionC := false
	for i := 0; i < len(shellArgs); i++ {
		arg, rest := shellArgs[i], shellArgs[i+1:]
		switch {
		case strings.HasPrefix(arg.Text, "--"): // a long option, such as --norc
		case strings.HasPrefix(arg.Text, "-"): // one or more short options, such as -ec
			hasOptionC = hasOptionC || strings.Contains(arg.Text, "c")
			if strings.HasSuffix(arg.Text, "o") { // skip the value of -o
				i++
			}
		case hasOptionC:
			if len(rest) > 0 {
				rest = rest[1:] // the word after the script becomes $0, and is not an argument
			}
			return arg, rest
		default:
			file := l.absolutePath(arg.Text)
			text, _ := l.readProgram(file)
			return word{Text: text, File: file}, rest
		}
	}
	return word{}, nil
}

// interpreterOf returns the name of the program in a script's "#!" line, such as "bash" for /bin/bash, /usr/bin/env bash and
// /usr/bin/env -S bash -e. Other options of env are not skipped, because they may change the script's environment.
func interpreterOf(script string) string {
	line, _, _ := strings.Cut(script, "\n")
	for program := range strings.FieldsSeq(strings.TrimPrefix(line, "#!")) {
		if name := path.Base(program); name != "env" && name != "-S" {
			return name
		}
	}
	return ""
}

// readSourcedFile reads a file that a script sources, adds its path to l.sourced, and reports whether its content is known. A
// missing file counts as known and empty. But if ckpt reads an incomplete copy of a node, the file may only have been left
// out, so its content is unknown.
func (l *launch) readSourcedFile(file string) (string, bool) {
	l.sourced = append(l.sourced, file)
	blob, err := l.host.Read(file)
	if errors.Is(err, ErrPastLimit) {
		l.addLimitGap(file, err)
	}
	if errors.Is(err, systemd.ErrMissing) && !l.partialCopy {
		return "", true
	}
	return string(blob), err == nil
}

// systemPath is where systemd looks for a program.
const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// lookPath returns the file that c executes. A name without a slash is looked up in c's PATH and then in systemPath, and
// is returned as it is if it is not found.
func (l *launch) lookPath(c command) string {
	if strings.Contains(c.program(), "/") {
		return l.absolutePath(c.program())
	}
	const maxDirs = 64
	for _, dir := range strings.SplitN(c.env["PATH"].Text+":"+systemPath, ":", maxDirs) {
		if file := dir + "/" + c.program(); path.IsAbs(dir) && l.host.Exists(file) {
			return file
		}
	}
	return c.program()
}

// IsInstalled reports whether the node has a program in one of the directories where systemd looks.
func IsInstalled(h Host, program string) bool {
	return slices.ContainsFunc(strings.Split(systemPath, ":"), func(dir string) bool { return h.Exists(dir + "/" + program) })
}
