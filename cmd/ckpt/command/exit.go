package command

import "github.com/kubeckpt/ckpt/internal/node/assess"

const (
	exitGood        = 0
	exitBad         = 1
	exitUsage       = 2
	exitUndecided   = 3
	exitInterrupted = 130 // as a shell reports a process that SIGINT ended
)

// exitError makes Run return code. Its err is printed, unless it is nil.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return "failed"
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// worse returns the one of two exit codes that takes precedence: 1, then 3, then 0.
func worse(a, b int) int {
	return int(assess.Worse(assess.Outcome(a), assess.Outcome(b)))
}

// exitWith returns the error that ends a command with code and no message; nil for exitGood.
func exitWith(code int) error {
	if code == exitGood {
		return nil
	}
	return &exitError{code: code}
}

// asUndecided gives an error of ckpt's own input or output the exit code 3. It keeps nil.
func asUndecided(err error) error {
	if err == nil {
		return nil
	}
	return &exitError{exitUndecided, err}
}
