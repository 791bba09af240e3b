package command

import (
	"fmt"
	"log/syslog"
	"os"
	"syscall"
)

// stdoutIsJournal reports whether standard output goes to systemd's journal. systemd puts the device and inode of the
// journal's stream into JOURNAL_STREAM. They are compared with those of standard output, because the variable is
// inherited even if the output is redirected.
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
		_ = log.Notice(line) // a failure is harmless, because ckpt-fix.log also records each changed file
		_ = log.Close()
	}
}
