package startup

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// quotedName returns the name in quotes within a text.
func quotedName(text string) string {
	_, rest, _ := strings.Cut(text, `"`)
	name, _, _ := strings.Cut(rest, `"`)
	return name
}

// cpuWords are "CPU 3" or "CPUs 3-4".
func cpuWords(l cpulist.List) string { return words.Plural(len(l), "CPU ", "CPUs ") + l.String() }

func isAre(l cpulist.List) string { return cpuWords(l) + words.Plural(len(l), " is", " are") }

// inWords counts one node as one.
func inWords(machine string) string {
	if machine == "1 NUMA nodes" {
		return "1 NUMA node"
	}
	return machine
}
