package assess

import (
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// AtNextStart assesses a node whose files are already chosen, so it does not search for a repair.
//
// It takes the kubelet to be stopped. While a kubelet runs, ckpt excuses a mismatch between a file and a container as a pod
// that is still starting. That would hide the effect of an edit.
//
// The specs stay as they are in snap, because a running kubelet has applied every change of a manifest. Once that kubelet has
// stopped, a changed manifest counts as a risk. So a caller that will stop it must pass the result of [node.WithKubeletStopped].
func AtNextStart(snap *node.Snapshot, o Options) (*Result, error) {
	stopped := node.WithKubeletStopped(snap)
	stopped.Specs = snap.Specs
	stopped.Kubelet.Outage = node.NoOutage
	if stopped.Running != nil {
		// ckpt also excuses mismatches shortly after a write. The risks of an edit must not depend on when it was made.
		stopped.Running.Changed = time.Time{}
	}
	o.Brief = true
	withoutRepair := func(startup.Input) *remedy.Plan { return nil }
	return evaluate(stopped, o, withoutRepair)
}

// IsForOtherRelease reports whether the user has named another release than the installed one. If the installed version is
// not known, the named release is taken to be the installed one.
func IsForOtherRelease(snap *node.Snapshot) bool {
	isOther := func(release string) bool { return isOtherRelease(snap, release) }
	return snap.Kubelet.Version != "" && slices.ContainsFunc(snap.Releases, isOther)
}

// InOneLine returns the answer and its causes as a clause, such as "the kubelet will not start: …". It leaves out the
// problems that would show only after a repair.
func (r *Result) InOneLine() string {
	if r.Outcome != Bad {
		return "the kubelet" + strings.TrimSuffix(r.Main.SentenceWithReasons, ".")
	}
	var clauses []string
	for _, p := range decisiveProblems(r.Main.found) {
		described := r.mainChecker().describe(p)
		if p.Stops {
			clauses = addOnce(clauses, described.Message())
		} else if !r.Main.Stops {
			clauses = addOnce(clauses, described.lossOnceStarted())
		}
	}
	if r.Main.Stops {
		return "the kubelet " + NotStarting(r.Main.ByChance) + ": " + strings.Join(clauses, "; ")
	}
	return strings.Join(clauses, "; ")
}

// VerifyCommand returns the command that asks about the whole node of r, which may be nil.
func (r *Result) VerifyCommand() string {
	if r == nil {
		return "sudo ckpt verify"
	}
	return r.mainChecker().command.verify()
}

// KeptReleaseFlag returns the user's --kubelet with a space before it, if a check of the stopped kubelet needs that flag.
func (r *Result) KeptReleaseFlag() string {
	return r.mainChecker().command.keptReleaseFlag(r.Main.Release)
}

// EditsGivenFlags reports whether a step of the result changes what the user has given as --kubelet-flags.
func (r *Result) EditsGivenFlags() bool {
	return r.Options.Flags.Kubelet != nil && slices.ContainsFunc(r.Main.Actions, Action.editsFlag)
}

// OutcomeOfFiles returns the worst outcome of the named state files on the node of r.
func (r *Result) OutcomeOfFiles(files []string) (Outcome, error) {
	worst := Good
	if r.Outcome == Good { // it may be so only because the user has accepted a loss
		return worst, nil
	}
	for _, file := range files {
		question := r.Options
		question.File = file
		ofFile, err := AtNextStart(r.Snapshot, question)
		if err != nil {
			return Unknown, err
		}
		worst = Worse(worst, ofFile.Outcome)
	}
	return worst, nil
}
