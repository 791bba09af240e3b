package assess

import (
	"context"
	"path"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Result is the assessment of a node.
type Result struct {
	Snapshot *node.Snapshot
	Options  Options
	Outcome  Outcome
	// Answers has one for each release that was simulated, the oldest first.
	Answers []Answer
	// Releases are the simulated releases. The list is empty if all known releases were simulated.
	Releases []string
	// AnyRelease is set if the node's release is unknown, so that all were simulated.
	AnyRelease bool
	// Main is the answer that decides the outcome. If the outcome depends on the node's release, and that is unknown,
	// Main is a separate answer with an empty Release.
	Main *Answer
	// Denied is the path of a configuration or state file that ckpt has no permission to read. It is set only if the
	// outcome is unknown.
	Denied string

	Report
	// Warnings are the findings with severity warning that no answer mentions.
	Warnings []kubelet.Finding
	// Mismatches are the containers that differ from their assignments.
	Mismatches []Mismatch
	// Notes apply to every release.
	Notes []string
	// Unchanged are the simulated starts without the changes in Options.Settings.
	Unchanged []startup.Result
	// KeepEdit is the alternative advice for an operator who has edited a file on purpose. It may be empty.
	KeepEdit string

	withPrerequisites *Result // caches WithPrerequisitesMet
}

// Patience is the time limit that callers should set on the search for what has damaged a state file.
const Patience = 5 * time.Second

// Node simulates the next start of the kubelet on the node in snap, and returns whether it starts, what pods lose, and
// what to do about it. ctx only limits the search for what damaged a state file.
func Node(ctx context.Context, snap *node.Snapshot, o Options) (*Result, error) {
	return evaluate(snap, o, func(q startup.Input) *remedy.Plan {
		plan, err := remedy.Find(ctx, q)
		if err != nil { // the simulated start fails likewise, and reports it
			return nil
		}
		return &plan
	})
}

// evaluate simulates the start of each selected release on a snapshot, and assembles the answers into a result.
// find plans the repair of a start that has problems.
func evaluate(snap *node.Snapshot, o Options, find func(startup.Input) *remedy.Plan) (*Result, error) {
	o.Flags.assumesDefaults = snap.DefaultConfigNote != ""
	atStart := withoutDeletedFiles(withDerivedSettingsGap(snap, o), false /* isReconfigured */) // the node as its kubelet will find it
	in := atStart.Input
	in.Releases = releasesToSimulate(snap)
	starts, err := startup.Start(in)
	if err != nil {
		return nil, err
	}
	r := &Result{Snapshot: snap, Options: o, Releases: in.Releases, AnyRelease: len(in.Releases) == 0}
	r.Mismatches = slices.Concat(findMismatches(snap, o.File), findGonePlugins(snap, o.File), findBadClaims(snap, o.File))
	for i, start := range starts {
		planned := len(o.Settings) > 0 || isOtherRelease(snap, start.Release)
		s := &Scenario{Node: atStart, Start: start, Find: find, Options: o, Planned: planned,
			undeleted: snap, mismatched: len(r.Mismatches) > 0}
		hasDerivationGap := len(atStart.Gaps) > len(snap.Gaps)
		if hasDerivationGap && s.settings().Unreadable { // this release fails, whatever the distribution derives
			s.Node = withoutDeletedFiles(snap, false /* isReconfigured */)
			starts[i] = s.simulateStart().Start
		}
		if asksToReconfigureTalos(snap, o, start.Release) {
			s.Node = withoutDeletedFiles(s.Node, true /* isReconfigured */)
			starts[i] = s.simulateStart().Start // never nil, because the simulation above has succeeded
		}
		r.Answers = append(r.Answers, qualifiedAnswerFor(s))
	}
	r.Main = r.mainAnswer()
	r.Outcome = r.Main.Outcome
	if g := snap.Gaps.Denied(); g != nil && r.Outcome == Unknown {
		r.Denied = g.Path
	}
	if len(o.Settings) > 0 { // for comparison, also simulate the starts without the --set changes
		unchanged := in
		unchanged.Config, unchanged.Gaps = snap.Configured, snap.Gaps
		r.Unchanged, err = startup.Start(unchanged)
		if err != nil {
			return nil, err
		}
		for i, start := range r.Unchanged {
			r.Unchanged[i] = newChecker(r.Answers[i].scenario).amendedStartWithoutSettings(start)
		}
	}
	// Even a brief result needs the report for --strict, which depends on its warnings, and to show mismatches.
	if o.Strict || !o.Brief || len(r.Mismatches) > 0 {
		in.Files = r.mainChecker().filesInUse()
		r.buildReport(in, starts)
	}
	if !o.Brief && len(o.Settings) == 0 {
		r.noteReseal()
	}
	for _, a := range r.Answers {
		advice := slices.Concat(a.Fix, a.Costs, a.Notes, []string{a.Next, a.WithSpecs, r.KeepEdit})
		r.Notes = addOnce(r.Notes, NoteOnSubstituteName(snap, advice...))
	}
	// With --strict, warnings make the outcome bad. It stays unknown if ckpt was denied access to a file that it needs.
	if o.Strict && len(r.Warnings) > 0 && r.Denied == "" {
		r.Outcome = Bad
	}
	return r, nil
}

// mainAnswer returns the answer that decides the outcome, which is normally the worst one.
//
// If the node's release is unknown and the releases have different outcomes, it returns a separate answer that says
// so. An answer about a broken file comes before that, because a broken file is worth reporting whatever the release is.
func (r *Result) mainAnswer() *Answer {
	outcomesDiffer := slices.ContainsFunc(r.Answers, func(a Answer) bool { return a.Outcome != r.Answers[0].Outcome })
	if !r.AnyRelease || !outcomesDiffer {
		return r.worstAnswer()
	}
	if a := r.newestAnswerOnBrokenFile(); a != nil {
		return a
	}
	return dependsOnRelease(r.worstAnswer())
}

// worstAnswer returns the answer with the worst outcome. Among equally bad ones, it returns that of the node's own
// release, or else the newest.
func (r *Result) worstAnswer() *Answer {
	worst := &r.Answers[0]
	for i := 1; i < len(r.Answers); i++ {
		newer := &r.Answers[i]
		isEquallyBad := newer.Outcome == worst.Outcome
		isWorse := !isEquallyBad && Worse(worst.Outcome, newer.Outcome) == newer.Outcome
		worstIsOwnRelease := worst.Release == r.Snapshot.Kubelet.Release
		if isWorse || (isEquallyBad && !worstIsOwnRelease) {
			worst = newer
		}
	}
	return worst
}

// newestAnswerOnBrokenFile returns the answer of the newest release that has a problem with a broken state file, or nil.
func (r *Result) newestAnswerOnBrokenFile() *Answer {
	isAboutBrokenFile := func(p Problem) bool { return p.File != "" && r.Snapshot.IsBroken(p.File) }
	for i, a := range slices.Backward(r.Answers) {
		if slices.ContainsFunc(a.Problems, isAboutBrokenFile) {
			return &r.Answers[i]
		}
	}
	return nil
}

// Covers reports whether the state file at the given path can be judged in the context of the node snap. That needs
// three things: the snapshot has the file or knows that it is missing, the kubelet uses this very path, and its configuration
// or release is known.
func Covers(snap *node.Snapshot, file string) bool {
	name := path.Base(file)
	_, found := snap.Files[name]
	wasLookedFor := !snap.NoDir && (snap.Only == "" || snap.Only == kubelet.KindOfName(name))
	isMissing := wasLookedFor && snap.IsMissing(name)
	used := slices.ContainsFunc(kubelet.Files(), func(f kubelet.File) bool { return f.Path(snap.RootDir) == file })
	knowsConfigOrRelease := !snap.Gaps.Has(gap.Config) || !snap.Gaps.Has(gap.Release)
	return (found || isMissing) && used && knowsConfigOrRelease
}

// UncheckedRejections returns the reasons for which the simulated releases can reject a pod, and which ckpt does not
// simulate.
func (r *Result) UncheckedRejections() []string {
	var releases []string
	for _, a := range r.Answers {
		releases = append(releases, a.Release)
	}
	return config.UncheckedRejections(releases)
}

// RefusesManifest reports whether the kubelet of the main answer refuses the manifest at this path.
func (r *Result) RefusesManifest(path string) bool {
	ch, file := r.mainChecker(), secret.Path(path)
	for _, copies := range ch.Node.Specs.ManifestCopies { // refusedManifests leaves out backups such as api.yaml.bak
		if slices.ContainsFunc(copies.Files, func(c inventory.ManifestCopy) bool { return c.File == file && c.IsRefusedBy(ch.settings()) }) {
			return true
		}
	}
	return slices.ContainsFunc(ch.refusedManifests(), func(m inventory.InvalidManifest) bool { return m.File == file })
}

// BySimulationAlone returns a copy of the result whose answers rest only on the simulation, and do not take the running
// kubelet as proof of a successful start. It is for a caller that has other evidence of a failed start.
func (r *Result) BySimulationAlone() *Result {
	doubted := *r
	doubted.Answers = slices.Clone(r.Answers)
	for i := range doubted.Answers {
		a := &doubted.Answers[i]
		if a.Basis == ByRunningKubelet {
			a.Basis = BySimulation
			a.FirstLine = answerer{newChecker(a.scenario)}.firstLine(a)
		}
		if r.Main == &r.Answers[i] {
			doubted.Main = a
		}
	}
	return &doubted
}
