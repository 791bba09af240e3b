package command

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// destination is where repair, migrate and adopt put their result, and how they report it.
type destination struct {
	console
	out                   string
	inPlace, dryRun, json bool
}

func (o *destination) addFlags(cmd *cobra.Command) {
	o.addColorFlag(cmd)
	f := cmd.Flags()
	f.BoolVar(&o.inPlace, "in-place", false, "replace files, and keep the old ones as FILE.ckpt-backup-TIME")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show what would change")
	f.BoolVar(&o.json, "json", false, "report as JSON")
}

// addFileFlags defines the flags of a deprecated command that rewrites the file at a PATH: --in-place, --dry-run,
// --json, --no-color, --show-secrets and --output.
func (o *destination) addFileFlags(cmd *cobra.Command) {
	o.addFlags(cmd)
	showSecretsFlag(cmd, &o.showSecrets)
	cmd.Flags().StringVarP(&o.out, "output", "o", "", "write the result to `FILE`; - for standard output")
}

// checkDestination fails unless the flags say where to put the result for the input file at path: --output or
// --in-place, but not both, or only --dry-run. It changes an --output such as /dev/stdout to "-".
func (o *destination) checkDestination(path string) error {
	switch name := fileDescriptorName(o.out); name {
	case "": // an ordinary file
	case "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1", "/proc/thread-self/fd/1", fmt.Sprintf("/proc/%d/fd/1", os.Getpid()):
		o.out = input.Stdin
	default:
		return fmt.Errorf("%q is an open file, which is not replaced: give -o - or a file's own name", o.out)
	}
	source, _ := os.Stat(path) // if either file is missing, SameFile is false
	target, _ := os.Stat(o.out)
	switch {
	case !o.dryRun && o.out != input.Stdin && os.SameFile(source, target):
		return fmt.Errorf("%q is the file itself: give --in-place to replace it", o.out)
	case o.out != "" && o.inPlace:
		return errors.New("--output and --in-place exclude each other")
	case o.inPlace && path == input.Stdin:
		return errors.New("standard input cannot be replaced: give -o FILE")
	case o.out == "" && !o.inPlace && !o.dryRun:
		return errors.New("nothing says where to write: give -o FILE, --in-place or --dry-run")
	}
	return nil
}

// fileDescriptorName follows the symbolic links from path, and returns the first that names a file descriptor, such as
// /dev/stdout; "" if none does. Replacing the file behind a descriptor would drop what others have written there.
func fileDescriptorName(path string) string {
	names := regexp.MustCompile(`^/dev/std(in|out|err)$|^/(dev|proc/.+)/fd/\d+$`)
	for range 40 { // as many links as Linux follows
		path = filepath.Clean(path)
		if names.MatchString(path) {
			return path
		}
		to, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(to) {
			to = filepath.Join(filepath.Dir(path), to)
		}
		path = to
	}
	return ""
}

// writeFiles replaces the files with --in-place. Otherwise it writes the only file to --output, which may be standard
// output. An output that is a kubelet's state file gets the same precautions as a replacement. The outcome is recorded
// in files.
func (o *destination) writeFiles(cmd *cobra.Command, files []rewrite.File) error {
	if o.inPlace || len(files) == 0 {
		return repair.Write(cmd.Context(), "", files)
	}
	f := &files[0]
	f.Path, f.Old = o.out, nil
	if o.out == input.Stdin {
		_, err := cmd.OutOrStdout().Write(f.New)
		f.Written = err == nil
		return err
	}
	if _, err := os.Lstat(o.out); err == nil {
		old, err := new(input.Reader).ReadFile(o.out, nil)
		if err != nil {
			return err
		}
		f.Old = orEmpty(old.Bytes)
	}
	if _, isStateFile := rewrite.KubeletDir(o.out); isStateFile {
		return repair.Write(cmd.Context(), "", files)
	}
	return rewrite.WriteOutput(f)
}

// summary is the report of the deprecated repair, migrate or adopt. Scripts depend on its JSON fields.
type summary interface{ writeText(*page.Page) }

// printSummary prints s as text or JSON, on standard error if the resulting file went to standard output. It returns an
// error that ends the command with the exit code, and with cause as its message if that is not nil.
func (o *destination) printSummary(cmd *cobra.Command, s summary, code exitCode, cause error) (err error) {
	w := cmd.OutOrStdout()
	if o.out == input.Stdin && !o.dryRun {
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

func addChanges(rows *output.Rows, changes []kubelet.Change) {
	for _, c := range changes {
		rows.Add("change", c.Path+": "+cmp.Or(c.Old, `""`)+" → "+cmp.Or(c.New, `""`))
	}
}

func addFindings(rows *output.Rows, label string, findings []kubelet.Finding) {
	for _, f := range findings {
		rows.Add(label, f.Message+" ["+f.Code+"]")
	}
}

// orEmpty returns a copy of list that is not nil, so that JSON has [] instead of null.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }

// optionsFor returns opts adjusted to the file at path, whose content is blob. It sets the file name, and spells the
// policy as that kind of file does: "static" for CPUs, "Static" for memory.
func optionsFor(path string, blob []byte, opts kubelet.Options) kubelet.Options {
	opts.Policy = policyAsSpelledBy(opts.Policy, judgeBytes(path, blob, opts).Kind)
	return withFileName(opts, path)
}
