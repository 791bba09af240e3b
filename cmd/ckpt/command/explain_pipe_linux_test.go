package command

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// shellPipe returns the path that a shell gives for <(echo text). The command closes it.
func shellPipe(t *testing.T, text string) string {
	var ends [2]int
	if err := syscall.Pipe2(ends[:], syscall.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(ends[1])
	if _, err := syscall.Write(ends[1], []byte(text)); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("/dev/fd/", ends[0])
}

func TestExplainPipe(t *testing.T) {
	root := t.TempDir()
	if code, got := runWithInput("", "explain", shellPipe(t, emptyState), "--root", root); code != exitBad || !strings.Contains(got, "empty or truncated") {
		t.Errorf("a pipe from the shell: exit %d, want %d and the log's fault in\n%s", code, exitBad, got)
	}
	named := filepath.Join(root, "kubelet.log")
	if err := syscall.Mkfifo(named, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, got := runWithInput("", "explain", named); code != exitUndecided || !strings.Contains(got, "is a named pipe") {
		t.Errorf("a named pipe: exit %d, want %d and a refusal in\n%s", code, exitUndecided, got)
	}
}
