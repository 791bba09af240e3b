package repair

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// ForNode plans the fix of a whole node from its snapshot, and writes nothing. The plan has the files to write below
// root, what the kubelet will do with them, and what pods would lose if it started without them.
func ForNode(ctx context.Context, root string, snap *node.Snapshot, o assess.FixOptions) (Plan, error) {
	// Plan as if the last start had not failed. Another start shows whether the kubelet still fails, and why.
	restarted := *snap
	restarted.Kubelet.Outage = node.NoOutage
	p, err := planForNode(ctx, root, &restarted, o)
	if err == nil && len(p.Files) == 0 && snap.Kubelet.Outage != node.NoOutage {
		p.Assessment.Before, err = assess.Node(ctx, snap, p.Assessment.Before.Options) // as ckpt verify answers
	}
	return p, err
}

// planForNode returns the plan for fixing the whole node at root: the files to write, what the kubelet will do with them,
// and what pods would lose if it started without them. It fails if the node cannot be assessed. The caller has cleared
// snap.Kubelet.Outage, so that the failure of an earlier start does not affect the plan.
func planForNode(ctx context.Context, root string, snap *node.Snapshot, o assess.FixOptions) (Plan, error) {
	fix, err := assess.PlanFix(ctx, snap, o)
	switch {
	case err != nil:
		return Plan{}, err
	case fix.Before.Denied != "":
		return Plan{}, fmt.Errorf("%s cannot be read: permission denied; try again with sudo", fix.Before.Denied)
	case fix.Undecided() != nil:
		return Plan{}, fix.Undecided()
	}
	p := Plan{
		Assessment:   fix,
		Refusal:      refusalOf(fix, o),
		OtherRelease: fix.Planned,
		Outlook:      outlookOf(fix.After),
		Live:         snap.Running.HasRunningPods(),
		NoRuntime:    snap.Gaps.Has(gap.Runtime),
		Containers:   guaranteedContainers(snap),
		Busy:         checkNoPodsRun(snap),
		Booted:       snap.Booted,
	}
	for _, f := range kubelet.Files() {
		if c := fix.Plan.Change(filepath.Base(f.Name)); c != nil {
			if err := p.addChange(root, f.Path(snap.RootDir), *c); err != nil {
				return Plan{}, err
			}
		}
	}
	writes := len(p.Files) > 0
	p.Dir, err = resolvePath(root, snap.Dir)
	if err != nil && writes {
		return Plan{}, err
	}

	// Harm concerns the installed kubelet, even if the plan is for another release.
	installed := fix.Before
	if p.OtherRelease {
		own := *snap
		own.Releases = nil
		installed, err = assess.Node(ctx, &own, assess.Options{Brief: true})
		if err != nil {
			return Plan{}, err
		}
	}
	lossAccepted := o.AllowLoss && !writes && !p.OtherRelease
	switch {
	case installed.Main.Stops, installed.SparesRunningPods(), lossAccepted:
		// Harm stays nil. A kubelet that fails to start leaves the running pods alone too.
	case installed.Main.Outcome == assess.Bad:
		p.Harm = errors.New("the kubelet" + strings.TrimSuffix(installed.Main.SentenceWithReasons, "."))
	case p.Busy != nil:
		p.Harm = errUnchecked
	}
	return p, nil
}

// outlookOf maps an assessment to what the kubelet will do: fail, run, harm pods, or unsure.
func outlookOf(r *assess.Result) Outlook {
	switch {
	case r.Main.Stops:
		return WillFail
	case r.SparesRunningPods():
		return WillRun
	case r.Main.Outcome == assess.Bad:
		return WillHarm
	}
	return Unsure
}

// checkNoPodsRun returns an error unless it is known that no pod runs.
func checkNoPodsRun(snap *node.Snapshot) error {
	if g := snap.Gaps.Find(gap.Pods); g != nil {
		return g.Err
	}
	if g := snap.Gaps.Find(gap.Cgroups); g != nil {
		return fmt.Errorf("ckpt cannot tell whether pods are running: %w", g.Err)
	}
	if !snap.Running.Idle() {
		return errors.New("pods are running")
	}
	return nil
}

// guaranteedContainers returns a summary of what runs in the Guaranteed pods. refreshPlan compares two such summaries, to
// see whether anything has changed while the kubelet was being stopped.
//
// The list is flat, so that slices.Equal can compare it. Each pod has one entry without a container name, so that a pod
// without running containers counts too. An entry for each of its running containers follows. The result is nil if no
// Guaranteed pod runs, or if the running pods are not known.
func guaranteedContainers(snap *node.Snapshot) (all []Container) {
	if !snap.Running.HasRunningPods() {
		return nil
	}
	for _, pod := range snap.Running.Pods { // only the Guaranteed pods; the others are in Running.Shared
		all = append(all, Container{Pod: pod.UID})
		for _, c := range pod.Containers {
			if c.Runs {
				all = append(all, Container{Pod: pod.UID, Name: c.Name, CPUs: c.CPUs.String()})
			}
		}
	}
	return all
}

// ForFiles returns an empty plan for state files whose node is not known. The caller adds the files with AddFile. Without
// the node, ckpt cannot check what a start of the kubelet would do to pods, and the plan's Harm says so.
func ForFiles() Plan { return Plan{Scope: NamedFiles, Harm: errUnchecked} }

// AddFile adds the fix of one state file to the plan. blob is the file's content, and path is its path on the node at root.
// The fix undoes damage, and converts the file for releases if any are given.
//
// If there is no fix, the file is still listed in p.Items. The item's field Left then says what remains wrong with it, if
// anything.
func (p *Plan) AddFile(ctx context.Context, root, path string, blob []byte, releases []string) error {
	if c := remedy.FindForFile(ctx, filepath.Base(path), blob, releases); c != nil {
		c.File = path
		if err := p.addChange(root, path, *c); err != nil {
			return err
		}
		p.Dir = filepath.Dir(p.Files[0].Path)
		return nil
	}
	item := Item{Change: remedy.Change{File: path}}
	v := kubelet.Judge(blob, kubelet.Options{FileName: path, Releases: releases})
	item.Foreign = slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Code == finding.NotACheckpoint.Code })
	fault := slices.IndexFunc(v.Findings, func(f kubelet.Finding) bool { return f.Severity == kubelet.SeverityError })
	switch {
	case format.IsCorruptOrDamaged(v.State):
		item.Left = string(v.State) + ", and could not be restored"
	case fault >= 0 && len(releases) == 0:
		item.Left = "left as it is: " + v.Findings[fault].Message
	case len(releases) > 0 && slices.ContainsFunc(v.Kubelets, func(a kubelet.Answer) bool { return a.Verdict != kubelet.Accepted }):
		item.Left = "from another release, and contains data that kubelet " + releases[0] + " does not support"
	}
	p.Items = append(p.Items, item)
	return nil
}

// Undo returns a plan that takes back the last fix on the node at opts. If the parameter only is "", the plan covers all
// state files; otherwise it covers just the file at that path. If the log of fixes has nothing to undo, the plan's Unlogged
// lists the backups that the log does not know.
func Undo(opts host.Options, only string) (p Plan, err error) {
	p = Plan{Scope: LastFix, Harm: errUnchecked}
	if only == "" {
		p.Dir, err = resolvePath(opts.Root, host.ReadLayout(opts).Dir)
	} else {
		only, err = resolvePath(opts.Root, only)
		p.Dir = filepath.Dir(only)
	}
	if _, statErr := os.Stat(p.Dir); err != nil || errors.Is(statErr, os.ErrNotExist) {
		return p, err
	}
	dir := rewrite.Open(p.Dir)
	dir.Root = opts.Root
	p.Files, err = dir.PlanUndo(only)
	if err == nil && len(p.Files) == 0 {
		p.Unlogged, err = dir.UnloggedBackups(only)
	}
	for _, f := range p.Files {
		p.Items = append(p.Items, Item{Change: remedy.Change{File: filepath.Base(f.Path), New: f.New}, Path: f.Path})
	}
	return p, err
}

// addChange plans to write a change to a path on the node at root. A lossy change gets a Cost that lists the affected
// pods. That list stays empty if the old file is too damaged to name all of them (c.Unread).
func (p *Plan) addChange(root, path string, c remedy.Change) error {
	path, err := resolvePath(root, path)
	if err != nil {
		return err
	}
	file := rewrite.File{Path: path, Old: c.Old, New: c.New, Why: c.What(), Basis: c.Basis()}
	if c.Lossy() {
		file.Cost = &rewrite.Cost{}
		for _, h := range c.Loses {
			if !c.Unread {
				file.Cost.Pods = append(file.Cost.Pods, h.Pod)
			}
		}
	}
	p.Files = append(p.Files, file)
	p.Items = append(p.Items, Item{Change: c, Path: path})
	return nil
}

// resolvePath returns the absolute, link-free path at which this process reaches path on the node at root.
func resolvePath(root, path string) (string, error) { return (&input.Reader{Root: root}).Resolve(path) }
