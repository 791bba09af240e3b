package repair

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// ForNode plans the fix of a whole node, and writes nothing. snap is the node that was read with r.Where. The plan has the
// files to write, what the kubelet will do with them, and what pods would lose if it started without them.
func ForNode(ctx context.Context, r Request, snap *node.Snapshot) (Plan, error) {
	v, err := r.viewsOf(ctx, r.Where, snap)
	if err != nil {
		return Plan{}, err
	}
	// Plan as if the last start had not failed. Another start shows whether the kubelet still fails, and why.
	v = v.with(withoutOutage)
	plan, err := r.planForNode(ctx, v)
	if err != nil {
		return plan, err
	}
	if snap.Kubelet.Running && (plan.Live || snap.Running.Idle()) { // pods that have yet to return may need a file too
		plan.unsettled = snap.Running.MayBeChanging()
		plan.onceStopped = func(ctx context.Context) (Plan, error) {
			return r.planForNode(ctx, v.with(node.WithKubeletStopped))
		}
		plan = plan.withChangesAfterStop(ctx)
	}
	if len(plan.Files) == 0 && snap.Kubelet.Outage != node.NoOutage {
		// There is nothing to fix, but the kubelet is down. Assess the node with its outage, so that the report agrees with ckpt verify.
		plan.Assessment.Before, err = assess.Node(ctx, snap, plan.Assessment.Before.Options)
	}
	return plan, err
}

func withoutOutage(snap *node.Snapshot) *node.Snapshot {
	cleared := *snap
	cleared.Kubelet.Outage = node.NoOutage
	return &cleared
}

// planForNode chooses the changes for the node that the user asks about, and adds the forecast for the whole node. It fails
// if the node cannot be assessed.
func (r Request) planForNode(ctx context.Context, v views) (Plan, error) {
	root, snap := r.Where.Root, v.asked.snap
	o := assess.FixOptions{Flags: v.asked.options.Flags, PodList: r.Where.Pods, Versions: r.Where.Versions,
		AllowLoss: r.AllowLoss, Boot: r.Boot, Files: r.files, Dir: r.Dir}
	fix, err := assess.PlanFix(ctx, snap, o)
	switch {
	case err != nil:
		return Plan{}, err
	case fix.Before.Denied != "": // the path of an essential file that only root may read
		return Plan{}, fmt.Errorf("%s cannot be read: permission denied; try again with sudo", fix.Before.Denied)
	case fix.Undecided() != nil: // evidence is missing, so the kubelet's start cannot be simulated
		return Plan{}, fix.Undecided()
	}
	plan := Plan{Assessment: fix, onNode: true, oldLogDir: oldLogDir(root, node.DeviceFile), namesSeveralFiles: len(r.files) > 1}
	if plan.namesSeveralFiles {
		plan.FilesOutcome, err = fix.After.OutcomeOfFiles(r.files)
		if err != nil {
			return Plan{}, err
		}
	}
	if err := plan.forecastForNode(ctx, v); err != nil {
		return Plan{}, err
	}
	for _, f := range kubelet.Files() {
		if change := fix.Plan.Change(filepath.Base(f.Name)); change != nil {
			if err := plan.addChange(root, f.Path(snap.RootDir), *change); err != nil {
				return Plan{}, err
			}
		}
	}
	plan.Dir, err = resolvePath(root, snap.Dir)
	if err != nil && len(plan.Files) > 0 { // the directory is required only if there are files to write
		return Plan{}, err
	}
	plan.Refusal = r.refusalOf(&plan)
	return plan, nil
}

// forecastForNode records what the kubelet will do with the changes of p.Assessment. It also records what running pods may
// lose without them, which decides whether a job may start the kubelet when it has written nothing.
func (p *Plan) forecastForNode(ctx context.Context, v views) error {
	fix := p.Assessment
	assessed := map[*node.Snapshot]*assess.Result{}
	if fix.Before.Options.File == "" { // the answer for one file says nothing about the others
		assessed[v.asked.snap] = fix.Before
	}
	for _, each := range []view{v.own, v.next} {
		if assessed[each.snap] != nil {
			continue
		}
		result, err := assess.Node(ctx, each.snap, each.options)
		if err != nil {
			return err
		}
		assessed[each.snap] = result
	}
	after := fix.After
	if assessed[v.next.snap] != fix.Before {
		ofWholeNode, err := assess.Review(assessed[v.next.snap], fix.Plan)
		if err != nil {
			return err
		}
		after = ofWholeNode.After
	}
	p.setForecast(v, after)
	own := assessed[v.own.snap]
	p.Harm = own.Risks()
	p.recovery = slices.Concat(own.Main.Fix, own.Main.NotesOnUndoneEdits())
	return nil
}

// setForecast records what the kubelet will do with the planned files. after is the assessment of v.next with those files.
func (p *Plan) setForecast(v views, after *assess.Result) {
	snap := after.Snapshot
	p.after = after
	p.Outlook = outlookOf(after)
	p.Risks = after.Risks()
	p.Awaits = v.changes
	p.kubeletRuns = v.own.snap.Kubelet.Running
	if p.kubeletRuns {
		p.beforeStop = v.own.snap
	}
	p.ownFlags, p.releaseFlag = v.own.options.Flags, after.KeptReleaseFlag()
	p.Live = snap.Running.HasRunningPods()
	p.NoRuntime = snap.Gaps.Has(gap.Runtime)
	p.Containers = guaranteedContainers(snap)
	p.Busy = checkNoPodsRun(snap)
	p.Booted = snap.Booted
}

// outlookOf maps an assessment to what the kubelet will do: fail, run, harm pods, or unsure.
func outlookOf(r *assess.Result) Outlook {
	switch {
	case r.Main.Stops: // the kubelet exits during its start
		return WillFail
	case r.SparesRunningPods():
		return WillRun
	case r.Main.Outcome == assess.Bad:
		return WillHarm
	}
	return Unsure
}

// checkNoPodsRun returns nil only if the snapshot proves that no pod runs. It returns an error if pods run, or if the snapshot has
// a gap (something that could not be read) where the pods or the cgroups should be.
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

// addChange plans to write a change to a path on the node at root. A change that affects pods gets a Cost that lists
// them. That list stays empty if the old file is too damaged to name all of them (c.Unread).
func (p *Plan) addChange(root, path string, c remedy.Change) error {
	path, err := resolvePath(root, path)
	if err != nil {
		return err
	}
	file := rewrite.File{Path: path, Old: c.Old, New: c.New, Why: c.What(), Basis: c.Basis(), Resealed: reseals(c), LogDir: p.Dir}
	if c.AffectsPods() {
		file.Cost = &rewrite.Cost{}
		if !c.Unread {
			for _, lost := range c.Loses {
				file.Cost.Pods = append(file.Cost.Pods, lost.Pod)
			}
		}
	}
	p.Files = append(p.Files, file)
	p.Items = append(p.Items, Item{Change: c, Path: path})
	return nil
}

// resolvePath returns the absolute, link-free path at which this process reaches path on the node at root.
func resolvePath(root, path string) (string, error) { return (&input.Reader{Root: root}).Resolve(path) }
