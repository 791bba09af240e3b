package assess

import (
	"bytes"
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// FaultOfEdit says why the kubelet does not start with a resealed file. r is the result of [AtNextStart] for that file.
func (r *Result) FaultOfEdit() string {
	for _, p := range decisiveProblems(r.Main.found) {
		// The usual words for these causes blame the machine or the kubelet.
		lacksCPUs := p.Cause == problem.CPUsLost || p.Cause == problem.CPUsNew || p.Cause == problem.HalfWritten
		if lacksCPUs && len(p.CPUs) > 0 {
			cpus := cpusPhrase(p.CPUs)
			return "the kubelet will not start, because neither a pod nor the shared pool has " + cpus + "; add " + cpus + " to defaultCpuSet"
		}
	}
	return "with the edit, " + r.InOneLine()
}

// RisksOfEdit returns what running pods may lose by a resealed file, the worst risk first. ofFile and ofNode are the results
// of [AtNextStart] for that file and for the whole node.
func RisksOfEdit(ofFile, ofNode *Result) []Risk {
	file, snap := ofFile.Options.File, ofFile.Snapshot
	// If another fault stops the kubelet, admission is checked when that fault is repaired.
	risks := filter(ofNode.Risks(), func(r Risk) bool { return r.Kind == AtAdmission })
	risks = append(risks, ofFile.Risks()...)
	for _, m := range ofFile.Mismatches {
		// The kubelet moves an intruder within the shared pool, so it loses nothing. No edit can take a plugin away.
		if m.Kind == holdings.Intruder || m.Kind == holdings.PluginGone {
			continue
		}
		mismatch := Risk{Kind: LostAssignments, File: file, Pods: []string{m.Pod}, Text: ofFile.WithPodNames(m.Finding.Message)}
		if !mismatch.isCoveredBy(risks) {
			risks = append(risks, mismatch)
		}
	}
	// The cgroups show neither devices nor claims, so nothing would reveal a missing entry.
	kind := snap.Verdict(file).Kind
	if (kind == kubelet.Device || kind == kubelet.DRA) && snap.Running.HasRunningPods() {
		text := "ckpt cannot check that the file still lists every running pod, and unlisted pods " + problem.Loss(file)
		risks = append(risks, Risk{Kind: LostAssignments, File: file, Text: text})
	}
	return risks
}

// AdviceToKeepEdit returns [Result.KeepEdit] for a node whose files are not to be repaired in any other way.
func AdviceToKeepEdit(snap *node.Snapshot, o Options) string {
	r, err := AtNextStart(snap, o)
	if err != nil {
		return ""
	}
	r.noteReseal()
	return r.KeepEdit
}

// noteReseal mentions ckpt fix --reseal for the files with which it works. The normal repair would discard a deliberate edit,
// and so would a kubelet that reads the file's other half.
func (r *Result) noteReseal() {
	command, at, root := r.mainChecker().command, atFiles, ""
	if command.canFixNamedDir() { // the edit was made in that directory
		at, root = inNamedDir, command.Dir.Path
	}
	var paths string
	var isRisky bool
	for _, f := range kubelet.Files() {
		if risks, works := r.tryReseal(f); works {
			paths += " " + termtext.ShellPath(path.Join(root, path.Join("/", f.Path(r.Snapshot.RootDir))))
			isRisky = isRisky || len(risks) > 0
		}
	}
	if paths == "" {
		return
	}
	intro, args := remedy.ToKeepEdit, " --reseal"+paths
	if isRisky {
		intro, args = "to keep your own edit, at a risk to running pods, run: ", " --reseal --allow-loss"+paths
	}
	if len(r.Snapshot.Releases) == 1 { // ckpt fix takes only one release
		args += " --kubelet " + command.versionAsked(r.Snapshot.Releases[0])
	}
	r.KeepEdit = command.whereToStep(at) + intro + command.fix(at, args).Run
}

// tryReseal reports whether ckpt fix --reseal keeps an edit of the file f that would otherwise be lost, and at which risks.
func (r *Result) tryReseal(f kubelet.File) (risks []Risk, works bool) {
	name := path.Base(f.Name)
	if !r.Options.asksAboutFile(name) || !r.mayBeEdited(name) {
		return nil, false
	}
	file := remedy.NewSingleFile(r.Snapshot.Files[name], kubelet.Options{FileName: name}, edits.File{Kind: f.Kind})
	if refusal := file.Reseal(true /* checkedOnNode */); refusal != nil || file.Steps == nil {
		return nil, false
	}
	if plan := r.mainChecker().fixPlan(); plan != nil && !plan.Lossy() && bytes.Equal(plan.Input.Files[name], file.New) {
		return nil, false // the normal repair has the same result
	}
	resealed := node.WithFiles(r.Snapshot, startup.Files{name: file.New})
	ofFile, err := AtNextStart(resealed, Options{File: name})
	if err != nil || ofFile.Main.Stops || (ofFile.Outcome == Unknown && !ofFile.FoundNothingWrong()) {
		return nil, false
	}
	ofNode, err := AtNextStart(resealed, Options{})
	if err != nil {
		return nil, false
	}
	return RisksOfEdit(ofFile, ofNode), true
}

// mayBeEdited reports whether a state file has content that its checksums do not confirm. Some kubelets write files without a
// checksum, so such a file counts only if it causes a problem.
func (r *Result) mayBeEdited(name string) bool {
	v := r.Snapshot.Verdict(name)
	if _, exists := r.Snapshot.Files[name]; !exists || (v.Content != nil && format.AllMatch(v.Checksums)) {
		return false
	}
	causesProblem := slices.ContainsFunc(r.Main.Problems, func(p Problem) bool { return p.File == name })
	return causesProblem || v.State == kubelet.StateCorrupt || finding.First(v.Findings, finding.HalvesDiffer) != nil
}
