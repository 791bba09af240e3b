package command

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// resolvePaths decides what the PATH arguments stand for, and returns the single files to repair. There are none if a
// whole node is to be repaired. The directory of a node becomes the value of --root, so that the repair is the same as
// with that flag, including all its checks.
func (o *fixOptions) resolvePaths(cmd *cobra.Command) (files []string, err error) {
	if len(o.paths) != 1 || !o.isDirectory(cmd, o.paths[0]) {
		return o.paths, nil
	}
	dir := o.paths[0]
	found, err := writableNodeIn(cmd, o.root, dir)
	if err != nil {
		return nil, err
	}
	if found == nil || found.Bare { // no node, or only a copy of the kubelet's directory
		return o.resolveDirOfFiles(cmd, dir, found)
	}
	o.paths = nil // from here on, this is a fix of the whole node
	if o.root == "" && found.Root != "" {
		o.nodeDir = found.Root
	}
	o.root = found.Root
	return nil, nil
}

// resolveDirOfFiles returns the files in dir, which is not a whole node. bare is set if dir is a copy of a kubelet's directory.
// For a repair, it fails if a file cannot be read, and prints a note that each file is checked alone.
func (o *fixOptions) resolveDirOfFiles(cmd *cobra.Command, dir string, bare *host.Options) ([]string, error) {
	files, err := o.filesIn(cmd, dir)
	if err != nil || o.undo {
		return files, err
	}
	for _, file := range files {
		if _, err := o.readBytes(cmd, file); err != nil {
			return nil, asUndecided(err)
		}
	}
	o.kubeletDir = bare
	printNote(cmd, dir+" is not a whole node, so each file is checked alone and is not adapted to a machine")
	return files, nil
}

// fixKubeletDir carries out the job for a copy of only the kubelet's directory. Intact files may still not fit the copy's
// configuration or its machine, so the command ends with the answer and the exit code of ckpt verify.
func (o *fixOptions) fixKubeletDir(cmd *cobra.Command, job *repair.Job, where host.Options) error {
	if o.output == "text" {
		isIntact := func(item repair.Item) bool { return item.Steps == nil && item.Left == "" }
		job.Plan.Items = slices.DeleteFunc(job.Plan.Items, isIntact)
	}
	if err := o.confirmAndApply(cmd, job); err != nil {
		return err
	}
	verify := &verifyOptions{nodeFlags: o.nodeFlags, console: o.console}
	result, err := verify.assessNode(cmd, where, *o.kubeletDir, false /* oneOfSeveral */)
	if err != nil {
		return err
	}
	if o.output == "text" {
		err = report.WriteNode(cmd.OutOrStdout(), report.Text, report.AnswerOf(result), o.reportOptions())
	} else if result.Outcome != assess.Good {
		printNote(cmd, result.InOneLine())
	}
	return exitAfterWrite(result.Outcome, err)
}

// checkIsPlainFile returns an error if one of the files to repair is something that ckpt fix cannot replace.
func (o *fixOptions) checkIsPlainFile(cmd *cobra.Command, name string) error {
	switch {
	case pipename.Is(name):
		return errors.New(report.DisplayName(name) + " cannot be replaced: name a file")
	case o.isDirectory(cmd, name):
		return asUndecided(fmt.Errorf("%q is a directory: give it to ckpt fix as the only PATH", name))
	case host.IsArchive(name):
		return archiveError(cmd, name)
	}
	return nil
}
