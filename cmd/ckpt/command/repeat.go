package command

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// repeatFlags are --write and --every.
type repeatFlags struct {
	file  string
	every time.Duration
}

func (r *repeatFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.file, "write", "", "write the answer to `FILE` instead of printing it; the file is replaced atomically")
	cmd.Flags().DurationVar(&r.every, "every", 0, "repeat the check at this `INTERVAL`, such as 5m, until interrupted")
}

// checkFlags rejects an --every that cannot work.
func (r *repeatFlags) checkFlags(cmd *cobra.Command, paths []string) error {
	switch {
	case r.every < 0:
		return errors.New("--every cannot be negative")
	case r.every > 0 && usesStdin(cmd, paths):
		return errors.New("--every cannot be used with standard input, which can be read only once")
	}
	return nil
}

// run calls answer once or, with --every, again and again until an interrupt, a usage error or a failed write. With
// --write, what each call prints replaces that file. If a call fails without printing and isText is set, the file gets
// the error instead, so that an old answer does not pass for a new one.
func (r *repeatFlags) run(cmd *cobra.Command, paths []string, isText bool, answer func() error) error {
	if err := r.checkFlags(cmd, paths); err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	for {
		var text bytes.Buffer
		if r.file != "" {
			cmd.SetOut(&text)
		}
		err := answer()
		cmd.SetOut(out)
		var code *exitError
		if err != nil && !errors.As(err, &code) {
			return err // the command line is wrong
		}
		if text.Len() == 0 && err != nil && isText {
			fmt.Fprintf(&text, "No answer: %s\n", termtext.Sanitize(err.Error()))
		}
		if r.file != "" && text.Len() > 0 {
			if err := replaceFile(r.file, text.Bytes()); err != nil {
				return asUndecided(err)
			}
		}
		if r.every == 0 {
			return err
		}
		if code != nil && code.err != nil {
			printNote(cmd, code.Error())
		}
		select {
		case <-cmd.Context().Done():
			return nil
		case <-time.After(r.every):
		}
	}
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
		return err
	}
	defer os.Remove(draft)
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(draft, name)
}
