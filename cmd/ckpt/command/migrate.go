package command

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// migrateOptions are the flags of ckpt migrate.
type migrateOptions struct {
	destination
	fileFlags
	to        kubelet.Target // --kubelet or --format, with --gates
	allowLoss bool

	opts  kubelet.Options // for reading the source files; parseFlags sets it
	isDir bool            // PATH is a directory; parseFlags sets it
}

func newMigrate(env Env) *cobra.Command {
	var o migrateOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "migrate [flags] (--kubelet RELEASE | --format FORMAT) PATH",
		Short: "Write a state file exactly as another kubelet release would",
		Long: `migrate converts a state file to a newer or older format, and computes its
checksums. The result has the bytes that the chosen kubelet would write.

PATH is a state file, - for standard input, or a kubelet's directory. Say where
to write with -o or --in-place. The files of a directory are migrated in place,
and only if all of them can be converted.

migrate refuses a corrupt file, and needs --allow-loss if data would be lost.
It does not check the node, and never stops or starts a kubelet. To make only
the changes that a node needs for another release, use ckpt fix --kubelet.

Exit codes: 0 the files were migrated, or can be with --dry-run; 1 a file is
bad or does not suit the release, or data would be lost; 2 wrong usage; 3 a file
cannot be read, recognised or written, or its kubelet is running.`,
		Example: `  ckpt migrate --kubelet 1.37 -o v3.json memory_manager_state
  ckpt migrate --format memory/v1 -o v1.json v3.json
  ckpt migrate --kubelet 1.35 --in-place cpu_manager_state
  sudo ckpt migrate --kubelet 1.32 --dry-run /var/lib/kubelet`,
		Args: onePath,
		RunE: o.run,
	}
	o.addFileFlags(cmd)
	o.fileFlags.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&o.to.Release, "kubelet", "", "write the file as this kubelet `RELEASE` does, such as 1.37")
	f.StringVar(&o.to.Format, "format", "", "write this `FORMAT`, such as memory/v1; ckpt debug formats lists them")
	f.BoolVar(&o.allowLoss, "allow-loss", false, "write the result even if data is lost")
	f.Lookup("gates").Usage = "write the file as a kubelet with these feature `GATES` does, such as PodLevelResourceManagers=true"
	return cmd
}

// parseFlags validates the flags for migrating the file or directory at path. It sets o.isDir, the target o.to, and
// o.opts, the options for reading the source files. A directory is always migrated in place.
func (o *migrateOptions) parseFlags(r *input.Reader, path string) error {
	info, err := os.Stat(path)
	o.isDir = err == nil && path != input.Stdin && info.IsDir()
	if err := o.checkDestination(path); err != nil {
		return err
	}
	switch {
	case o.isDir && o.out != "":
		return errors.New("a directory is migrated with --in-place, not to --output")
	case o.isDir && o.to.Format != "":
		return errors.New("--format is for one file; a directory has files of several kinds")
	}
	if err := o.parseTarget(); err != nil {
		return err
	}
	if o.isDir {
		o.inPlace = true // after the checks above, only a dry run can lack --in-place
	}
	o.opts, err = o.fileFlags.kubeletOptions(r)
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
func (o *migrateOptions) parseTarget() (err error) {
	hasRelease, hasFormat := o.to.Release != "", o.to.Format != ""
	if hasRelease == hasFormat {
		return errors.New("give either --kubelet RELEASE or --format FORMAT")
	}
	if hasFormat {
		return checkValue("--format", o.to.Format, writableFormats())
	}
	o.to.Release, err = parseRelease(o.to.Release)
	if err != nil {
		return err
	}
	o.releases = []string{o.to.Release} // so that kubeletOptions checks --gates against the target release
	return nil
}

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
func (o *migrateOptions) run(cmd *cobra.Command, args []string) error {
	path := args[0]
	reader := new(rootFlag).newReader(cmd) // migrate has no --root
	if o.out == "json" && !o.json {        // in other commands, -o chooses the format of the answer
		printNote(cmd, `-o json names an output file called "json"; for an answer in JSON, use --json`)
	}
	if err := o.parseFlags(reader, path); err != nil {
		return err
	}
	files, err := o.convertAll(reader, path)
	if err != nil {
		return err
	}
	for _, f := range files {
		f.prepareForOutput(o.showSecrets)
	}
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	code, cause := o.writeIfAllowed(cmd, files)
	// A new error in a converted file does not prevent the write, but still fails the command.
	if code == exitGood && slices.ContainsFunc(files, (*migratedFile).hasNewError) {
		code = exitBad
	}
	err = o.printSummary(cmd, &migrateSummary{SchemaVersion: 1, DryRun: o.dryRun, Files: files}, code, cause)
	if note := o.noteOnNode(files); note != "" {
		printNote(cmd, note)
	}
	return err
}

// convertAll converts the file at path, or each state file in that directory, in memory. The failure of a file is
// recorded in its result. The error is only for a directory without state files.
func (o *migrateOptions) convertAll(reader *input.Reader, path string) (files []*migratedFile, err error) {
	for item := range reader.Expand([]string{path}) {
		stateFile, isStateFile := stateFileAt(item.Name)
		if o.isDir && !isStateFile { // for a directory without state files, Expand yields its other files, or an error
			return nil, asUndecided(fmt.Errorf("%q has no state files; name a file, or a kubelet's directory such as /var/lib/kubelet", path))
		}
		content, readErr := item.Load(nil)
		f := o.convertFile(item.Name, content.Bytes, readErr)
		if o.inPlace && isStateFile && readErr == nil {
			o.followRename(reader, f, stateFile, files)
		}
		files = append(files, f)
	}
	return files, nil
}

// prepareForOutput replaces the nil lists of f, so that JSON has [] instead of null. It also masks the values in the
// differences, unless showSecrets is set.
func (f *migratedFile) prepareForOutput(showSecrets bool) {
	f.Gates, f.Losses, f.Gaps = orEmpty(f.Gates), orEmpty(f.Losses), orEmpty(f.Gaps)
	f.Findings, f.Then = orEmpty(f.Findings), orEmpty(f.Then)
	f.Differences = output.MaskChanges(f.Differences, showSecrets)
}

// writeIfAllowed writes the converted files, unless this is a dry run or checkCanWrite forbids it. It returns the exit
// code so far, and the error to print, if any.
func (o *migrateOptions) writeIfAllowed(cmd *cobra.Command, files []*migratedFile) (code exitCode, cause error) {
	code, cause = o.checkCanWrite(files)
	if o.dryRun {
		return code, cause
	}
	if code != exitGood {
		return code, errors.Join(cause, errors.New("nothing was written"))
	}
	if err := o.writeMigrated(cmd, files); err != nil {
		return exitUndecided, err
	}
	return exitGood, nil
}

// checkCanWrite decides whether the converted files may be written. They may if every conversion has succeeded, and
// either nothing is lost or --allow-loss is given. code is exitGood in that case, and otherwise the exit code of the
// command. cause is the error to print if a loss forbids the write.
func (o *migrateOptions) checkCanWrite(files []*migratedFile) (code exitCode, cause error) {
	for _, f := range files {
		code = assess.Worse(code, f.code)
		if f.code != exitGood {
			continue
		}
		if f.losesData() && !o.allowLoss {
			code, cause = exitBad, lossError(files)
		}
	}
	return code, cause
}

// hasNewError reports whether the converted file has an error that its source did not have.
func (f *migratedFile) hasNewError() bool {
	return slices.ContainsFunc(f.Then, func(x kubelet.Finding) bool { return x.Severity == kubelet.SeverityError })
}

// writeMigrated writes the converted files, and records the outcome in each. It skips those that the target release
// does not read, and those that would be replaced by the same content.
func (o *migrateOptions) writeMigrated(cmd *cobra.Command, all []*migratedFile) error {
	var changes []rewrite.File
	var changed []*migratedFile
	for _, f := range all {
		replacesSource := o.inPlace && f.Out == f.File // false if the target reads the file under another name
		upToDate := f.Same && replacesSource
		targetReadsIt := f.Unused == ""
		if targetReadsIt && !upToDate {
			changes = append(changes, rewrite.File{Path: f.Out, Old: f.old, New: f.new, Why: "ckpt migrate for kubelet " + f.Release})
			changed = append(changed, f)
		}
	}
	err := o.writeFiles(cmd, changes)
	for i, c := range changes {
		f := changed[i]
		f.Written, f.Restored, f.Backup = c.Written, c.Restored, c.Backup
		if err != nil && !c.Written {
			f.Error = err.Error()
		}
	}
	return err
}

// convertFile converts blob, the content of the file at path, for the target release or format. It writes nothing. If
// reading the file failed with readErr, or if the conversion fails, the result has that error and its exit code.
func (o *migrateOptions) convertFile(path string, blob []byte, readErr error) *migratedFile {
	f := &migratedFile{File: path, Out: o.out, old: blob}
	if o.inPlace {
		f.Out = path
	}
	if readErr != nil {
		f.Error, f.code = readErr.Error(), exitUndecided
		return f
	}
	opts := optionsFor(path, blob, o.opts)
	f.source = kubelet.Judge(blob, opts)
	migration, err := kubelet.Migrate(blob, o.to, opts)
	if err != nil {
		o.recordFailure(f, err)
		return f
	}
	f.Kind, f.From, f.To, f.Release = migration.Kind, migration.From, migration.To, migration.Release
	f.Same, f.Verdict = migration.Same, migration.Answer.Verdict
	f.Losses, f.Gaps = migration.Losses, migration.Gaps
	f.Differences, f.new = migration.Changes(), migration.Bytes
	for gate, isOn := range sorted.All(migration.Gates) {
		if isOn {
			f.Gates = append(f.Gates, gate)
		}
	}
	// The summary lists the errors and warnings of the source file, and then the findings that only the result has.
	isInfo := func(x kubelet.Finding) bool { return x.Severity == kubelet.SeverityInfo }
	f.Findings = slices.DeleteFunc(migration.Source.Findings, isInfo)
	f.Then = migration.Findings
	f.writerGates = migration.Gates
	f.result = kubelet.Judge(f.new, kubelet.Options{Kind: f.Kind, Releases: []string{f.Release}})
	if len(f.Losses) > 0 {
		o.findBetterGates(f, opts)
	}
	return f
}

// findBetterGates tries the migration of f with each setting of the target's feature gates, and records the first that
// loses least. opts are the options for reading the source.
func (o *migrateOptions) findBetterGates(f *migratedFile, opts kubelet.Options) {
	fewest := len(f.Losses)
	for _, setting := range f.result.Kubelets { // the settings with fewer gates come first
		to := kubelet.Target{Release: f.Release, Format: o.to.Format, Gates: map[string]bool{}}
		maps.Copy(to.Gates, o.to.Gates)
		maps.Copy(to.Gates, setting.Gates)
		if m, err := kubelet.Migrate(f.old, to, opts); err == nil && len(m.Losses) < fewest {
			fewest = len(m.Losses)
			f.betterGates, f.betterGatesKeepAll = setting.Gates, fewest == 0 && len(m.Gaps) == 0
		}
	}
}

// recordFailure records in f the error err from kubelet.Migrate, and the exit code for it. The code is 1 if the file is
// broken or does not suit the target, and 3 for any other error.
//
// One case is not a failure: the target release does not have this kind of state file at all. In a migration in place,
// such a file is left as it is, and its content counts as lost.
func (o *migrateOptions) recordFailure(f *migratedFile, err error) {
	_, targetHasNoFormat := errors.AsType[*kubelet.TargetError](err)
	_, sourceIsBroken := errors.AsType[*kubelet.BrokenError](err)
	_, isRefused := errors.AsType[*kubelet.RefusedError](err)
	_, needsContainers := errors.AsType[*kubelet.ContainersError](err)
	if sourceIsBroken && f.source.Kind != kubelet.Unknown && format.IsCorruptOrDamaged(f.source.State) {
		f.fix = "to repair the file first, run: ckpt fix " + termtext.ShellPath(f.File)
		if pipename.Is(f.File) {
			f.fix = "save the input as a file, and repair that file with ckpt fix"
		}
	}
	_, isStateFile := stateFileAt(f.File)
	targetIsRelease := o.to.Format == ""
	releaseHasNoSuchFile := targetHasNoFormat && targetIsRelease && isStateFile
	switch {
	case releaseHasNoSuchFile && o.inPlace:
		f.Kind = f.source.Kind
		f.markUnusedAndLost(err.Error())
	case targetHasNoFormat, sourceIsBroken, isRefused:
		f.Error, f.code = err.Error(), exitBad
	case needsContainers && o.containers == "":
		f.Error, f.code = err.Error()+`: give --containers, as "crictl ps -a -o json" prints them`, exitUndecided
	default:
		f.Error, f.code = err.Error(), exitUndecided
	}
}
