package command

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// planted makes the node in a new directory.
func (s situation) planted(t *testing.T) string {
	dir := t.TempDir()
	s.plant(t, dir)
	return dir
}

func (s situation) plant(t *testing.T, dir string) {
	n := newMadeNode(t)
	s.make(n)
	n.plant(dir)
}

// sharedTrees has one tree for each of the situations. TestMain sets and removes dir.
var sharedTrees struct {
	dir  string
	once []sync.Once
}

// shared is planted for a test that only reads the node.
func (s situation) shared(t *testing.T) string {
	i := slices.IndexFunc(situations, func(other situation) bool { return other.title == s.title })
	if i < 0 {
		return s.planted(t)
	}
	dir := filepath.Join(sharedTrees.dir, strconv.Itoa(i))
	sharedTrees.once[i].Do(func() { s.plant(t, dir) })
	if _, err := os.Stat(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// command returns the arguments that ask the situation's question of the node in dir.
func (s situation) command(dir string, words ...string) []string {
	if s.args == "DIR" {
		return append(words, dir)
	}
	return slices.Concat(words, strings.Fields(s.args), []string{"--root", dir})
}

// wholeNode reports whether the question is one that explain and fix take as well.
func (s situation) wholeNode() bool { return s.args == "" || strings.HasPrefix(s.args, "--kubelet") }

func TestTitlesAreUnique(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range slices.Concat(situations, upgrades) {
		if seen[s.title] {
			t.Errorf("two situations would share the tree of %q", s.title)
		}
		seen[s.title] = true
	}
}

// transcript runs a test on all situations in parallel, and joins what it returns in their order.
func transcript(t *testing.T, test func(t *testing.T, s situation) string) string {
	parts := make([]string, len(situations))
	t.Run("all", func(t *testing.T) {
		for i, s := range situations {
			t.Run(s.title, func(t *testing.T) {
				t.Parallel()
				parts[i] = test(t, s)
			})
		}
	})
	return strings.Join(parts, "")
}
