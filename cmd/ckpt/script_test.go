package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

var update = flag.Bool("update", false, "rewrite the expected outputs in the scripts")

func TestMain(m *testing.M) {
	release.KnowUpTo(37) // of which the scripts tell
	testscript.Main(m, map[string]func(){"ckpt": func() {
		if work := os.Getenv("WORK"); work != "" { // a script does not look for this machine's kubelet
			repair.OwnRoot = filepath.Join(work, "no-node")
		}
		env := command.System()
		env.Journal = nil               // not this machine's
		env.Patience = 10 * time.Minute // however slow the machine is
		os.Exit(command.Run(env, os.Args[1:]))
	}})
}

// Each script of testdata/script says in its comments what it guards. Beside
// the commands of testscript it has
//
//	copies N FILE DIR            copy a file N times
//	exits CODE COMMAND ARG...    run a command that must end with CODE
//	snapshot DIR                 remember all there is to see of DIR
//	unchanged DIR                compare with what was remembered
//	lines stdout|stderr N        count the lines of the last output
//	powerless CODE COMMAND ...   exits, without root's right to read everything
//	fifo FILE                    make a named pipe
//	nuls N FILE                  make a file of N NUL bytes that takes no space
//	archive FILE NAME...         make a tar archive of files with these names
//
// and the environment variables TESTDATA and, in it, KUBELETS and EDITED, the directories of files
// written by real kubelets and of edited ones.
func TestScripts(t *testing.T) {
	t.Parallel()
	testdata, err := filepath.Abs("../../testdata")
	if err != nil {
		t.Fatal(err)
	}
	scripts, err := filepath.Glob("testdata/script/*.txtar")
	if err != nil {
		t.Fatal(err)
	}
	if effort.Quick() { // each command is a process, which is slow to start
		scripts = []string{"testdata/script/exitcode.txtar", "testdata/script/fix.txtar"}
	}
	testscript.Run(t, testscript.Params{
		Files:               scripts,
		UpdateScripts:       *update,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup: func(env *testscript.Env) error {
			env.Setenv("KUBELETS", filepath.Join(testdata, "kubelets"))
			env.Setenv("TESTDATA", testdata)
			env.Setenv("EDITED", filepath.Join(testdata, "edited"))
			env.Setenv("GOGC", "1000") // as effort.RelaxGC
			env.Values[snapshotsKey{}] = make(map[string]seen)
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"archive":   archive,
			"copies":    copies,
			"exits":     exits,
			"fifo":      fifo,
			"lines":     lines,
			"nuls":      nuls,
			"powerless": powerless,
			"snapshot":  snapshot,
			"unchanged": unchanged,
		},
	})
}

func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND ARG...")
	}
	ts.Check(exitsWith(ts, args[0], args[1:]))
}

func exitsWith(ts *testscript.TestScript, code string, command []string) error {
	got := "0"
	err := ts.Exec(command[0], command[1:]...)
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		got = strconv.Itoa(exit.ExitCode())
	case err != nil:
		return err
	}
	if got != code {
		return fmt.Errorf("exit code %s, want %s", got, code)
	}
	return nil
}

func lines(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: lines stdout|stderr N")
	}
	want, err := strconv.Atoi(args[1])
	ts.Check(err)
	if got := strings.Count(ts.ReadFile(args[0]), "\n"); got != want {
		ts.Fatalf("%d lines, want %d", got, want)
	}
}
