package command

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func runCkpt(args ...string) (code int, stdout, stderr string) { return run(0, nil, args...) }

func newFakeNode(t *testing.T) *fakenode.Node { return fakenode.New(t, runCkpt) }

// sharedTrees has one tree for each of the situations. TestMain sets and removes dir.
var sharedTrees struct {
	dir  string
	once []sync.Once
}

// situationIndex returns the place of s among the situations, or -1 if a test made it up.
func situationIndex(s fakenode.Situation) int {
	return slices.IndexFunc(fakenode.Situations, func(other fakenode.Situation) bool { return other.Title == s.Title })
}

// sharedTree returns the directory of a situation's node, for a test that only reads it.
func sharedTree(t *testing.T, s fakenode.Situation) string {
	i := situationIndex(s)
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

// verified is what ckpt verify says of the node in dir.
type verified struct {
	dir, stdout, stderr string
	code                int
}

var sharedAnswers sync.Map // title → verified

// verifyShared asks a situation's question of its shared tree, once for all tests.
func verifyShared(t *testing.T, s fakenode.Situation) verified {
	if known, ok := sharedAnswers.Load(s.Title); ok {
		return known.(verified)
	}
	v := verified{dir: sharedTree(t, s)}
	v.code, v.stdout, v.stderr = run(0, nil, s.CommandLine(v.dir, "verify")...)
	if situationIndex(s) >= 0 {
		sharedAnswers.Store(s.Title, v)
	}
	return v
}

// isSampled reports whether a test takes a situation. Each test takes its own share, which new
// situations do not shift, and all from CKPT_EFFORT=3 on.
func isSampled(t *testing.T, s fakenode.Situation) bool {
	return int(sha256.Sum256([]byte(t.Name() + s.Title))[0])%effort.Every(4) == 0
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

// takesAllSituations reports whether a golden is compared in full. Only the quick run takes a sample.
func takesAllSituations() bool { return *update || !effort.Quick() }

// goldenTranscript compares the transcript of a costly test with a file, and returns it. Of a sample of
// the situations, each part has to be in the file.
func goldenTranscript(t *testing.T, file string, test func(t *testing.T, s fakenode.Situation) string) string {
	if takesAllSituations() {
		all := transcript(t, test)
		golden(t, file, all)
		return all
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return transcript(t, func(sub *testing.T, s fakenode.Situation) string {
		if !isSampled(t, s) {
			return ""
		}
		part := test(sub, s)
		if !strings.Contains(string(want), part) {
			sub.Errorf("%s does not have this; CKPT_EFFORT=1 shows the difference:\n%s", file, part)
		}
		return part
	})
}
