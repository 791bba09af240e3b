package command

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// destination holds the flags that say where migrate writes its result, and how it reports that.
type destination struct {
	console
	out                   string // the path of --output, or stdoutPath
	inPlace, dryRun, json bool
}

func (o *destination) addFlags(cmd *cobra.Command) {
	o.addColorFlag(cmd)
	showSecretsFlag(cmd, &o.showSecrets)
	f := cmd.Flags()
	f.StringVarP(&o.out, "output", "o", "", "write the result to `FILE`; - for standard output")
	f.BoolVar(&o.inPlace, "in-place", false, "replace files, and keep the old ones as FILE.ckpt-backup-TIME")
	f.BoolVar(&o.dryRun, "dry-run", false, "show what would change, but write nothing")
	f.BoolVar(&o.json, "json", false, "print the answer as JSON")
}

// stdoutPath is the value of --output that stands for standard output.
const stdoutPath = "-"

// checkDestination checks that the flags say where to write the result for the input file at path. That takes either
// --output or --in-place; a dry run needs neither.
//
// It changes an --output such as /dev/stdout to "-", and refuses the name of any other file descriptor.
func (o *destination) checkDestination(path string) error {
	switch name := fileDescriptorName(o.out); name {
	case "": // an ordinary file
	case "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1", "/proc/thread-self/fd/1", fmt.Sprintf("/proc/%d/fd/1", os.Getpid()):
		o.out = stdoutPath
	default:
		return fmt.Errorf("%q is an open file, which is not replaced: give -o - or a file's own name", o.out)
	}
	switch {
	case o.out != "" && o.inPlace:
		return errors.New("--output and --in-place exclude each other")
	case o.inPlace && pipename.Is(path):
		return errors.New("a pipe or standard input cannot be replaced: give -o FILE")
	case o.out == "" && !o.inPlace && !o.dryRun:
		return errors.New("nothing says where to write: give -o FILE, --in-place or --dry-run")
	}
	return nil
}

// checkOutputIsNotSource refuses an --output that would replace or remove the input file at path.
func (o *destination) checkOutputIsNotSource(path string) error {
	switch {
	case o.out == "" || o.out == stdoutPath:
		return nil
	case rewrite.IsSameFile(path, o.out):
		return fmt.Errorf("%q is the file itself: give --in-place to replace it", o.out)
	case rewrite.IsTemporaryFileOf(path, o.out):
		return fmt.Errorf("writing %q would delete the source %q, because ckpt uses that name for a temporary file: choose another output", o.out, path)
	}
	return nil
}

// checkOutputSuits refuses an --output that has the kubelet's name for another kind of file, or is a link to such a name.
func (o *destination) checkOutputSuits(kind kubelet.Kind) error {
	linkTarget, _ := new(input.Reader).Resolve(o.out) // writeFiles reports a path that leads nowhere
	for _, f := range kubelet.Files() {
		name := filepath.Base(f.Name)
		if f.Kind != kind && (name == filepath.Base(o.out) || name == filepath.Base(linkTarget)) {
			return fmt.Errorf("%q cannot be the output: a kubelet expects its %s file in %s, but the source is its %s file", o.out, f.Kind, name, kind)
		}
	}
	return nil
}

// fileDescriptorName follows the symbolic links from path, and returns the first that names a file descriptor, such as
// /dev/stdout; "" if none does. Replacing the file behind a descriptor would drop what others have written there.
func fileDescriptorName(path string) string {
	descriptorName := regexp.MustCompile(`^/dev/std(in|out|err)$|^/(dev|proc/.+)/fd/\d+$`)
	for range 40 { // as many links as Linux follows
		path = filepath.Clean(path)
		if descriptorName.MatchString(path) {
			return path
		}
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(path), target)
		}
		path = target
	}
	return ""
}

// writeFiles writes the migrated files. With --in-place, it replaces each of the files, whose paths are below root.
// Otherwise there is at most one file, and it goes to --output, which may be standard output, a kubelet's state file or any
// other file. The elements of files are updated to say what was written and backed up.
//
// In a dry run, it writes nothing, and only checks the destination if the flags name one.
func (o *destination) writeFiles(cmd *cobra.Command, root string, files []rewrite.File) error {
	writeStateFiles := repair.Write // it refuses to write while the kubelet runs
	if o.dryRun {
		writeStateFiles = repair.CheckWrite
	}
	switch {
	case o.inPlace:
		return writeStateFiles(cmd.Context(), root, files)
	case len(files) == 0, o.out == "", o.out == stdoutPath && o.dryRun:
		return nil
	}
	file := &files[0]
	file.Path, file.Old = o.out, nil // a nil Old says that the output does not exist yet
	if o.out == stdoutPath {
		_, err := cmd.OutOrStdout().Write(file.New)
		file.Written = err == nil
		return err
	}
	dir, _ := filepath.Split(o.out)
	if _, err := os.Stat(dir + "."); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%q cannot be written, because the directory %q does not exist", o.out, filepath.Clean(dir))
	}
	if _, err := os.Lstat(o.out); !errors.Is(err, fs.ErrNotExist) { // Old must be the content that is replaced
		existing, err := new(input.Reader).ReadFile(o.out, nil)
		if err != nil {
			return err
		}
		file.Old = orEmpty(existing.Bytes) // not nil, even for an empty file
	}
	if _, isStateFile := rewrite.KubeletDir("" /* root */, o.out); isStateFile {
		return writeStateFiles(cmd.Context(), "" /* root */, files)
	}
	return rewrite.WriteOutput(file, o.dryRun)
}

// printSummary prints s as text or JSON, on standard error if the resulting file went to standard output. It returns an
// error that ends the command with the exit code, and with cause as its message if that is not nil.
func (o *destination) printSummary(cmd *cobra.Command, s *migrateSummary, code exitCode, cause error) (err error) {
	w := cmd.OutOrStdout()
	if o.out == stdoutPath && !o.dryRun {
		w = cmd.ErrOrStderr()
	}
	if o.json {
		err = output.WriteJSON(w, s)
	} else {
		p := page.New(o.env.Columns, o.reportOptions().Color)
		s.writeText(p)
		if o.dryRun {
			p.Prose("Nothing was written: this was a dry run.")
		}
		_, err = p.WriteTo(w)
	}
	switch {
	case err != nil:
		return asUndecided(errors.Join(cause, err))
	case cause != nil:
		return &exitError{code, cause}
	}
	return exitWith(code)
}

// orEmpty returns a copy of list that is not nil, so that JSON has [] instead of null.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }

// optionsFor returns opts adjusted to the file at path, whose content is blob. It sets the file name, and spells the
// policy as that kind of file does: "static" for CPUs, "Static" for memory.
func optionsFor(path string, blob []byte, opts kubelet.Options) kubelet.Options {
	opts.Policy = judgement.PolicyAsSpelledBy(opts.Policy, judgeBytes(path, blob, opts).Kind)
	return withFileName(opts, path)
}
