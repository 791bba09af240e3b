package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// Env is the environment of a command: its standard streams, variables, terminal and journal. Tests supply their own.
type Env struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Getenv returns an environment variable. If it is nil, the environment is empty.
	Getenv func(string) string
	// Columns is the width of the terminal, or 0 if Stdout is not a terminal.
	Columns int
	// Interactive is set if a person reads Stdout and can answer on Stdin.
	Interactive bool
	// Patience limits the search for the cause of one file's damage. The default is five seconds for a node, and a minute
	// for a single file. The search also limits its own work, so it normally ends sooner.
	Patience time.Duration
	// Journal logs a line about a change that ckpt has made on this machine. It may be nil.
	Journal func(line string)

	// terminal is the device from which to read a confirmation if Stdin is a pipe. It is empty if there is none.
	terminal string
	// settleTime is how long a check waits for a pod of a live node to finish starting or ending.
	settleTime time.Duration
}

func (env Env) runsUnderSudo() bool { return env.Getenv("SUDO_USER") != "" }

// New returns the ckpt command with all its subcommands.
func New(env Env) *cobra.Command {
	root := newRoot(env)
	addCompletions(root)
	return root
}

func newRoot(env Env) *cobra.Command {
	if env.Getenv == nil {
		env.Getenv = func(string) string { return "" }
	}
	root := &cobra.Command{
		Use:   "ckpt",
		Short: "Check, explain and repair the kubelet's state files",
		Long: `The kubelet records in state files which pod has which CPUs, memory and devices.
If one of these files is damaged or no longer fits the machine, the kubelet does
not start. ckpt finds the cause and repairs the files.

  ckpt verify FILE    check one state file
  sudo ckpt verify    check this node
  sudo ckpt fix       repair this node`,
		Args: noSuchCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asked, _ := cmd.Flags().GetBool("version"); asked {
				return printVersion(cmd)
			}
			return cmd.Help()
		},
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			openPipes(cmd, args)
			maskKubeletFlags(cmd)
			return checkKubeletFlags(cmd)
		},
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	// cobra's own --version uses templates, which make the linker keep every exported method. That would add 1.6 MB to
	// the binary and 1 ms to each start.
	root.Flags().BoolP("version", "v", false, "print the version of ckpt")
	root.SetUsageFunc(printUsage)
	root.SetFlagErrorFunc(noSuchFlag)
	root.SetIn(env.Stdin)
	root.SetOut(env.Stdout)
	root.SetErr(env.Stderr)
	root.AddCommand(
		newVerify(env),
		newExplain(env),
		newDiff(env),
		newFix(env),
		newMigrate(env),
		newCollect(env),
		newDebug(env),
		newVersion(),
	)
	return root
}

// Run runs the command line args in env and returns the exit code.
func Run(env Env, args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	context.AfterFunc(ctx, stop) // a second interrupt ends the process at once
	return runUntil(ctx, env, args)
}

// runUntil runs the command line args until it finishes or ctx ends, prints its error if there is one, and returns the
// exit code.
func runUntil(ctx context.Context, env Env, args []string) int {
	env.Stdin = &cancellableReader{ctx: ctx, r: env.Stdin}
	root := newRoot(env)
	// Completions are never freed, so a program that runs many commands must not register them each time.
	if slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		addCompletions(root)
	}
	root.SetArgs(args)
	noteMasks := watchForMasks(root)
	cmd, err := root.ExecuteContextC(ctx)
	closePipes(cmd)
	defer noteMasks(cmd) // after the error, which may have masked text too
	if err == nil {
		return exitGood
	}
	exit := toExitError(ctx, cmd, err)
	if exit.err != nil {
		printError(cmd, exit.err)
	}
	return int(exit.code)
}

// toExitError chooses the exit code and the message for err, the error with which cmd has failed.
func toExitError(ctx context.Context, cmd *cobra.Command, err error) *exitError {
	// An interrupt is recognised by err and not by ctx, because ckpt fix finishes a write that it has begun, even after
	// Ctrl-C. Its result then decides the exit code.
	if errors.Is(err, context.Canceled) {
		interrupted := errors.New("interrupted; the output is incomplete")
		if err == ctx.Err() { // err says no more than "context canceled"
			return &exitError{exitInterrupted, interrupted}
		}
		return &exitError{exitInterrupted, fmt.Errorf("%w\n%w", err, interrupted)}
	}
	if exit, ok := errors.AsType[*exitError](err); ok {
		return exit
	}
	// Only usage errors come without an exit code.
	return &exitError{exitUsage, fmt.Errorf("%w\nsee %s --help", err, cmd.CommandPath())}
}
