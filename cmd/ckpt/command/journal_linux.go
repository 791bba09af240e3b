package command

import (
	"fmt"
	"log/syslog"
	"os"
	"syscall"
)

// stdoutIsJournal reports whether standard output is the stream whose device and inode systemd has put into
// JOURNAL_STREAM.
func stdoutIsJournal() bool {
	var out syscall.Stat_t
	err := syscall.Fstat(int(os.Stdout.Fd()), &out)
	return err == nil && fmt.Sprintf("%d:%d", out.Dev, out.Ino) == os.Getenv("JOURNAL_STREAM")
}

// journal writes a line to syslog, and ignores failures. It does nothing if standard output goes to the journal
// already.
func journal(line string) {
	if stdoutIsJournal() {
		return
	}
	if log, err := syslog.New(syslog.LOG_DAEMON|syslog.LOG_NOTICE, "ckpt"); err == nil {
		_ = log.Notice(line) // the log beside the backups has it as well
		_ = log.Close()
	}
}
