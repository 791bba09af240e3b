package command

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// exitCode is an outcome, or the code for a usage error or an interrupt.
type exitCode = assess.Outcome

const (
	exitGood        = 0
	exitBad         = 1
	exitUsage       = 2
	exitUndecided   = 3
	exitInterrupted = 130 // as a shell reports a process that SIGINT ended
)

// exitError makes Run return code. Its err is printed, unless it is nil.
type exitError struct {
	code exitCode
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return "failed"
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// isUsageError reports whether err stands for a wrong command line. By convention, commands return usage errors as
// plain errors, and wrap all other errors in an exitError.
//
// The context's error after Ctrl-C is a plain error too, so isUsageError is also true for it. A caller that must tell
// the two apart checks its context.
func isUsageError(err error) bool {
	_, hasExitCode := errors.AsType[*exitError](err)
	return err != nil && !hasExitCode
}

// exitWith returns the error that ends a command with code and no message; nil for exitGood.
func exitWith(code exitCode) error {
	if code == exitGood {
		return nil
	}
	return &exitError{code: code}
}

// asUndecided gives the exit code 3 to an error from reading input or writing output. It returns nil for nil.
func asUndecided(err error) error {
	if err == nil {
		return nil
	}
	return &exitError{exitUndecided, err}
}

// exitAfterWrite returns the error that ends a command after it has printed its answer. That error carries code, and is
// nil for exitGood. If printing failed with writeErr, the result is that error with exit code 3 instead.
func exitAfterWrite(code exitCode, writeErr error) error {
	if writeErr != nil {
		return asUndecided(writeErr)
	}
	return exitWith(code)
}

// printError prints err on standard error. Unlike printNote, it keeps the lines of the message apart.
func printError(cmd *cobra.Command, err error) {
	fmt.Fprintf(cmd.ErrOrStderr(), "ckpt: %s\n", errorText(err))
}

// errorText returns the message of err, made safe for a terminal, and keeps its line breaks. A system error does not quote its
// path as ckpt's own messages do, so a line break in that path is escaped here.
func errorText(err error) string {
	text := err.Error()
	if system, ok := errors.AsType[*fs.PathError](err); ok {
		text = strings.ReplaceAll(text, system.Path, termtext.Sanitize(system.Path))
	}
	return termtext.SanitizeLines(text)
}
