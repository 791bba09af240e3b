package command

import (
	"archive/zip"
	"bytes"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// typedText is a terminal at which someone types a text and presses Ctrl-D once.
type typedText struct {
	t     *testing.T
	text  io.Reader
	ended bool
}

func (r *typedText) Read(p []byte) (int, error) {
	if r.ended {
		r.t.Error("ckpt waits for more input after Ctrl-D")
	}
	n, err := r.text.Read(p)
	r.ended = err == io.EOF
	return n, err
}

func TestOneCtrlDEndsTheInput(t *testing.T) {
	const file = "../../../testdata/kubelets/cpu/1.29/static-3pods.json"
	state, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"verify", "-"}, {"explain", "-"}, {"diff", "-", file}} {
		var out bytes.Buffer
		env := Env{Stdin: &typedText{t: t, text: bytes.NewReader(state)}, Stdout: &out, Stderr: &out, Getenv: os.Getenv}
		if code := Run(env, args); code != 0 {
			t.Errorf("%v: exit code %d:\n%s", args, code, &out)
		}
	}
}

func TestZippedLog(t *testing.T) {
	const log = `I0303 09:00:01.123456     900 kubelet.go:2420] "Pod admission denied" pod="lab/odd-0" reason="SMTAlignmentError" ` +
		`message="SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2"` + "\n"
	for want, names := range map[string][]string{
		"lab/odd-0":       {"kubelet.log", "__MACOSX/._kubelet.log"},
		"unpack it first": {"one.log", "two.log"},
	} {
		var archive, out bytes.Buffer
		w := zip.NewWriter(&archive)
		for _, name := range names {
			member, err := w.Create(name)
			if err != nil {
				t.Fatal(err)
			}
			io.WriteString(member, log)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		Run(Env{Stdin: &archive, Stdout: &out, Stderr: &out, Getenv: os.Getenv}, []string{"explain", "--root", t.TempDir(), "-"})
		if !strings.Contains(out.String(), want) {
			t.Errorf("%v: want %q:\n%s", names, want, &out)
		}
	}
}

func TestEmptyInputIsNotBlamedOnAPowerCut(t *testing.T) {
	if _, out := runWithInput("", "verify", "--kind", "cpu", "-"); !strings.Contains(out, "the command that should print it has failed") {
		t.Errorf("want the pipe as a possible cause:\n%s", out)
	}
}

// slowInput calls meanwhile just before its text ends.
type slowInput struct {
	text      io.Reader
	meanwhile func()
}

func (r slowInput) Read(p []byte) (int, error) {
	n, err := r.text.Read(p)
	if err == io.EOF {
		r.meanwhile()
	}
	return n, err
}

// The node changes while ckpt waits for its input. The answer must be about the node as it is afterwards.
func TestSlowInputIsReadBeforeTheNode(t *testing.T) {
	const pods, containers, file = `{"items":[]}`, `{"containers":[]}`, "/var/lib/kubelet/cpu_manager_state"
	for args, text := range map[string]string{
		"verify --pods -":                             pods,
		"verify --pods - " + file:                     pods,
		"verify --containers -":                       containers,
		"explain --pods -":                            pods,
		"explain -":                                   emptyState,
		"fix --dry-run --pods -":                      pods,
		"fix --dry-run --pods - " + file:              pods,
		"fix --undo --dry-run --pods -":               pods,
		"collect --pods -":                            pods,
		"fix --dry-run --kubelet 1.37 --containers -": containers,
	} {
		n, root := newFakeNode(t), t.TempDir()
		n.Files[fakenode.CPUFile] = append(n.Files[fakenode.CPUFile], `"}`...)
		n.Write(root)
		answer := func(meanwhile func()) string {
			var out strings.Builder
			env := Env{Stdin: slowInput{strings.NewReader(text), meanwhile}, Stdout: &out, Stderr: io.Discard}
			Run(env, append(strings.Fields(args), "--root", root))
			if strings.HasPrefix(args, "collect") {
				_, verified := runWithInput(out.String(), "verify", "-")
				return verified
			}
			return out.String()
		}
		before := answer(func() {})
		during := answer(func() { runCkpt("fix", "--yes", "--root", root) })
		if after := answer(func() {}); during != after || during == before {
			t.Errorf("%s, before the change:\n%s\nduring it:\n%s\nafter it:\n%s", args, before, during, after)
		}
	}
}
