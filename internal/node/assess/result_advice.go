package assess

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Advice says what can be done about one problem, and how that affects pods.
type Advice struct {
	Code string `json:"code"` // of the finding
	// Path is the finding's path. It is set if several findings can have the same code.
	Path string `json:"path,omitempty"`
	// Releases are the releases that the advice applies to.
	Releases []string `json:"releases"`
	// File is the state file that the advice is about. It is empty for a problem of the configuration.
	File string `json:"file"`
	// Do is the smallest safe change, as an instruction for people.
	Do string `json:"do"`
	// Instead lists alternatives to Do.
	Instead []string `json:"instead"`
	// Drain is set if pods have assignments in the file, so that deleting it is safe only after a drain.
	Drain bool `json:"drain"`
	// Deleting says how deleting the file would affect pods.
	Deleting string `json:"deleting,omitempty"`
	// Lost are the assignments that pods would lose if the file were deleted.
	Lost []startup.Holder `json:"lost"`
	// Tool is the command that solves the problem without deleting the file, if there is one.
	Tool string `json:"tool,omitempty"`
}

// adviceFor returns the advice for JSON output on one problem: the instruction, its alternatives, and the cost of
// deleting the problem's file. If several releases have the problem, the advice is that of the newest. For a problem that
// is only a warning, the instruction is the hint of its finding.
func (r *Result) adviceFor(o *occurrence) Advice {
	advice := Advice{Code: o.Code, Path: o.DistinguishingPath(), Releases: o.releaseNames(), Instead: []string{}, Lost: []startup.Holder{}}
	actions, note := o.actionsAndNote()
	if note != "" {
		advice.Instead = []string{note}
	}
	if o.Warning {
		advice.Do = o.Finding.Hint
	} else {
		advice.Do = inOneLine(actions)
		if fix := findFirst(actions, func(a Action) bool { return a.Kind == RunFix && !a.Instead }); fix != nil {
			advice.Tool = fix.Command
		}
	}
	if isAboutStateFile := kubelet.KindOfName(o.File) != ""; isAboutStateFile {
		r.addCostOfDeleting(&advice, o)
	}
	return advice
}

// actionsAndNote returns the actions that solve the problem in the newest release that has it, and the note that goes
// with them. A problem without advice of its own, such as one that follows from another, gets the actions of the whole
// answer.
func (o *occurrence) actionsAndNote() (actions []Action, note string) {
	newest := o.answers[len(o.answers)-1]
	actions = newest.Actions
	for _, p := range newest.Problems {
		isSameProblem := p.Code == o.Code && p.File == o.File && p.DistinguishingPath() == o.DistinguishingPath()
		hasOwnAdvice := len(p.Actions) > 0 || p.note.text != ""
		if isSameProblem && hasOwnAdvice {
			// Several problems of one answer can match. The last one's actions count, and the last note that is not empty.
			actions = p.Actions
			if p.note.text != "" {
				note = p.note.String()
			}
		}
	}
	return actions, note
}

// addCostOfDeleting adds to the advice what pods would lose if the problem's state file were deleted, and whether the
// node would have to be drained first.
func (r *Result) addCostOfDeleting(ad *Advice, o *occurrence) {
	ad.File = o.File
	listed, readable := r.Snapshot.Holders(o.File)
	ad.Lost = append(ad.Lost, listed...)
	switch {
	case !readable && len(listed) == 0:
		ad.Drain, ad.Deleting = true, "the assignments in this file cannot be read, so assume that pods have some"
	case !readable:
		ad.Drain, ad.Deleting = true, problem.LossOf(len(listed), o.File)+"; the file is damaged, so more pods may be affected"
	case len(listed) > 0:
		ad.Drain, ad.Deleting = true, problem.LossOf(len(listed), o.File)
	case len(o.Pods) > 0:
		// The file is missing or lists no pod, but the problem's pods have assignments that it should list. A kubelet
		// without the file would not know those either, so they count as lost.
		ad.Lost = append(ad.Lost, o.Pods...)
		ad.Drain, ad.Deleting = true, problem.LossOf(len(o.Pods), o.File)
	default:
		ad.Drain, ad.Deleting = costOfDeletingEmptyFile(&r.Snapshot.Input, o.File)
	}
}

// costOfDeletingEmptyFile says how deleting a state file that lists no pod would affect pods. A drain is needed only if
// the node's other files suggest that the file should list a pod.
func costOfDeletingEmptyFile(in *startup.Input, file string) (needsDrain bool, cost string) {
	suspected := problem.SuspectedPods(in, file)
	if len(suspected) == 0 {
		return false, "nothing is lost: no pod has an assignment in this file"
	}
	what := "exclusive CPUs"
	if file == startup.MemoryManagerState {
		what = "guaranteed memory"
	}
	return true, "this file lists no pod, but the node's other files suggest that pod " + suspected[0].Pod + " has " + what
}
