package repair

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// fatalSignals would end or suspend the process. SIGPIPE comes of output to a lost ssh session.
var fatalSignals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGPIPE, syscall.SIGTSTP}

// detachFromTerminal keeps the terminal's signals from a child.
func detachFromTerminal(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// tryLock locks a directory until it is closed, and reports false if another has the lock.
// Where the file system has no such locks, the check of each file before its write remains.
func tryLock(dir *os.File) bool {
	return !errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
