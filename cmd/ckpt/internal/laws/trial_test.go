package laws

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

const testdata = "../../../../testdata/"

var fileNames = map[kubelet.Kind]string{
	kubelet.CPU: "cpu_manager_state", kubelet.Memory: "memory_manager_state", kubelet.Device: "kubelet_internal_checkpoint",
	kubelet.DRA: "dra_manager_state", kubelet.Allocated: "allocated_pods_state",
}

func TestMain(m *testing.M) {
	effort.RelaxGC()
	effort.UseTmpfs()
	repair.OwnRoot = must(os.MkdirTemp("", "laws")) // fix must not look for this machine's kubelet
	defer os.RemoveAll(repair.OwnRoot)
	m.Run()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// trial is one file in a directory of its own.
type trial struct {
	input
	t         *testing.T
	r         *rand.Rand
	kind      kubelet.Kind
	dir, file string
	release   string         // the value of --kubelet, or ""
	counts    map[string]int // how often each event has occurred in all trials
}

func newTrial(t *testing.T, kind kubelet.Kind, in input) *trial {
	c := &trial{input: in, t: t, kind: kind, dir: t.TempDir(), counts: map[string]int{}}
	c.file = filepath.Join(c.dir, fileNames[kind])
	c.write(c.file, in.blob)
	return c
}

func (c *trial) write(path string, blob []byte) {
	if err := os.WriteFile(path, blob, 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c *trial) read() []byte { return must(os.ReadFile(c.file)) }

// require ends the trial unless a rule of the numbered law holds.
func (c *trial) require(holds bool, law int, rule string, evidence ...any) {
	if !holds {
		c.t.Helper()
		c.t.Fatalf("law %d: %s\nsteps: %q\n%.3000s\ninput: %.4000q", law, rule, c.steps, fmt.Sprintln(evidence...), c.blob)
	}
}

// result is what a command has printed.
type result struct {
	args           []string
	code           int
	stdout, stderr string
}

func (r result) String() string {
	return fmt.Sprintf("ckpt %s: exit code %d\n%s%s", strings.Join(r.args, " "), r.code, r.stdout, r.stderr)
}

// run runs a command, and checks law 7.
func (c *trial) run(args ...string) result {
	defer func() {
		if cause := recover(); cause != nil {
			c.require(false, 7, "no command panics", args, cause, string(debug.Stack()))
		}
	}()
	var stdout, stderr strings.Builder
	// With so much patience, only its own limits end a search.
	code := command.Run(command.Env{Stdin: strings.NewReader(""), Stdout: &stdout, Stderr: &stderr, Patience: time.Hour}, args)
	r := result{args, code, stdout.String(), stderr.String()}
	output := r.stdout + r.stderr
	c.require(code != 2 && output != "" && len(output) < 1<<20, 7, "there is an answer of a bounded length", r)
	for _, mistake := range []string{"internal error", "%!", "\x1b"} {
		c.require(!strings.Contains(output, mistake), 7, fmt.Sprintf("no answer contains %q", mistake), r)
	}
	return r
}

// ask runs a command for the trial's release.
func (c *trial) ask(args ...string) result {
	if c.release != "" {
		args = append(args, "--kubelet", c.release)
	}
	return c.run(args...)
}

// answer is the JSON for one file.
type answer struct {
	Format          string
	State           kubelet.State
	Checksums       []kubelet.Checksum
	Kubelets        []kubelet.Answer
	Findings        []kubelet.Finding
	Outcome, Answer string
	Causes, Fix     []string
	Actions         []struct{ Run string }

	code int
}

func (a answer) String() string {
	return fmt.Sprintf("%s, %s, %s: %s\n%q\n%q\n", a.Outcome, a.Format, a.State, a.Answer, a.Causes, a.Fix)
}

func (c *trial) askJSON(args ...string) answer {
	r := c.ask(append(args, "-o", "json")...)
	var all []answer
	err := json.Unmarshal([]byte(r.stdout), &all)
	c.require(err == nil && len(all) == 1, 1, "the JSON has one answer", err, r)
	all[0].code = r.code
	c.require(all[0].Outcome == map[int]string{0: "good", 1: "bad", 3: "unknown"}[r.code], 1, "the outcome is the exit code", r)
	return all[0]
}

func judge(blob []byte, kind kubelet.Kind) kubelet.Verdict {
	return kubelet.Judge(blob, kubelet.Options{Kind: kind})
}

func allChecksumsMatch(v kubelet.Verdict) bool {
	return len(v.Checksums) > 0 && !slices.ContainsFunc(v.Checksums, func(c kubelet.Checksum) bool { return !c.OK })
}

// valuesOf lists the values in the decoded content of a file.
func valuesOf(content any) []string { return leaves(parse(must(json.Marshal(content))), "") }
