//go:build unix

package main

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// An interrupt ends a run that waits for standard input, after everything that
// was judged before has been printed.
func TestInterrupt(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, "verify", "-o", "jsonl", "../../testdata/kubelets/memory/1.29/created-at-start-None.json", "-")
	cmd.Args[0] = "ckpt" // as which TestMain runs the command
	hold, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer hold.Close()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil || !strings.Contains(line, `"state":"ok"`) {
		t.Fatalf("printed %q, %v, want the first file's verdict", line, err)
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	err = cmd.Wait()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 130 {
		t.Errorf("ended with %v (signal %v), want exit code 130", err, cmd.ProcessState.Sys().(syscall.WaitStatus).Signal())
	}
}
