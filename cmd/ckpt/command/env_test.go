package command

import (
	"io"
	"os"
	"strings"
	"testing"
)

func TestRunWithoutGetenv(t *testing.T) {
	const file = `{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`
	env := Env{Stdin: strings.NewReader(file), Stdout: io.Discard, Stderr: os.Stderr}
	if code := Run(env, []string{"verify", "-"}); code != 0 {
		t.Errorf("got exit code %d, want 0", code)
	}
}
