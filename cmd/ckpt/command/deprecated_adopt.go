package command

import (
	"errors"
	"fmt"
	"maps"
	"path"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

type adoptOptions struct {
	nodeFlags
	destination
}

func newAdopt(env Env) *cobra.Command {
	o := adoptOptions{nodeFlags: nodeFlags{whole: true}}
	cmd := &cobra.Command{
		Use:   "adopt [flags] --kubelet RELEASE (--dry-run | --in-place)",
		Short: "Adapt state files to a changed machine, if pods keep all that they hold",
		Args:  noPaths("adopt"),
		RunE:  func(cmd *cobra.Command, _ []string) error { return o.run(cmd, env) },
	}
	o.nodeFlags.addFlags(cmd)
	o.destination.addFlags(cmd)
	cmd.Flags().Lookup("kubelet").Usage = "the `RELEASE` that should start, such as 1.37"
	return cmd
}

func (o *adoptOptions) run(cmd *cobra.Command, env Env) error {
	switch {
	case o.inPlace == o.dryRun:
		return errors.New("want one of --dry-run and --in-place")
	case len(o.releases) != 1:
		return fmt.Errorf("give --kubelet once, got it %d times", len(o.releases))
	}
	if _, err := startReleases(o.releases); err != nil { // neither "current" nor "next"
		return err
	}
	w, err := o.where(cmd, nil)
	if err != nil {
		return err
	}
	snap, err := readNode(cmd.Context(), w)
	if err != nil {
		return err
	}
	q := snap.Input
	before, err := startup.Start(q)
	if err != nil {
		return undecided(err)
	}
	for _, g := range []*gap.Gap{before[0].Gap, q.Gaps.Find(gap.StateFile)} {
		if g != nil {
			return undecided(g.Err)
		}
	}

	s := &adoptSummary{SchemaVersion: 1, Release: q.Releases[0], DryRun: o.dryRun}
	code := exitGood
	var changes []rewrite.File
	var changed []*adoptedFile
	for _, name := range []string{startup.CPUManagerState, startup.MemoryManagerState} {
		if q.Only != "" && kubelet.KindOfName(name) != q.Only {
			continue
		}
		if q.Directories[name] {
			return undecided(fmt.Errorf("%q is a directory", path.Join(snap.HostDir, name)))
		}
		a, err := remedy.Adopt(q, name)
		f := &adoptedFile{File: name, Changes: orEmpty(a.Changes)}
		switch old, found := q.Files[name]; {
		case err != nil:
			return undecided(err)
		case a.Refusal == "":
			f.Adopted, f.Change, f.Before, f.After = true, a.Change, &a.Before, &a.After
			changes = append(changes, rewrite.File{Path: path.Join(snap.Dir, name), Old: old, New: a.Bytes, Why: "ckpt adopt", Basis: a.Change})
			changed = append(changed, f)
		case !found:
			f.Reason = "there is no such file"
		case a.Before.Starts:
			f.Reason = "the kubelet accepts it as it is"
		default:
			f.Refused, f.Reason, code = true, a.Refusal, exitBad
		}
		s.Files = append(s.Files, f)
	}

	var failure error
	if o.inPlace && code == exitGood {
		if failure = repair.Write(cmd.Context(), o.root, changes); failure != nil {
			code = exitUndecided
		}
	}
	q.Files = maps.Clone(q.Files)
	for i, c := range changes {
		f := changed[i]
		f.Backup, f.Restored = c.Backup, c.Restored
		if c.Written && !c.Restored {
			f.Out = c.Path
		}
		if failure == nil || f.Out != "" {
			q.Files[f.File] = c.New
		} else if !c.Restored {
			f.Error = failure.Error()
		}
	}
	after, err := startup.Start(q)
	if err != nil {
		return undecided(errors.Join(failure, err))
	}
	for _, a := range after {
		if a.Steps = orEmpty(a.Steps); a.Gates == nil {
			a.Gates = map[string]bool{}
		}
		s.Kubelets = append(s.Kubelets, adoptedStart{a, a.CPU, a.Memory})
	}
	return o.finish(cmd, env, s, code, failure)
}

type adoptSummary struct {
	SchemaVersion int            `json:"schemaVersion"`
	Release       string         `json:"release"`
	DryRun        bool           `json:"dryRun"`
	Files         []*adoptedFile `json:"files"`
	Kubelets      []adoptedStart `json:"kubelets"`
}

type adoptedFile struct {
	File     string           `json:"file"`
	Adopted  bool             `json:"adopted"` // or would be
	Change   string           `json:"change,omitempty"`
	Reason   string           `json:"reason,omitempty"`
	Refused  bool             `json:"refused"`
	Changes  []kubelet.Change `json:"changes"`
	Out      string           `json:"out,omitempty"`
	Backup   string           `json:"backup,omitempty"`
	Restored bool             `json:"restored,omitempty"`
	Error    string           `json:"error,omitempty"`
	Before   *startup.Result  `json:"before,omitempty"`
	After    *startup.Result  `json:"after,omitempty"`
}

type adoptedStart struct {
	startup.Result
	CPUState    *kubelet.CPUState    `json:"cpuState,omitempty"`
	MemoryState *kubelet.MemoryState `json:"memoryState,omitempty"`
}

func (s *adoptSummary) text(p *page.Page) {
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
		var rows summaryRows
		rows.addChanges(f.Changes)
		rows.add("written", f.Out)
		rows.add("backup", f.Backup)
		p.Answer(page.Strong, f.File+sentence+".", rows...)
	}
	for _, a := range s.Kubelets {
		if a.Error != "" {
			p.Answer(page.Bad, "kubelet "+a.Release+" will still not start.", page.Row{Label: "log", Text: a.Error})
		}
	}
}
