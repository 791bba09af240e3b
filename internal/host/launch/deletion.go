package launch

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/node"
)

// findDeletions adds to l.Deleted each state file that one of the commands deletes or may delete. The commands are those of
// one setting of a service, such as ExecStartPre.
//
// If ckpt cannot tell which state files a command may delete, it adds the single entry node.AnyStateFile instead. It leaves
// that entry out if the command most likely serves another purpose, and none of the commands mentions the state files.
func (l *launch) findDeletions(commands []command) {
	dir, files := StateDir(l.Args.Strings()), kubelet.Files()
	aboutState := mentionsState(commands, dir)
	for _, c := range commands {
		add := func(name string, when node.When, file string) {
			l.Deleted = collections.AppendUnique(l.Deleted, node.Deletion{Name: name, By: c.setting, File: file, When: when})
		}
		file := c.argv[0].File
		var possible []string
		for _, f := range files {
			switch l.whenDeletes(c, path.Clean(f.Path(dir))) {
			case node.Always:
				add(path.Base(f.Name), node.Always, file)
			case node.Maybe:
				possible = append(possible, path.Base(f.Name))
			}
		}
		hiddenIn, hidden := l.hiddenDeletion(c)
		if hidden {
			file = hiddenIn
		}
		if hidden || len(possible) == len(files) {
			if aboutState || !l.isGeneralPurpose(c, file) {
				add(node.AnyStateFile, node.Maybe, file)
			}
			continue
		}
		for _, name := range possible {
			add(name, node.Maybe, file)
		}
	}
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
	operands := slices.DeleteFunc(slices.Clone(c.argv[1:]), func(w word) bool { return w.Text == shell.Doubt })
	takesDirectories := slices.ContainsFunc(operands, func(w word) bool { return recursiveFlag.MatchString(w.Text) })
	if c.baseName() == "mv" {
		takesDirectories = true
		if len(operands) > 1 && !c.hasArg("-t") { // the last operand is the destination
			operands = operands[:len(operands)-1]
		}
	}
	targets := []string{file}
	if takesDirectories {
		targets = withParents(file)
	}
	var when node.When
	for _, w := range operands {
		for _, target := range targets {
			switch {
			case l.certainlyNames(c, w.Text, target) && !c.conditional:
				return node.Always
			case l.mayName(c, w.Text, target):
				when = node.Maybe
			}
		}
	}
	return when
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
	// systemd passes wildcards on as they are; only a shell expands them.
	operand = l.absolutePath(operand)
	return operand == target || (c.scripted && matchesGlob(operand, target))
}

// mayName reports whether an operand of c can name the path target. An unknown part of the operand may be any text.
func (l *launch) mayName(c command, operand, target string) bool {
	if l.certainlyNames(c, operand, target) {
		return true
	}
	if operand == "" {
		return false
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
	// A wildcard stops at a slash, so another character takes the place of slashes.
	plain := strings.NewReplacer(shell.Unknown, "*", "/", "\n")
	return matchesGlob(plain.Replace(pattern), plain.Replace(name))
}

// findMayDelete reports whether the find command c deletes what it selects, and may select file.
func (l *launch) findMayDelete(c command, file string) bool {
	if !hasDeletingWord(c.argv[1:]) || !mayFind(c, path.Base(file)) {
		return false
	}
	for _, start := range startingPoints(c) {
		if slices.ContainsFunc(append(withParents(file), "/"), func(target string) bool { return l.mayName(c, start, target) }) {
			return true
		}
	}
	return false
}

// startingPoints returns the paths in which the find command c searches.
func startingPoints(c command) (paths []string) {
	for _, w := range c.argv[1:] {
		if w.Text == "-H" || w.Text == "-L" || w.Text == "-P" { // these options come before the paths
			continue
		}
		if strings.HasPrefix(w.Text, "-") {
			break
		}
		paths = append(paths, w.Text)
	}
	if paths == nil {
		return []string{"."}
	}
	return paths
}

// mayFind reports whether c, a command that runs the program find, may select a regular file with that name. Only the tests
// -name and -type can rule the file out, and only if the command has no negation.
func mayFind(c command, name string) bool {
	if c.hasArg("!") || c.hasArg("-not") {
		return true
	}
	patterns, types := c.flagValues("name"), c.flagValues("type")
	nameFits := patterns == nil || slices.ContainsFunc(patterns, func(w word) bool { return mayMatch(w.Text, name) })
	typeFits := types == nil || slices.ContainsFunc(types, func(w word) bool { return strings.Contains(w.Text, "f") })
	return nameFits && typeFits
}

var recursiveFlag = regexp.MustCompile(`^(-[a-z]*[rR][a-z]*|--recursive)$`)

// matchesGlob reports whether name matches a shell pattern. Besides the wildcards of path.Match, it understands one pair of
// braces, as in {cpu,memory}_manager_state.
func matchesGlob(pattern, name string) bool {
	before, rest, _ := strings.Cut(pattern, "{")
	choices, after, _ := strings.Cut(rest, "}")
	const maxChoices = 32
	return slices.ContainsFunc(strings.SplitN(choices, ",", maxChoices), func(choice string) bool {
		ok, _ := path.Match(before+choice+after, name)
		return ok
	})
}
