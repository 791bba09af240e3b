package command

import (
	"bytes"
	"io"
	"os"
	"testing"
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
