package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// adoptOptions are the flags of the deprecated ckpt adopt.
type adoptOptions struct {
	nodeFlags
	destination
}

func newAdopt(env Env) *cobra.Command {
	o := adoptOptions{nodeFlags: nodeFlags{readAllFiles: true}}
	o.env = env
	cmd := &cobra.Command{
		Use:   "adopt [flags] --kubelet RELEASE (--dry-run | --in-place)",
		Short: "Adapt state files to a changed machine, if pods keep all that they hold",
		Args:  noPaths,
		RunE:  o.run,
	}
	o.nodeFlags.addFlags(cmd)
	o.destination.addFlags(cmd)
	cmd.Flags().Lookup("kubelet").Usage = "the `RELEASE` that should start, such as 1.37"
	return cmd
}

// checkFlags requires exactly one of --dry-run and --in-place, and one release. The release must be given by its
// number, and not as "current" or "next".
func (o *adoptOptions) checkFlags() error {
	switch {
	case o.inPlace == o.dryRun:
		return errors.New("want one of --dry-run and --in-place")
	case len(o.releases) != 1:
		return fmt.Errorf("give --kubelet once, got it %d times", len(o.releases))
	}
	_, err := parseSimulatedReleases(o.releases)
	return err
}

// run runs the deprecated adopt: it adapts the CPU and memory files to the machine, and prints a summary. With
// --in-place it writes the adapted files, but none if any file cannot be adapted.
func (o *adoptOptions) run(cmd *cobra.Command, _ []string) error {
	if err := o.checkFlags(); err != nil {
		return err
	}
	where, err := o.hostOptions(cmd, nil /* settings */)
	if err != nil {
		return err
	}
	snap, err := readNode(cmd.Context(), where)
	if err != nil {
		return err
	}
	in := snap.Input
	// Start simulates one start for each release. checkFlags allows only one release, so before has one element.
	before, err := startup.Start(in)
	if err != nil {
		return asUndecided(err)
	}
	// No change can be planned if the simulation lacks a fact about the node, or if a state file is unreadable.
	if missing := cmp.Or(before[0].Gap, in.Gaps.Find(gap.StateFile)); missing != nil {
		return asUndecided(missing.Err)
	}

	result := &adoptSummary{SchemaVersion: 1, Release: in.Releases[0], DryRun: o.dryRun}
	changes, err := result.planChanges(snap)
	if err != nil {
		return asUndecided(err)
	}
	code := assess.Good
	var writeErr error
	anyIsRefused := slices.ContainsFunc(result.Files, func(f *adoptedFile) bool { return f.Refused })
	switch {
	case anyIsRefused: // no file changes, not even one that can be adapted
		code = exitBad
	case o.dryRun:
		in.Files = result.recordWrites(in.Files, changes, nil /* writeErr */)
	default:
		writeErr = repair.Write(cmd.Context(), o.root, changes)
		if writeErr != nil {
			code = exitUndecided
		}
		in.Files = result.recordWrites(in.Files, changes, writeErr)
	}

	// The summary also says whether the kubelet starts with the resulting files.
	after, err := startup.Start(in)
	if err != nil {
		return asUndecided(errors.Join(writeErr, err))
	}
	result.Kubelets = output.Starts(after)
	return o.printSummary(cmd, result, code, writeErr)
}

// planChanges works out how the CPU and memory files (with --only, one of them) must change to fit the node's machine,
// and records the outcome for each in s.Files. It returns the files to write, and writes nothing itself.
func (s *adoptSummary) planChanges(snap *node.Snapshot) (changes []rewrite.File, err error) {
	in := snap.Input
	for _, name := range []string{startup.CPUManagerState, startup.MemoryManagerState} {
		if in.Only != "" && kubelet.KindOfName(name) != in.Only {
			continue
		}
		if in.Directories[name] {
			return nil, fmt.Errorf("%q is a directory", path.Join(snap.HostDir, name))
		}
		adoption, err := remedy.Adopt(in, name)
		if err != nil {
			return nil, err
		}
		file := &adoptedFile{File: name, Changes: orEmpty(adoption.Changes)}
		old, found := in.Files[name]
		switch {
		case adoption.Refusal == "": // the file can be adapted
			file.Adopted, file.Change = true, adoption.Change
			file.Before, file.After = &adoption.Before, &adoption.After
			changes = append(changes, rewrite.File{
				Path: path.Join(snap.Dir, name), Old: old, New: adoption.Bytes, Why: "ckpt adopt", Basis: adoption.Change,
			})
		case !found:
			file.Reason = "there is no such file"
		case adoption.Before.Starts: // the kubelet already starts with the unchanged file
			file.Reason = "the kubelet accepts it as it is"
		default:
			file.Refused, file.Reason = true, adoption.Refusal
		}
		s.Files = append(s.Files, file)
	}
	return changes, nil
}

// recordWrites records in the summary whether each of changes was written, backed up or rolled back. changes come from
// planChanges, and writeErr is the error from writing them, or nil.
//
// files has the content of the node's state files, by name. The result is a copy with the changes applied, from which
// the caller simulates the kubelet's next start. After a failed write, only the changes that remain on disk are
// applied.
func (s *adoptSummary) recordWrites(files map[string][]byte, changes []rewrite.File, writeErr error) map[string][]byte {
	files = maps.Clone(files)
	var adopted []*adoptedFile // adopted[i] is the summary of changes[i]
	for _, file := range s.Files {
		if file.Adopted {
			adopted = append(adopted, file)
		}
	}
	for i, change := range changes {
		file := adopted[i]
		file.Backup, file.Restored = change.Backup, change.Restored
		switch {
		case change.Written && !change.Restored:
			file.Out = change.Path
			files[file.File] = change.New
		case writeErr == nil: // no write was tried, as in a dry run
			files[file.File] = change.New
		case !change.Restored: // the write failed at this file, or before it got there
			file.Error = writeErr.Error()
		}
	}
	return files
}

// adoptSummary is the report of ckpt adopt: what happened to each file, and how the kubelet starts afterwards.
type adoptSummary struct {
	SchemaVersion int            `json:"schemaVersion"`
	Release       string         `json:"release"`
	DryRun        bool           `json:"dryRun"`
	Files         []*adoptedFile `json:"files"`
	Kubelets      []output.Start `json:"kubelets"`
}

// adoptedFile says whether ckpt adopt adapted one state file to the machine, and how or why not.
type adoptedFile struct {
	File     string           `json:"file"`             // the name, without a directory
	Adopted  bool             `json:"adopted"`          // the file can be adapted; Out says whether it was written
	Change   string           `json:"change,omitempty"` // the adaptation in words
	Reason   string           `json:"reason,omitempty"` // why the file is not adapted
	Refused  bool             `json:"refused"`          // the kubelet does not start, and the file cannot be adapted
	Changes  []kubelet.Change `json:"changes"`          // the fields that change
	Out      string           `json:"out,omitempty"`    // the path of the file, if it was written and stays so
	Backup   string           `json:"backup,omitempty"`
	Restored bool             `json:"restored,omitempty"` // the write was rolled back
	Error    string           `json:"error,omitempty"`    // why the file was not written
	Before   *startup.Result  `json:"before,omitempty"`   // the simulated start with the old file; nil unless Adopted
	After    *startup.Result  `json:"after,omitempty"`    // the same with the adapted file
}

// writeText says for each file whether it was adapted, and how. It then names any kubelet that will still not start.
func (s *adoptSummary) writeText(p *page.Page) {
	for _, f := range s.Files {
		sentence := ": nothing to do, " + f.Reason
		switch {
		case f.Refused:
			sentence = " is not adopted, so nothing is written: " + f.Reason
		case f.Out != "":
			sentence = " is adopted (" + f.Change + ")"
		case f.Adopted:
			sentence = " can be adopted (" + f.Change + "), and is unchanged"
		}
		var rows output.Rows
		addChanges(&rows, f.Changes)
		rows.Add("written", f.Out)
		rows.Add("backup", f.Backup)
		p.Answer(page.Strong, f.File+sentence+".", rows...)
	}
	for _, a := range s.Kubelets {
		if a.Error != "" {
			p.Answer(page.Bad, "kubelet "+a.Release+" will still not start.", page.Row{Label: "log", Text: words.InOneLine(a.Error)})
		}
	}
}
