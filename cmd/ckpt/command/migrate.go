package command

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// migrateOptions are the flags of ckpt migrate.
type migrateOptions struct {
	destination
	fileFlags
	to        kubelet.Target // --kubelet or --format, with --gates
	allowLoss bool

	source migrateSource   // what PATH stands for
	opts   kubelet.Options // for reading the source files; parseFlags sets it
}

func newMigrate(env Env) *cobra.Command {
	var o migrateOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "migrate [flags] (--kubelet RELEASE | --format FORMAT) PATH",
		Short: "Write a state file exactly as another kubelet release would",
		Long: `migrate converts a state file to a newer or older format, and computes its
checksums. The result has the bytes that the chosen kubelet would write.

PATH is a state file, - for standard input, a directory of state files, or the
root directory of one node. Say where to write with -o or --in-place. A
directory needs --in-place, and either all its files are migrated or none.

migrate keeps a backup of each file that it replaces, unless that file is empty.
To take back a migration in place, run ckpt fix --undo PATH.

migrate refuses a corrupt file. It needs --allow-loss if data would be lost, or
if the file has no checksum and the chosen kubelet refuses it without one. To
keep an edit of your own, run ckpt fix --reseal first.

migrate warns if the result itself would stop the kubelet, even if the source
had the same fault. It does not check that the result fits the node.

migrate never stops or starts a kubelet, and refuses to replace a state file
while the kubelet runs. To make only the changes that a node needs for another
release, use ckpt fix --kubelet.

--dry-run checks the conversion. Together with -o or --in-place, it also checks
that the result could be written there.

Exit codes: 0 the files were migrated, or the dry run found no obstacle; 1 a
file is corrupt, damaged or does not suit the release, or data would be lost;
2 wrong usage, such as an archive as PATH; 3 a file cannot be read, recognised
or written, or its kubelet is running. With --allow-loss, exit code 1 can follow
a write: the loss has made the file inconsistent, so the kubelet may not start.`,
		Example: `  ckpt migrate --kubelet 1.37 -o v3.json memory_manager_state
  ckpt migrate --format v1 -o v1.json v3.json
  ckpt migrate --kubelet 1.35 --in-place cpu_manager_state
  sudo ckpt migrate --kubelet 1.32 --dry-run /var/lib/kubelet`,
		Args: onePath,
		RunE: o.run,
	}
	o.destination.addFlags(cmd)
	o.fileFlags.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&o.to.Release, "kubelet", "", "write the file as this kubelet `RELEASE` does, such as 1.37")
	f.StringVar(&o.to.Format, "format", "", "write this `FORMAT`, such as v3 or memory/v3; ckpt debug formats lists them")
	f.BoolVar(&o.allowLoss, "allow-loss", false, "write the result even if data is lost")
	f.Lookup("gates").Usage = "write the file as a kubelet with these feature `GATES` does, such as PodLevelResourceManagers=true"
	return cmd
}

// parseFlags validates the flags for migrating o.source. It sets the target o.to, and o.opts, the options for reading the
// source files.
func (o *migrateOptions) parseFlags(cmd *cobra.Command) (err error) {
	if err := o.parseTarget(cmd); err != nil {
		return err
	}
	if lacksDestination := !o.inPlace && !o.dryRun; o.source.isDir && (o.out != "" || lacksDestination) {
		return errors.New("a directory is migrated in place: give --in-place or --dry-run, and no --output")
	}
	if err := cmp.Or(o.checkDestination(o.source.path), o.checkOutputIsNotSource(o.source.path)); err != nil {
		return err
	}
	if o.source.isDir && o.to.Format != "" {
		return errors.New("--format is for one file; a directory has files of several kinds, so give --kubelet RELEASE")
	}
	o.opts, err = o.fileFlags.kubeletOptions(new(rootFlag).newReader(cmd))
	if err != nil {
		return err
	}
	// --gates and --kubelet describe the target, so they must not affect how the source is read.
	o.to.Gates = o.opts.Gates
	o.opts.Gates, o.opts.Releases = nil, nil
	return nil
}

// parseTarget checks that exactly one of --kubelet and --format is given, with a known value. It shortens a release
// such as v1.35.4 to 1.35, and stores that in o.to and o.releases.
func (o *migrateOptions) parseTarget(cmd *cobra.Command) (err error) {
	hasRelease, hasFormat := o.to.Release != "", o.to.Format != ""
	if hasRelease == hasFormat {
		return errors.New("give either --kubelet RELEASE or --format FORMAT")
	}
	switch {
	case isVersion(o.to.Release):
		return fmt.Errorf("--kubelet takes a release such as 1.37; to name the version of the file, use --format %s", strings.ToLower(o.to.Release))
	case isVersion(o.to.Format): // convertAll checks it once the file's kind is known
		return nil
	case hasFormat:
		return checkValue("--format", o.to.Format, writableFormats())
	}
	o.to.Release, err = o.source.parseRelease(cmd.Context(), o.to.Release)
	if err != nil {
		return err
	}
	o.releases = []string{o.to.Release} // so that kubeletOptions checks --gates against the target release
	return nil
}

var versionSyntax = lazyregexp.New(`^[vV]\d+$`)

// isVersion reports whether text is a format without its kind, such as "v3".
func isVersion(text string) bool { return versionSyntax().MatchString(text) }

// writableFormats returns the formats that some release writes.
func writableFormats() (ids []string) {
	for _, f := range kubelet.Formats() {
		if len(f.Written) > 0 {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// run converts a file, or a directory's state files, and prints a summary. The files
// are written only if all of them can be converted, and either nothing is lost or --allow-loss is given.
func (o *migrateOptions) run(cmd *cobra.Command, args []string) (err error) {
	if o.out == "json" && !o.json { // in other commands, -o chooses the format of the answer
		printNote(cmd, `-o json names an output file called "json"; for an answer in JSON, use --json`)
	}
	o.source, err = findMigrateSource(cmd, args[0])
	if err != nil {
		return err
	}
	if err := o.parseFlags(cmd); err != nil {
		return err
	}
	files, err := o.convertAll(cmd)
	if err != nil {
		return err
	}
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	summary := &migrateSummary{SchemaVersion: 1, DryRun: o.dryRun, Files: files}
	code := o.checkCanWrite(files)
	var cause error
	if code == exitGood {
		cause = o.writeMigrated(cmd, files)
		if cause != nil {
			code, summary.writeFailed = exitUndecided, true
		}
	} else {
		cause = o.explainRefusal(cmd, summary)
	}
	// A new error in a converted file does not prevent the write, but still fails the command.
	if code == exitGood && slices.ContainsFunc(files, (*migratedFile).hasNewError) {
		code = exitBad
	}
	summary.undo = o.undoCommand(files)
	for _, f := range files {
		o.prepareForOutput(f)
	}
	err = o.printSummary(cmd, summary, code, cause)
	if note := o.noteOnNode(files); note != "" {
		printNote(cmd, note)
	}
	return err
}

// replacesSources reports whether the results are meant to take the place of their sources. That is so for a directory even
// in a dry run without --in-place.
func (o *migrateOptions) replacesSources() bool { return o.inPlace || o.source.isDir }

// convertAll converts the files of o.source in memory. The failure of a file is recorded in its result. The error is for a
// directory without files, or for a --format or --output that does not suit the file.
func (o *migrateOptions) convertAll(cmd *cobra.Command) (files []*migratedFile, err error) {
	paths, err := o.source.files(cmd)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		f := o.convertFile(path)
		if stateFile, isStateFile := stateFileAt(path); isStateFile && o.replacesSources() && f.old != nil {
			o.followRename(f, stateFile, files)
		}
		files = append(files, f)
	}
	if kind := files[0].source.Kind; isVersion(o.to.Format) && kind != "" && kind != kubelet.Unknown {
		ofKind := slices.DeleteFunc(writableFormats(), func(id string) bool { return !strings.HasPrefix(id, string(kind)+"/") })
		if err := checkValue("--format", o.targetFor(kind).Format, ofKind); err != nil {
			return nil, err
		}
	}
	if o.out != "" && files[0].code == exitGood {
		return files, o.checkOutputSuits(files[0].Kind)
	}
	return files, nil
}

// prepareForOutput gives f the paths that the user knows, and replaces its nil lists, so that JSON has [] instead of null.
// It also masks the values in the differences, unless --show-secrets is given.
func (o *migrateOptions) prepareForOutput(f *migratedFile) {
	f.File = o.source.shown(f.File)
	if o.replacesSources() {
		f.Out = o.source.shown(f.Out)
	}
	f.Gates, f.Losses, f.Gaps = orEmpty(f.Gates), orEmpty(f.Losses), orEmpty(f.Gaps)
	f.Findings, f.Then = orEmpty(f.Findings), orEmpty(f.Then)
	f.Differences = output.MaskChanges(f.Differences, o.showSecrets)
}

// checkCanWrite returns exitGood if every conversion has succeeded, and either nothing is lost or --allow-loss is given.
// Otherwise it returns the exit code of the command.
func (o *migrateOptions) checkCanWrite(files []*migratedFile) (code exitCode) {
	for _, f := range files {
		code = assess.Worse(code, f.code)
		if f.losesData() && !o.allowLoss {
			code = exitBad
		}
	}
	return code
}

// writeMigrated writes the converted files, and records the outcome in each. It skips those that the target release
// does not read, and those that would be replaced by the same content. A dry run only checks the destination.
func (o *migrateOptions) writeMigrated(cmd *cobra.Command, all []*migratedFile) error {
	var changes []rewrite.File
	var changed []*migratedFile
	for _, f := range all {
		replacesSource := o.inPlace && f.Out == f.File // false if the target reads the file under another name
		upToDate := f.Same && replacesSource
		targetReadsIt := f.Unused == ""
		if targetReadsIt && !upToDate {
			changes = append(changes, rewrite.File{Path: f.Out, Old: f.old, New: f.new, Why: rewrite.ReasonMigration + f.Release})
			changed = append(changed, f)
		}
	}
	err := o.writeFiles(cmd, o.source.reader.Root, changes)
	for i, c := range changes {
		f := changed[i]
		f.Written, f.Restored, f.Backup = c.Written, c.Restored, c.Backup
		if err != nil && !c.Written {
			f.Error = err.Error()
		}
	}
	return err
}
