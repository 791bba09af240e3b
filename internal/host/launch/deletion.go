package launch

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
)

// findDeletions appends to l.Deleted each state file that one of the commands deletes or may delete.
func (l *launch) findDeletions(commands []command) {
	dir := cmp.Or(l.kubeletFlag("root-dir"), node.StateDir)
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
		deletes := c.hasArg("-delete") || c.hasArg("rm")
		if below && deletes && matchesGlob(lastWord(c.flagValues("name")).Text, path.Base(file)) {
			return node.Maybe
		}
		return ""
	default:
		return ""
	}
	recursive := slices.ContainsFunc(operands, func(w word) bool { return recursiveFlag.MatchString(w.Text) })
	for _, w := range operands {
		// systemd passes wildcards on as they are; only a shell expands them.
		names := func(file string) bool {
			return l.absolutePath(w.Text) == file || (c.scripted && matchesGlob(l.absolutePath(w.Text), file))
		}
		hit := names(file) || (recursive && names(path.Dir(file)))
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
