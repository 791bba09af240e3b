package command

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// collectOptions are the flags of ckpt collect.
type collectOptions struct {
	nodeFlags
	env Env
}

func newCollect(env Env) *cobra.Command {
	var o collectOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "collect [flags] [FILE]",
		Short: "Save this node's files in an archive, to check them elsewhere",
		Long: `collect writes a small .tar.gz archive of this node. On any machine, verify and
explain give the same answers for the archive as for the node itself.

The archive contains the state files, the kubelet's release, flags and
configuration, a description of the machine, and the names, CPUs and memory of
pods. Text is left out or masked unless it is known to be harmless.

Public IP addresses are replaced. The archive keeps private addresses, and the
names of the node and its pods. If these are confidential, do not publish it.

FILE must not exist yet. Use - for standard output. Without FILE, collect writes
to standard output, or to ckpt-NODE.tar.gz if standard output is a terminal.

Exit codes: 0 the archive was written; 2 wrong usage; 3 it was not written.`,
		Example: `  sudo ckpt collect > node.tar.gz
  ssh node-07 sudo ckpt collect | ckpt verify -`,
		Args: cobra.MaximumNArgs(1),
		RunE: o.run,
	}
	o.rootFlag.addFlags(cmd)
	o.addPodsFlag(cmd)
	o.kubeletFlags.addTo(cmd, "the kubelet's `FLAGS`, as one argument, if ckpt cannot find them; pass them to verify too")
	return cmd
}

// run runs ckpt collect: it packs the files that ckpt reads from a node into an archive, and writes that to a new file
// or to standard output.
func (o *collectOptions) run(cmd *cobra.Command, _ []string) error {
	givenFile := cmd.Flags().Arg(0)
	stdoutIsTerminal := o.env.Columns > 0
	if givenFile == "-" && stdoutIsTerminal {
		return errors.New("collect does not write an archive to a terminal: name a file, or redirect the output")
	}
	if info, err := os.Stat(givenFile); err == nil && info.IsDir() && givenFile != "-" {
		return asUndecided(fmt.Errorf("%q is a directory, but FILE names the archive to write\nto collect a copy of a node, use --root %s",
			givenFile, termtext.ShellPath(givenFile)))
	}
	where, err := o.hostOptions(cmd, nil /* settings */)
	if err != nil {
		return err
	}
	collected, err := host.Collect(cmd.Context(), where)
	if err != nil {
		return asUndecided(err)
	}
	for _, name := range collected.Masked {
		printNote(cmd, "possible secrets are masked in the copy of "+name)
	}
	if collected.Specs.NamesOnly { // the specs in the list of --pods were not read, so the archive would lack them
		return asUndecided(errors.New("the list of pods is too large: list only the pods of this node, with --field-selector spec.nodeName=NODE"))
	}
	file := cmp.Or(givenFile, "ckpt-"+collected.Top+".tar.gz") // Top is the archive's top directory, which is named after the node
	toStdout := givenFile == "-" || (givenFile == "" && !stdoutIsTerminal)
	if toStdout {
		_, err = cmd.OutOrStdout().Write(collected.Archive)
		return asUndecided(err)
	}
	if err := createFile(file, collected.Archive); err != nil {
		return asUndecided(err)
	}
	sizeKiB := (len(collected.Archive) + 1023) / 1024
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "wrote %s (%d KiB).\n", termtext.Sanitize(file), sizeKiB)
	return asUndecided(err)
}

// createFile atomically creates a file that only its owner can read. It fails if the name exists.
func createFile(name string, content []byte) error {
	draft, err := os.CreateTemp(filepath.Dir(name), ".ckpt-")
	if err != nil {
		// Unwrap drops the path of the temporary file from the message, because the user knows only name.
		return fmt.Errorf("%q cannot be created: %w", name, errors.Unwrap(err))
	}
	defer os.Remove(draft.Name())
	_, err = draft.Write(content)
	if err := errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return err
	}
	switch err := publishNew(draft.Name(), name); {
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%q exists, and collect does not overwrite files", name)
	case err != nil:
		return err
	}
	if dir, err := os.Open(filepath.Dir(name)); err == nil {
		dir.Sync() // not every system can sync a directory, and the file is complete either way
		dir.Close()
	}
	return nil
}

// publishNew gives the file draft its final name. Unlike a rename, it fails if that name exists.
func publishNew(draft, name string) error {
	if err := os.Link(draft, name); err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	// Some file systems, such as FAT, have no links. There an empty file reserves the name.
	reserved, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	reserved.Close()
	if err := os.Rename(draft, name); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}
