//go:build !linux

package repair

import (
	"os"
	"os/exec"
	"syscall"
)

// Without Linux, only copies of state files are repaired, and there is no service to guard.

var fatalSignals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}

func detachFromTerminal(*exec.Cmd) {}

func tryLock(*os.File) bool { return true }
