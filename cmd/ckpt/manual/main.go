// Command manual writes ckpt's man page and its completions for shells, below the
// directory share of a prefix such as /usr/local.
package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: manual SHARE")
		os.Exit(2)
	}
	if err := writeFiles(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
}

// writeFiles writes the man page and the completions for bash, fish and zsh below the directory share.
func writeFiles(share string) error {
	cobra.EnableCommandSorting = false // the man page lists the commands in the order of their importance, not by name
	ckpt := command.New(command.Env{})
	for name, write := range map[string]func(io.Writer) error{
		"man/man1/ckpt.1":                     func(w io.Writer) error { return writePage(w, ckpt) },
		"bash-completion/completions/ckpt":    func(w io.Writer) error { return ckpt.GenBashCompletionV2(w, true /* includeDesc */) },
		"fish/vendor_completions.d/ckpt.fish": func(w io.Writer) error { return ckpt.GenFishCompletion(w, true /* includeDesc */) },
		"zsh/site-functions/_ckpt":            ckpt.GenZshCompletion,
	} {
		path := filepath.Join(share, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		var text bytes.Buffer
		if err := write(&text); err != nil {
			return err
		}
		if err := os.WriteFile(path, text.Bytes(), 0o666); err != nil {
			return err
		}
	}
	return nil
}
