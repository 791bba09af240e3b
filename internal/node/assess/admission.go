package assess

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Readmission is a running pod that the start of a kubelet stops or moves.
type Readmission struct {
	Release string `json:"release"`
	Name    string `json:"name,omitempty"`
	admission.Loss
}

// restart admits the pods again after the subject's start, once.
func (s *Scenario) restart() *admission.Outcome {
	if s.readmitted == nil {
		s.readmitted = new(admission.Outcome)
		if s.Answer.Starts && s.Node.Only == "" {
			*s.readmitted = admission.New(&s.Node.Input, &s.Answer).Restart()
		}
	}
	return s.readmitted
}

// admissionGap says why it is unknown whether all pods are admitted again, or is nil.
func (s *Scenario) admissionGap() *gap.Gap {
	if s.File != "" || s.Node.Running.Idle() || len(s.restart().Unknown) == 0 {
		return nil
	}
	doubts := s.restart().Unknown
	why := doubts[0].Why
	if uid := doubts[0].Pod; uid != "" {
		why = "pod " + cmp.Or(s.Node.PodName(uid), uid) + ": " + why
	}
	if len(doubts) > 1 {
		why += " (and " + words.Count(len(doubts)-1, "more pod", "more pods") + ")"
	}
	return &gap.Gap{Part: gap.Admission, Err: errors.New(why)}
}

// admissionFields are the settings behind rejections.
var admissionFields = map[admission.Cause]string{
	admission.WholeCores:  "cpuManagerPolicyOptions." + admission.OptionWholeCores,
	admission.Misaligned:  "topologyManagerPolicy",
	admission.PodLevelOff: "featureGates." + startup.GatePodLevel,
}

// readmission has one problem for the pods that are hurt for the same cause and as certainly.
func (s *Scenario) readmission() (all []problem.Problem) {
	rows := map[string]finding.Row{}
	for _, loss := range s.restart().Losses {
		p := problem.Problem{Uncertain: !loss.Certain, Warning: s.Node.Running.Idle()}
		row, pod := finding.PodRejected, startup.Holder{Pod: loss.Pod}
		if r := loss.Rejection; r == nil {
			row, p.File = finding.PodLevelMoved, startup.CPUManagerState
		} else if pod.Why, p.Cause, p.Field = r.String(), problem.Cause(r.Cause), admissionFields[r.Cause]; r.Cause == admission.InitMemory {
			row, p.File = finding.InitMemory, startup.MemoryManagerState
		}
		p.Code, p.Path, rows[row.Code] = row.Code, cmp.Or(p.File, p.Field), row
		i := slices.IndexFunc(all, func(o problem.Problem) bool { return o.Cause == p.Cause && o.Uncertain == p.Uncertain })
		if i < 0 {
			i, all = len(all), append(all, p)
		}
		all[i].Pods = append(all[i].Pods, pod)
	}
	for i, p := range all {
		all[i].Finding = rows[p.Code].At(p.Path, strings.Join(s.fates(p), "; "))
	}
	return all
}

func isReadmission(p problem.Problem) bool {
	return p.Code == finding.PodRejected.Code || p.Code == finding.InitMemory.Code || p.Code == finding.PodLevelMoved.Code
}

// lacksEntries reports whether the kubelet starts without some assignments. What admission
// makes of that is a consequence.
func lacksEntries(p problem.Problem) bool {
	lacks := p.Code == finding.FileMissing.Code || p.Code == finding.FileDeleted.Code || p.Code == finding.EntryMissing.Code || p.Code == finding.StateIgnored.Code
	return lacks && !p.Warning && (p.File == startup.CPUManagerState || p.File == startup.MemoryManagerState)
}

func modal(p problem.Problem) string {
	if p.Uncertain {
		return "may"
	}
	return "will"
}

// fates names all pods of a problem, with one sentence for each reason.
func (s *Scenario) fates(p problem.Problem) (lines []string) {
	byReason := map[string][]startup.Holder{}
	for _, pod := range p.Pods {
		byReason[pod.Why] = append(byReason[pod.Why], pod)
	}
	for why, pods := range byReason {
		fate := " be rejected with " + why
		if why == "" {
			fate = " get other CPUs or memory"
		}
		lines = append(lines, words.And(s.names(pods)...)+" "+modal(p)+fate)
	}
	slices.Sort(lines)
	return lines
}

// describeReadmission words a problem of admission. Pods can leave only while a kubelet runs;
// otherwise the way out is to relax the setting that rejects them.
func (s *Scenario) describeReadmission(p problem.Problem) Problem {
	var stopped []startup.Holder // for any cause, so that the first line has one clause
	for _, loss := range s.restart().Losses {
		if loss.Rejection != nil && loss.Certain != p.Uncertain {
			stopped = append(stopped, startup.Holder{Pod: loss.Pod})
		}
	}
	t := Problem{what: modal(p) + " stop " + s.pods(stopped), details: s.fates(p), Actions: s.leave(p.Pods)}
	var relax Action
	switch admission.Cause(p.Cause) {
	case "":
		t.what, t.cause = modal(p)+" move "+s.pods(p.Pods)+" to other CPUs", "it assigns pod-level CPUs again at each start, a bug that 1.38 fixes"
		if st := s.Answer.CPU; st == nil || st.PodEntries[p.Pods[0].Pod] == "" {
			t.what, t.cause = t.what+" or NUMA nodes", "it makes new assignments for pods with pod-level resources"
		}
		if len(p.Pods) <= 3 { // the first line names them
			t.details = nil
		}
	case admission.InitMemory:
		t.cause, t.Actions = "it reserves memory for completed init containers again, and too little is free", nil
	case admission.WholeCores:
		t.cause, relax = "up to 1.36, a starting kubelet checks running pods as if they had no CPUs yet", s.remove(p.Field)
		if admission.KeepsPartialCores(s.Answer.Release) {
			t.cause = ""
		}
	case admission.Misaligned:
		relax = s.set(p.Field, "best-effort")
	case admission.PodLevelOff:
		relax = s.set(p.Field, "true")
	}
	switch asked := slices.ContainsFunc(s.Settings, func(setting string) bool { return strings.HasPrefix(setting, p.Field+"=") }); {
	case relax.Kind == "" || asked || !s.saves(relax, p.Pods):
	case s.drains():
		t.Actions, t.note = append(t.Actions, relax.instead()), "or, without a drain: "+relax.Text
	default:
		t.Actions = []Action{relax}
	}
	return t
}

// saves reports whether, after a change of the configuration, one of the pods is admitted or
// needs only another such change or ckpt fix.
func (s *Scenario) saves(change Action, pods []startup.Holder) bool {
	trial := *s
	trial.Find = nil
	then := trial.follow([]Action{change})
	return then != nil && slices.ContainsFunc(pods, func(pod startup.Holder) bool {
		return !slices.ContainsFunc(then.restart().Losses, func(l admission.Loss) bool {
			r := l.Rejection
			return l.Pod == pod.Pod && l.Certain && r != nil && admissionFields[r.Cause] == "" && r.Cause != admission.InitMemory
		})
	})
}

// Readmission says which pods the kubelet stops or moves when it starts with the planned
// files, and which changes of the configuration prevent that.
func (f *Fix) Readmission() (losses, prevention []string) {
	s := f.After.mainSubject()
	for _, p := range decisive(s.readmission()) {
		t := s.describeReadmission(p)
		losses = append(losses, s.fates(p)...)
		if i := slices.IndexFunc(t.Actions, func(a Action) bool { return a.Field != "" }); i >= 0 {
			prevention = addOnce(prevention, t.Actions[i].Text)
		}
	}
	if g := s.admissionGap(); g != nil {
		losses = append(losses, "unknown for admission: "+g.Err.Error())
	}
	return losses, prevention
}
