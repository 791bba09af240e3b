package launch

import (
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// findDeletions adds to l.Deleted each state file that one of the commands deletes or may delete. The commands are those of
// one setting of a service, such as ExecStartPre.
//
// Sometimes ckpt cannot tell which files a command deletes, as for a Python script that removes files. It then adds the single
// entry node.AnyStateFile. To avoid false alarms, that entry is left out if the command most likely serves another purpose, as
// "docker rm" does, and none of the commands mentions the state files.
func (l *launch) findDeletions(commands []command) {
	dir, stateFiles := StateDir(l.Args.Strings()), kubelet.Files()
	anyMentionsState := mentionsState(commands, dir)
	for _, c := range commands {
		for _, d := range deletionsBy(l, c, dir, stateFiles) {
			isFalseAlarm := d.Name == node.AnyStateFile && !anyMentionsState && l.isUnrelatedDeletion(c, d.File)
			if !isFalseAlarm {
				l.Deleted = collections.AppendUnique(l.Deleted, d)
			}
		}
	}
}

// deletionsBy returns the deletions of state files that the command c certainly makes, followed by those that it may make. dir
// is the kubelet's directory. If ckpt cannot rule out any of the files, the single entry node.AnyStateFile stands for the
// possible deletions.
func deletionsBy(l *launch, c command, dir string, stateFiles []kubelet.File) []node.Deletion {
	var certain, possible []node.Deletion
	for _, f := range stateFiles {
		when := l.whenDeletes(c, path.Clean(f.Path(dir)))
		deletion := node.Deletion{Name: path.Base(f.Name), When: when, By: c.setting, File: c.argv[0].File}
		switch when {
		case node.Always:
			certain = append(certain, deletion)
		case node.Maybe:
			possible = append(possible, deletion)
		}
	}
	if writtenIn, found := l.hiddenDeletion(c); found {
		return append(certain, node.Deletion{Name: node.AnyStateFile, When: node.Maybe, By: c.setting, File: writtenIn})
	}
	if len(possible) == len(stateFiles) {
		return []node.Deletion{{Name: node.AnyStateFile, When: node.Maybe, By: c.setting, File: c.argv[0].File}}
	}
	return append(certain, possible...)
}

// deleters are the programs whose arguments whenDeletes understands.
var deleters = []string{"rm", "unlink", "mv", "find"}

// whenDeletes returns whether the command c removes file: node.Always, node.Maybe, or "" if it does not. It understands
// only rm, unlink, mv and find, and returns "" for any other program. The answer is Maybe for find, for a command under a
// condition, and for a path that is not fully known.
func (l *launch) whenDeletes(c command, file string) node.When {
	if !slices.Contains(deleters, c.baseName()) {
		return ""
	}
	if c.baseName() == "find" {
		if l.findMayDelete(c, file) {
			return node.Maybe
		}
		return ""
	}
	operands, removesDirectories := removedOperands(c)
	targets := []string{file}
	if removesDirectories {
		targets = withParents(file)
	}
	var when node.When
	for _, operand := range operands {
		for _, target := range targets {
			switch {
			case l.certainlyNames(c, operand.Text, target) && !c.conditional:
				return node.Always
			case l.mayName(c, operand.Text, target):
				when = node.Maybe
			}
		}
	}
	return when
}

// removedOperands returns the arguments that may name what c, a command rm, unlink or mv, removes. Options stay among them,
// because they match no path. removesDirectories reports whether c can remove a whole directory.
func removedOperands(c command) (operands []word, removesDirectories bool) {
	// shell.Doubt is not a real argument. It only marks a command in a script that ckpt does not fully understand.
	operands = slices.DeleteFunc(slices.Clone(c.argv[1:]), func(w word) bool { return w.Text == shell.Doubt })
	if c.baseName() != "mv" {
		isRecursive := slices.ContainsFunc(operands, func(w word) bool { return recursiveFlag().MatchString(w.Text) })
		return operands, isRecursive
	}
	return withoutDestination(operands), true
}

// These match the option of mv that names the destination: alone, and with the directory in the same argument.
var (
	targetFlag          = lazyregexp.New(`^(-[bfinuvZ]*t|--target-directory)$`)
	targetFlagWithValue = lazyregexp.New(`^(-[bfinuvZ]*t|--target-directory=).`)
)

// withoutDestination returns the arguments of mv without the destination. That is the last argument, unless the option
// -t names it.
func withoutDestination(args []word) []word {
	for i, arg := range args {
		switch {
		case targetFlagWithValue().MatchString(arg.Text): // one word, as in -tDIR or --target-directory=DIR
			return slices.Concat(args[:i], args[i+1:])
		case targetFlag().MatchString(arg.Text) && i+1 < len(args): // two words, as in -t DIR
			return slices.Concat(args[:i], args[i+2:])
		}
	}
	if len(args) < 2 {
		return args
	}
	return args[:len(args)-1]
}

// withParents returns file and the directories above it, apart from the root.
func withParents(file string) (all []string) {
	for ; file != "/" && file != "."; file = path.Dir(file) {
		all = append(all, file)
	}
	return all
}

// certainlyNames reports whether operand, an argument of the command c, is known to refer to the path target.
func (l *launch) certainlyNames(c command, operand, target string) bool {
	if operand == "" || strings.Contains(operand, shell.Unknown) {
		return false
	}
	operand = l.absolutePath(operand)
	// Wildcards count only if a shell runs the command. systemd passes them on as they are.
	return operand == target || (c.scripted && matchesGlob(operand, target))
}

// mayName reports whether operand, an argument of the command c, may refer to the path target. A part of the operand that only
// running the script would show is marked with shell.Unknown, and may be any text.
func (l *launch) mayName(c command, operand, target string) bool {
	if l.certainlyNames(c, operand, target) {
		return true
	}
	if operand == "" {
		return false
	}
	if c.scripted && strings.Count(operand, ",") >= maxChoices { // matchesGlob tries only the first choices in braces
		return true
	}
	operand = path.Clean(operand)
	isRelative := !path.IsAbs(operand) && !strings.HasPrefix(operand, shell.Unknown)
	if isRelative && c.scripted { // the script may have changed its directory
		operand = path.Join(shell.Unknown, operand)
	}
	return strings.Contains(operand, shell.Unknown) && mayMatch(operand, target)
}

// mayMatch reports whether name can match a shell pattern that has unknown parts. An unknown part matches any text,
// including slashes.
func mayMatch(pattern, name string) bool {
	// Each unknown part becomes "*". That wildcard does not match a slash, so line breaks take the place of all slashes.
	toGlob := strings.NewReplacer(shell.Unknown, "*", "/", "\n")
	return matchesGlob(toGlob.Replace(pattern), toGlob.Replace(name))
}

// findMayDelete reports whether c, a command that runs the program find, may delete file. For that, c must delete what it finds,
// its tests must admit the file's name, and it must start its search at the file or above it.
func (l *launch) findMayDelete(c command, file string) bool {
	if !mayReachDeletion(c, path.Base(file)) {
		return false
	}
	fileAndParents := append(withParents(file), "/")
	for _, start := range startingPoints(c) {
		for _, target := range fileAndParents {
			if l.mayName(c, start, target) {
				return true
			}
		}
	}
	return false
}

// startingPoints returns the paths in which the find command c searches. Such a command has the form
// "find [OPTIONS] [PATHS] [EXPRESSION]".
func startingPoints(c command) (paths []string) {
	for i := 1; i < len(c.argv); i++ {
		arg := c.argv[i].Text
		if arg == "-D" { // this option has a value
			i++
			continue
		}
		isOption := arg == "-H" || arg == "-L" || arg == "-P" || strings.HasPrefix(arg, "-O")
		if isOption {
			continue
		}
		beginsExpression := strings.HasPrefix(arg, "-") || arg == "!" || arg == "("
		if beginsExpression {
			break
		}
		paths = append(paths, arg)
	}
	if paths == nil {
		return []string{"."}
	}
	return paths
}

// mayReachDeletion reports whether c, a command that runs the program find, may get to an action such as -delete for a regular file
// with that name. Only the tests -name and -type can rule the file out, and only if the command has no negation.
func mayReachDeletion(c command, name string) bool {
	if c.hasArg("!") || c.hasArg("-not") {
		return hasDeletingWord(c.argv[1:])
	}
	// A group is the whole expression, or a part in parentheses. It consists of alternatives, as in "A B -o C".
	type group struct {
		mayEnter       bool // the file may pass the tests before the group
		mayPassEarlier bool // the file may pass an earlier alternative of the group
	}
	open := []group{{mayEnter: true}} // the innermost group is last
	mayGetHere := true
	for i := 1; i < len(c.argv); i++ {
		innermost := &open[len(open)-1]
		hasValue := i+1 < len(c.argv)
		switch arg := c.argv[i].Text; {
		case arg == "(":
			open = append(open, group{mayEnter: mayGetHere})
		case arg == ")" && len(open) > 1:
			mayGetHere = mayGetHere || innermost.mayPassEarlier
			open = open[:len(open)-1]
		case arg == "-o" || arg == "-or" || arg == ",":
			innermost.mayPassEarlier = innermost.mayPassEarlier || mayGetHere
			mayGetHere = innermost.mayEnter
		case arg == "-name" && hasValue:
			i++
			mayGetHere = mayGetHere && mayMatch(c.argv[i].Text, name)
		case arg == "-type" && hasValue:
			i++
			mayGetHere = mayGetHere && strings.Contains(c.argv[i].Text, "f")
		case mayGetHere && hasDeletingWord(c.argv[i:i+1]):
			return true
		}
	}
	return false
}

var recursiveFlag = lazyregexp.New(`^(-[a-z]*[rR][a-z]*|--recursive)$`)

// maxChoices bounds the choices between the braces of a pattern that are tried.
const maxChoices = 32

// matchesGlob reports whether name matches a shell pattern. Besides the wildcards of path.Match, it understands one pair of
// braces, as in {cpu,memory}_manager_state.
func matchesGlob(pattern, name string) bool {
	// Without braces, before is the whole pattern, and the only choice is "".
	before, rest, _ := strings.Cut(pattern, "{")
	choices, after, _ := strings.Cut(rest, "}")
	return slices.ContainsFunc(strings.SplitN(choices, ",", maxChoices), func(choice string) bool {
		ok, _ := path.Match(before+choice+after, name)
		return ok
	})
}
