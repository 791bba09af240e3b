package command

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func runCkpt(args ...string) (code int, stdout, stderr string) { return run(0, nil, args...) }

func newFakeNode(t *testing.T) *fakenode.Node { return fakenode.New(t, runCkpt) }

// sharedTrees has one tree for each of the situations. TestMain sets and removes dir.
var sharedTrees struct {
	dir  string
	once []sync.Once
}

// sharedTree returns the directory of a situation's node, for a test that only reads it.
func sharedTree(t *testing.T, s fakenode.Situation) string {
	i := slices.IndexFunc(fakenode.Situations, func(other fakenode.Situation) bool { return other.Title == s.Title })
	if i < 0 {
		return s.Tree(t, runCkpt)
	}
	dir := filepath.Join(sharedTrees.dir, strconv.Itoa(i))
	sharedTrees.once[i].Do(func() { s.Write(t, runCkpt, dir) })
	if _, err := os.Stat(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestTitlesAreUnique(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range slices.Concat(fakenode.Situations, upgrades) {
		if seen[s.Title] {
			t.Errorf("two situations would share the tree of %q", s.Title)
		}
		seen[s.Title] = true
	}
}

// transcript runs a test on all situations in parallel, and joins what it returns in their order.
func transcript(t *testing.T, test func(t *testing.T, s fakenode.Situation) string) string {
	parts := make([]string, len(fakenode.Situations))
	t.Run("all", func(t *testing.T) {
		for i, s := range fakenode.Situations {
			t.Run(s.Title, func(t *testing.T) {
				t.Parallel()
				parts[i] = test(t, s)
			})
		}
	})
	return strings.Join(parts, "")
}
