package command

import (
	"context"
	"io"
	"os"
	"strconv"
	"time"
)

// System returns the Env of this process.
func System() Env {
	stdinInfo, err := os.Stdin.Stat()
	stdinIsDevice := err == nil && stdinInfo.Mode()&os.ModeCharDevice != 0 // and not a pipe or a file
	columns := terminalColumns(os.Stdout, os.Getenv)
	stdoutIsTerminal := columns > 0
	env := Env{
		Interactive: stdoutIsTerminal && stdinIsDevice,
		Stdin:       os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		Getenv:  os.Getenv,
		Columns: columns,
		Journal: journal,

		settleTime: 10 * time.Second,
	}
	if stdoutIsTerminal {
		env.terminal = "/dev/tty"
	}
	return env
}

// isTerminal reports whether a command's standard input is a terminal.
func isTerminal(stdin io.Reader) bool {
	if wrapper, ok := stdin.(*cancellableReader); ok {
		stdin = wrapper.r
	}
	f, ok := stdin.(*os.File)
	// Only a terminal has a width.
	return ok && terminalColumns(f, os.Getenv) > 0
}

const fallbackColumns = 80 // for a terminal that does not report its width

// terminalColumns returns the width of f if it is a terminal, else 0. The variable COLUMNS overrides the terminal's
// own width.
func terminalColumns(f *os.File, getenv func(string) string) int {
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return 0
	}
	n, ok := windowColumns(f)
	if !ok {
		return 0
	}
	if set, err := strconv.Atoi(getenv("COLUMNS")); err == nil && set > 0 {
		return set
	}
	if n == 0 {
		return fallbackColumns
	}
	return n
}

// cancellableReader abandons a blocked read when ctx ends, so that an interrupt works
// at a terminal too.
type cancellableReader struct {
	ctx context.Context
	r   io.Reader
	// ended remembers the end of the input. A terminal reports Ctrl-D only once, and then waits for more text.
	ended bool
}

// Read reads from the wrapped reader in another goroutine, so that it can return the error of s.ctx as soon as that
// context ends. The unfinished read is then abandoned, and any bytes that it gets are lost.
func (s *cancellableReader) Read(p []byte) (int, error) {
	if err := s.ctx.Err(); err != nil { // an abandoned read may still be running
		return 0, err
	}
	if s.ended { // an earlier read returned EOF; a terminal reports Ctrl-D only once, and would now wait for more text
		return 0, io.EOF
	}
	type result struct {
		n   int
		err error
	}
	done := make(chan result, 1)
	// The reader may still write into its buffer after Read has returned.
	buf := make([]byte, len(p))
	go func() {
		n, err := s.r.Read(buf)
		done <- result{n, err}
	}()
	select {
	case r := <-done:
		s.ended = r.err == io.EOF
		return copy(p, buf[:r.n]), r.err
	case <-s.ctx.Done():
		return 0, s.ctx.Err()
	}
}
