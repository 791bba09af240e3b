package repair

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// NamedFile is a file that the user has named, with the change that its judgement has chosen. Change.File is that name.
type NamedFile struct {
	remedy.Change
	Foreign   bool // the file is not a state file of the kubelet
	NeedsNode bool // the file has no node, so some of the flags could not be checked
	// MayKeepEdit is set if a refusal should say how to keep an edit of the file, provided that its node allows that.
	MayKeepEdit bool

	owner  owner
	path   string // the path at which this process reaches the file, without links
	onNode string // the path by which a kubelet knows the file, if one does
	// isUnfit is set if the file's own change is not enough for its node.
	isUnfit bool
}

// ForFiles plans the changes of named files, and writes nothing. files must not be empty.
//
// Files of the same node are assessed together. If their own changes are not enough, they get the changes that the node's plan
// has for them. That needs a command for each node, so with several nodes such a file is left as it is. The plan's forecast is
// then for this machine, because a job can stop and start only this machine's kubelet.
func ForFiles(ctx context.Context, r Request, files []NamedFile) (Plan, error) {
	distinct, err := locateOnce(r.Where, files)
	if err != nil {
		return Plan{}, err
	}
	var owners []owner
	filesOf := map[owner][]NamedFile{}
	for _, f := range distinct {
		owners = collections.AppendUnique(owners, f.owner)
		filesOf[f.owner] = append(filesOf[f.owner], f)
	}
	if i := slices.IndexFunc(owners, func(o owner) bool { return o.local }); i > 0 {
		owners[0], owners[i] = owners[i], owners[0]
	}
	plan, err := r.planFor(ctx, owners[0], filesOf[owners[0]])
	if err != nil {
		return Plan{}, err
	}
	isUnfit := func(f NamedFile) bool { return f.isUnfit }
	if len(owners) == 1 && !r.Reseal && slices.ContainsFunc(filesOf[owners[0]], isUnfit) {
		r.Where.Root, r.Where.Only = owners[0].root, ""
		r.files = collections.MapSlice(distinct, func(f NamedFile) string { return path.Base(f.onNode) })
		return r.planFromNode(ctx)
	}
	for _, o := range owners[1:] {
		other, err := r.planFor(ctx, o, filesOf[o])
		if err != nil {
			return Plan{}, err
		}
		plan.merge(other)
	}
	plan.again = func(ctx context.Context) (Plan, error) { return ForFiles(ctx, r, files) }
	return plan, nil
}

// locateOnce finds the owner of each file, and leaves out further names of the same file. Hard links count as separate files,
// because a write replaces only one of them.
func locateOnce(where host.Options, files []NamedFile) (distinct []NamedFile, err error) {
	for _, f := range files {
		f.owner, f.onNode, err = ownerOf(where, f.File)
		if err != nil {
			return nil, err
		}
		f.path, err = resolvePath(where.Root, f.File)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(distinct, func(earlier NamedFile) bool { return rewrite.IsSamePlace(earlier.path, f.path) })
		switch {
		case i < 0:
			distinct = append(distinct, f)
		case f.owner.isNode && !distinct[i].owner.isNode: // only this name shows that a kubelet uses the file
			distinct[i] = f
		}
	}
	return distinct, nil
}

// planFromNode reads the node, and returns the part of its plan that is for r.files.
func (r Request) planFromNode(ctx context.Context) (Plan, error) {
	snap, err := host.Read(ctx, r.Where)
	if err != nil {
		return Plan{}, err
	}
	plan, err := ForNode(ctx, r, snap)
	plan.again = r.planFromNode
	return plan, err
}

// merge adds the files of another owner to the plan.
func (p *Plan) merge(other Plan) {
	if len(p.Files) == 0 && len(other.Files) > 0 { // a kubelet whose files do not change must not be restarted
		*p, other = other, *p
	}
	p.Files = append(p.Files, other.Files...)
	p.Items = append(p.Items, other.Items...)
	p.Notes = append(p.Notes, other.Notes...)
	p.fileRisks = append(p.fileRisks, other.fileRisks...)
	p.Refusal = cmp.Or(p.Refusal, other.Refusal)
	p.FilesOutcome = assess.Worse(p.FilesOutcome, other.FilesOutcome)
}

// planFor plans the changes of files that have the same owner.
func (r Request) planFor(ctx context.Context, o owner, files []NamedFile) (Plan, error) {
	plan := Plan{Scope: NamedFiles, Dir: o.dir, Outlook: Unsure, Risks: unchecked, Harm: unchecked}
	if o.isNode {
		plan.onNode, plan.oldLogDir = true, oldLogDir(o.root, node.DeviceFile)
		if err := r.assessOnNode(ctx, &plan, o.root, files); err != nil {
			return Plan{}, err
		}
		plan.Refusal = r.refusalOf(&plan)
	}
	for _, f := range files {
		if f.NeedsNode {
			plan.FilesOutcome = assess.Worse(plan.FilesOutcome, assess.Unknown)
		}
		if f.Steps != nil {
			root, name := r.Where.Root, f.File
			if o.isNode { // the log must know the file by one name, however the user has reached it
				root, name = o.root, f.onNode
			}
			if err := plan.addChange(root, name, f.Change); err != nil {
				return Plan{}, err
			}
			continue
		}
		item := Item{Change: f.Change, Foreign: f.Foreign}
		if refusal := f.Change.Refusal; refusal != nil {
			item.Left = strings.TrimSuffix(refusal.Condition+": "+refusal.Cause, ": ")
		}
		plan.Items = append(plan.Items, item)
	}
	if len(plan.Files) == 0 {
		plan.Harm = plan.Risks
	}
	return plan, nil
}

// assessOnNode gives the plan its forecast, risks and outcome. It may replace a file's change by a refusal. It looks at the
// whole node even with --only, because the simulation of one manager does not compare its file with the running containers.
func (r Request) assessOnNode(ctx context.Context, plan *Plan, root string, files []NamedFile) error {
	v, err := r.readViews(ctx, root)
	if err != nil {
		return err
	}
	var ofEdits []*assess.Result
	for i := range files {
		f := &files[i]
		if !assess.Covers(v.next.snap, f.onNode) {
			continue
		}
		question := v.next.options
		question.File = path.Base(f.onNode)
		if refusal := f.Change.Refusal; refusal != nil {
			if f.MayKeepEdit {
				refusal.Alternative = assess.AdviceToKeepEdit(v.next.snap, question)
			}
			if refusal.WayOut == nil && !r.Reseal {
				refusal.WayOut = []string{r.adviceToAskNode(question)}
			}
			f.isUnfit = true
			continue
		}
		ofFile, err := assess.AtNextStart(withChanges(v.next.snap, files), question)
		if err != nil {
			return err
		}
		f.isUnfit = ofFile.Outcome == assess.Bad
		r.addFileResult(plan, f, ofFile)
		if reseals(f.Change) {
			ofEdits = append(ofEdits, ofFile)
		}
	}
	ofNode, err := assess.AtNextStart(withChanges(v.next.snap, files), v.next.options)
	if err != nil {
		return err
	}
	plan.setForecast(v, ofNode)
	for _, ofFile := range ofEdits {
		plan.fileRisks = append(plan.fileRisks, assess.RisksOfEdit(ofFile, ofNode)...)
	}
	plan.Risks = append(plan.Risks, plan.fileRisks...)
	return nil
}

// addFileResult adds to the plan what ofFile, the assessment of f after its change, means for the user. It refuses the change
// if the file stays bad without any step, or if a resealed edit would stop the kubelet.
func (r Request) addFileResult(plan *Plan, f *NamedFile, ofFile *assess.Result) {
	snap, name := ofFile.Snapshot, ofFile.Options.File
	askNode := r.adviceToAskNode(ofFile.Options)
	isAccepted := r.acceptsHarmOf(ofFile, f.Steps != nil || slices.Contains(snap.Resealed, name))
	switch {
	case reseals(f.Change) && ofFile.Main.Stops:
		refusal := remedy.NotResealed(ofFile.FaultOfEdit())
		refusal.Alternative = "if your edit is not the cause, revert the edit; then, " + askNode
		f.refuse(refusal)
	case reseals(f.Change): // the risks of an edit depend on the whole node, so the caller adds them
	case isAccepted:
		plan.fileRisks = append(plan.fileRisks, ofFile.Risks()...)
	case ofFile.Outcome == assess.Bad && f.Steps == nil:
		refusal := &remedy.Refusal{Condition: "intact, but it does not fit its node", Cause: ofFile.InOneLine(), WayOut: []string{askNode}}
		if f.MayKeepEdit {
			refusal.Alternative = assess.AdviceToKeepEdit(snap, ofFile.Options)
		}
		f.refuse(refusal)
		plan.Notes = append(plan.Notes, assess.NotesOnResealed(snap, []remedy.Change{{File: name}})...)
	case ofFile.Outcome == assess.Bad:
		plan.Notes = append(plan.Notes, "after this fix, "+ofFile.InOneLine()+"; "+askNode)
	case ofFile.Outcome == assess.Unknown:
		plan.Notes = append(plan.Notes, f.File+": "+ofFile.InOneLine())
	}
	if ofFile.FoundNothingWrong() {
		plan.Notes = append(plan.Notes, ofFile.Main.Notes...) // they say if another file stops the kubelet
	}
	if !isAccepted {
		plan.FilesOutcome = assess.Worse(plan.FilesOutcome, ofFile.Outcome)
	}
}

// adviceToAskNode advises ckpt verify for the whole node. A plain ckpt fix might refuse.
func (r Request) adviceToAskNode(o assess.Options) string {
	command := "sudo ckpt verify" + o.Flags.String()
	if len(r.Where.Versions) > 0 {
		command += " --kubelet " + termtext.ShellWord(r.Where.Versions[0])
	}
	return "to see the steps that repair the node, run: " + command
}

// withChanges returns the node as if the changes of its files had been written.
func withChanges(snap *node.Snapshot, files []NamedFile) *node.Snapshot {
	changed := startup.Files{}
	for _, f := range files {
		if f.Steps != nil {
			changed[path.Base(f.onNode)] = f.New
		}
	}
	return afterWriting(snap, changed)
}

func (f *NamedFile) refuse(refusal *remedy.Refusal) {
	name := f.File
	f.Change = remedy.Change{Refusal: refusal}
	f.File = name
}

func reseals(c remedy.Change) bool {
	return slices.ContainsFunc(c.Steps, func(s remedy.Step) bool { return s.Does == remedy.Reseal })
}
