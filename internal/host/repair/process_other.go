//go:build !linux

package repair

import (
	"os"
	"os/exec"
	"syscall"
)

// Without Linux, only copies of state files are repaired, and there is no service to guard.

var fatalSignals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}

// detachFromTerminal does nothing outside Linux.
func detachFromTerminal(*exec.Cmd) {}

// tryLock takes no lock outside Linux, and always succeeds.
func tryLock(*os.File) bool { return true }
