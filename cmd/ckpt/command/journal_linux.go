package command

import (
	"fmt"
	"log/syslog"
	"os"
	"syscall"
)

// journal writes a line to syslog, and ignores failures. It does nothing if standard output goes to the journal
// already.
func journal(line string) {
	var out syscall.Stat_t
	if err := syscall.Fstat(int(os.Stdout.Fd()), &out); err == nil && fmt.Sprintf("%d:%d", out.Dev, out.Ino) == os.Getenv("JOURNAL_STREAM") {
		return
	}
	if log, err := syslog.New(syslog.LOG_DAEMON|syslog.LOG_NOTICE, "ckpt"); err == nil {
		_ = log.Notice(line) // the log beside the backups has it as well
		_ = log.Close()
	}
}
