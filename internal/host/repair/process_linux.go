package repair

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// fatalSignals would end or suspend the process. SIGPIPE comes of output to a lost ssh session.
var fatalSignals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGPIPE, syscall.SIGTSTP}

// detachFromTerminal makes cmd run in a session of its own, so that Ctrl-C or a lost ssh connection does not kill it.
func detachFromTerminal(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// tryLock takes an exclusive lock on dir, which lasts until dir is closed. It returns false if another process holds
// the lock. On a file system without such locks it returns true; each file is still checked for changes before its write.
func tryLock(dir *os.File) bool {
	return !errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
