package launch

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
)

// findDeletions appends to l.Deleted each state file that one of the commands deletes or may delete.
func (l *launch) findDeletions(commands []command) {
	dir := StateDir(l.Args.Strings())
	for _, c := range commands {
		for _, f := range kubelet.Files() {
			if when := l.whenDeletes(c, path.Clean(f.Path(dir))); when != "" {
				l.Deleted = append(l.Deleted, node.Deletion{Name: path.Base(f.Name), By: c.setting, File: c.argv[0].File, When: when})
			}
		}
	}
}

// whenDeletes says whether the command c removes file by rm, unlink, mv or find: node.Always, node.Maybe, or "" if it
// does not. The answer is Maybe for find, for a command under a condition, and for a path that is only partly known but
// ends in the file's name.
func (l *launch) whenDeletes(c command, file string) node.When {
	operands := c.argv[1:]
	switch c.baseName() {
	case "rm", "unlink": // all operands are removed
	case "mv": // the last operand is the destination
		operands = operands[:max(len(operands)-1, 0)]
	case "find":
		below := len(operands) > 0 && strings.HasPrefix(file, l.absolutePath(operands[0].Text)+"/")
		deletes := c.hasArg("-delete") || slices.ContainsFunc(operands, func(w word) bool { return path.Base(w.Text) == "rm" })
		if below && deletes && mayFind(c, path.Base(file)) {
			return node.Maybe
		}
		return ""
	default:
		return ""
	}
	recursive := slices.ContainsFunc(operands, func(w word) bool { return recursiveFlag.MatchString(w.Text) })
	takesDirectories := recursive || c.baseName() == "mv"
	for _, w := range operands {
		// systemd passes wildcards on as they are; only a shell expands them.
		names := func(file string) bool {
			return l.absolutePath(w.Text) == file || (c.scripted && matchesGlob(l.absolutePath(w.Text), file))
		}
		hit := names(file)
		for dir := path.Dir(file); takesDirectories && dir != "/" && dir != "."; dir = path.Dir(dir) {
			hit = hit || names(dir)
		}
		sameBaseName := matchesGlob(path.Base(w.Text), path.Base(file)) && !strings.HasSuffix(w.Text, "*")
		switch {
		case hit && !c.conditional:
			return node.Always
		case hit, sameBaseName && !c.isFullyKnown():
			return node.Maybe
		}
	}
	return ""
}

// mayFind reports whether the find command c may select a regular file with that name. Only -name and -type can rule
// it out, and only if no operator negates them.
func mayFind(c command, name string) bool {
	if c.hasArg("!") || c.hasArg("-not") {
		return true
	}
	patterns, types := c.flagValues("name"), c.flagValues("type")
	nameFits := patterns == nil || slices.ContainsFunc(patterns, func(w word) bool { return matchesGlob(w.Text, name) })
	typeFits := types == nil || slices.ContainsFunc(types, func(w word) bool { return strings.Contains(w.Text, "f") })
	return nameFits && typeFits
}

var recursiveFlag = regexp.MustCompile(`^(-[a-z]*[rR][a-z]*|--recursive)$`)

// matchesGlob is path.Match with one level of braces, as in {cpu,memory}_manager_state.
func matchesGlob(pattern, name string) bool {
	before, rest, _ := strings.Cut(pattern, "{")
	choices, after, _ := strings.Cut(rest, "}")
	const maxChoices = 32
	return slices.ContainsFunc(strings.SplitN(choices, ",", maxChoices), func(choice string) bool {
		ok, _ := path.Match(before+choice+after, name)
		return ok
	})
}
