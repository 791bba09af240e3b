package repair

import (
	"bytes"
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// Scope is what a plan covers: the whole node, files that the user has named, or the undo of the last fix.
type Scope int

// The scopes differ in how the changes are chosen. A job carries them all out in the same way.
const (
	WholeNode Scope = iota
	NamedFiles
	LastFix // the plan undoes the last fix
)

// Outlook is what the kubelet will do with the planned files, from best to worst.
type Outlook int

// The outlooks. WillFail is better than WillHarm, because a kubelet that does not start leaves running pods alone.
const (
	WillRun Outlook = iota
	Unsure
	WillFail
	WillHarm
)

// isWorseThan reports whether o is a worse result of the kubelet's start than other.
func (o Outlook) isWorseThan(other Outlook) bool { return o > other }

// Plan is what a job writes, and what that means for the kubelet.
type Plan struct {
	Scope Scope
	Dir   string // the directory of ckpt-fix.log, as this process reaches it
	Files []rewrite.File
	// Refusal says why the files may not be written.
	Refusal Refusal
	// Risks say what running pods may lose if the kubelet starts with the planned files. Harm is the same for the current files.
	Risks, Harm []assess.Risk
	// Accepted are the risks that the user has accepted, in this run or in the interrupted run that it finishes. Prepare sets it.
	Accepted []assess.Risk
	Outlook  Outlook
	// FilesOutcome is what ckpt verify says about named files after the fix.
	FilesOutcome assess.Outcome
	// Awaits are the changes of the node that the files are meant for. The operator has yet to make them.
	Awaits Changes
	// Live is set if pods were running when the plan was made. Their containers may change, so writeFiles plans again,
	// except at boot.
	Live bool
	// Containers lists the Guaranteed pods and their running containers; see guaranteedContainers. NoRuntime is set if the
	// container runtime could not be asked about containers that have exited.
	Containers []Container
	NoRuntime  bool
	// Busy says why pods may be running. It is nil if no pod is running.
	Busy error
	// Booted is when the node was booted, or the zero time if that is unknown.
	Booted time.Time

	// onNode is set if Dir is the directory of the kubelet that uses the files. For oldLogDir, see [rewrite.Dir].
	onNode    bool
	oldLogDir string
	// fileRisks are the risks that come from the named files themselves, whoever starts the kubelet.
	fileRisks []assess.Risk
	// namesSeveralFiles is set if Assessment is about the whole node, but only FilesOutcome is what the user has asked about.
	namesSeveralFiles bool
	// after is the assessment of the whole node with the planned files. It may be nil.
	after *assess.Result
	// ownFlags are the flags with which a suggested command reads the whole node with its own settings.
	ownFlags assess.NodeFlags
	// releaseFlag is the --kubelet that such a command needs, or "".
	releaseFlag string
	// again reads the node again, and plans the same changes. It is nil for a whole node, whose changes are chosen anew.
	again func(context.Context) (Plan, error)
	// onceStopped plans for the same snapshot as if the kubelet had been stopped. It is nil if no kubelet runs.
	onceStopped func(context.Context) (Plan, error)
	// kubeletRuns is set if a kubelet was running when the plan was made.
	kubeletRuns bool
	// beforeStop is the whole node as it was read while a kubelet ran. It is nil if none ran.
	beforeStop *node.Snapshot
	// unsettled is set if the kubelet may be in the middle of admitting or removing a pod.
	unsettled bool
	// recovery are the steps that ckpt verify advises for the installed kubelet and the current files.
	recovery []string

	// The remaining fields are for the report. Assessment is nil unless the Scope is WholeNode.
	Assessment *assess.Fix
	Items      []Item
	Notes      []string
	// Unlogged maps the path of a file to a backup that ckpt-fix.log does not list, which an undo cannot verify.
	Unlogged map[string]string
	// MissingDirs maps the path of a file in Unlogged to its directory, if that does not exist.
	MissingDirs map[string]string
}

// Item is one file in a plan as it is shown to the user: a file that changes, or a named one that stays as it is.
type Item struct {
	remedy.Change
	Path string // the path to write; empty if the file does not change
	Left string // what remains wrong if the file cannot be fixed; completes "FILE is …"
	// Foreign is set if the file is not a kubelet's state file, so that fixing the node would not help.
	Foreign bool
}

// Container is a running container and its CPUs. Without a Name, it stands for the pod itself.
type Container struct{ Pod, Name, CPUs string }

// unchecked is the risk of a start that ckpt could not simulate.
var unchecked = []assess.Risk{{Kind: assess.MissingEvidence, Doubt: true, Text: "ckpt could not check whether pods keep their assignments"}}

// Refused reports whether the files may not be written.
func (p *Plan) Refused() bool { return p.Refusal != NotRefused }

// startHarmsPods reports whether the kubelet harms pods when it starts with the planned files. It assumes that all prerequisites are met.
func (p *Plan) startHarmsPods() bool {
	return p.after != nil && outlookOf(p.after.WithPrerequisitesMet()) == WillHarm
}

// isConfirmedBy reports whether newer, a plan made after reading the node again, is still the plan p that the user agreed to.
// newer must not be refused, and must change the same files, for the same reasons and with the same losses. It must not expect
// the kubelet's start to fail or to harm pods either, unless p expected as much.
func (p *Plan) isConfirmedBy(newer Plan) bool {
	// A change from WillRun to Unsure is tolerated, because ckpt can observe less once the kubelet has been stopped.
	outlookIsWorse := newer.Outlook.isWorseThan(p.Outlook) && newer.Outlook != Unsure
	if newer.Refused() || newer.Awaits != p.Awaits || outlookIsWorse || p.missesRiskOf(newer) {
		return false
	}
	return slices.EqualFunc(newer.Files, p.Files, func(a, b rewrite.File) bool {
		return a.Path == b.Path && a.Why == b.Why && reflect.DeepEqual(a.Cost, b.Cost)
	})
}

// isSameAs reports whether newer confirms p, and also shows the same changes of content. The files' bytes may still differ,
// because a running kubelet goes on writing entries that neither plan changes.
func (p *Plan) isSameAs(newer Plan) bool {
	if !p.isConfirmedBy(newer) {
		return false
	}
	return slices.EqualFunc(p.Items, newer.Items, func(a, b Item) bool {
		if bytes.Equal(a.Old, b.Old) && bytes.Equal(a.New, b.New) {
			return true
		}
		sameEffect := func(a, b remedy.Step) bool { return slices.Equal(a.Effect, b.Effect) }
		return slices.EqualFunc(remedy.WithAccounts(a.Change).Steps, remedy.WithAccounts(b.Change).Steps, sameEffect)
	})
}

// mayGiveWayTo reports whether a job may carry out newer in place of p without asking the user again. A plan that differs
// from p must be for the same directory and node, take nothing from any pod, and expect no worse start of the kubelet.
func (p *Plan) mayGiveWayTo(newer Plan) bool {
	mayHarm := newer.Refused() || newer.isLossy() || newer.Outlook.isWorseThan(p.Outlook) || p.missesRiskOf(newer)
	return p.isConfirmedBy(newer) || (!mayHarm && newer.Dir == p.Dir && newer.Awaits == p.Awaits)
}

// isLossy reports whether pods may lose something by any of the planned files.
func (p *Plan) isLossy() bool {
	return slices.ContainsFunc(p.Files, func(f rewrite.File) bool { return f.Cost != nil })
}

// missesRiskOf reports whether newer predicts harm to pods that p has not named.
func (p *Plan) missesRiskOf(newer Plan) bool {
	isPredicted := func(r assess.Risk) bool { return !r.Doubt }
	return slices.ContainsFunc(assess.NewRisks(newer.Risks, p.Risks), isPredicted)
}
