package command

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// repeatFlags are --write and --every.
type repeatFlags struct {
	file  string
	every time.Duration
}

func (r *repeatFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.file, "write", "", "write the answer to `FILE` instead of printing it; the file is replaced atomically, unless it is a mount point")
	cmd.Flags().DurationVar(&r.every, "every", 0, "repeat the check at this `INTERVAL`, such as 5m, until interrupted")
}

// checkFlags rejects an --every that cannot work, and a --write that would destroy data.
func (r *repeatFlags) checkFlags(cmd *cobra.Command, paths []string) error {
	switch {
	case r.every < 0:
		return errors.New("--every cannot be negative")
	case r.every > 0 && slices.ContainsFunc(inputs(cmd, paths), pipename.Is):
		return errors.New("--every cannot be used with standard input or a pipe, which can be read only once")
	case r.file == "":
		return nil
	}
	if what := whyToKeep(cmd, paths, r.file); what != "" {
		return fmt.Errorf("--write would replace %q with the answer, but that file is %s; name another file", r.file, what)
	}
	return nil
}

// run calls answer once. With --every, it repeats the call at that interval until an interrupt, a usage error, or a
// failure to write the file of --write. isText says that the output is for people.
func (r *repeatFlags) run(cmd *cobra.Command, paths []string, isText bool, answer func() error) error {
	if err := r.checkFlags(cmd, paths); err != nil {
		return err
	}
	for {
		answerErr, writeErr := r.answerOnce(cmd, isText, answer)
		if writeErr != nil {
			return asUndecided(writeErr)
		}
		if r.every == 0 || isUsageError(answerErr) { // isUsageError is also true for the context's error after Ctrl-C
			return answerErr
		}
		if exit, ok := errors.AsType[*exitError](answerErr); ok && exit.err != nil { // it has a message, and not just a code
			printError(cmd, exit)
		}
		select {
		case <-cmd.Context().Done():
			return nil
		case <-time.After(r.every):
		}
	}
}

// answerOnce calls answer, and returns its error as answerErr. With --write, what answer prints replaces the content of
// that file, and writeErr says why that failed. A usage error leaves the file as it is.
//
// If answer fails in another way and prints nothing, the error is written to the file instead. That is done only if isText
// says that the output is for people. A file for programs then keeps its old content.
func (r *repeatFlags) answerOnce(cmd *cobra.Command, isText bool, answer func() error) (answerErr, writeErr error) {
	if r.file == "" {
		return answer(), nil
	}
	var text bytes.Buffer
	stdout := cmd.OutOrStdout()
	cmd.SetOut(&text)
	answerErr = answer()
	cmd.SetOut(stdout)
	if isUsageError(answerErr) {
		return answerErr, nil
	}
	failedSilently := answerErr != nil && text.Len() == 0
	if failedSilently && isText { // otherwise the old answer in the file would pass for a new one
		fmt.Fprintf(&text, "No answer: %s\n", errorText(answerErr))
	}
	if text.Len() == 0 {
		return answerErr, nil
	}
	return answerErr, replaceFile(r.file, text.Bytes())
}

// replaceFile atomically replaces the content of the named file with text, because other programs may read it at any
// time. It does not sync, so the file may be lost in a power cut.
func replaceFile(name string, text []byte) error {
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("--write: %q is not a regular file", name)
	}
	// Not os.CreateTemp, whose files other users cannot read.
	draft := filepath.Join(filepath.Dir(name), ".ckpt-"+rand.Text())
	f, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("--write: %q cannot be written: %w", name, errors.Unwrap(err)) // the user does not know the draft
	}
	defer os.Remove(draft)
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	err = os.Rename(draft, name)
	if errors.Is(err, syscall.EBUSY) { // a mount point, such as a container's termination log, can only be overwritten
		return os.WriteFile(name, text, 0o644)
	}
	return err
}
