package assess

import (
	"fmt"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// reservedCPUConflictCheck is for reserved CPUs that conflict with cpu_manager_state.
type reservedCPUConflictCheck struct{ baseCheck }

// describe words how the reserved CPUs conflict with cpu_manager_state. If the kubelet picks them
// itself, and now picks some that are assigned to pods, the cause names its earlier pick.
func (ch reservedCPUConflictCheck) describe(p problem.Problem) Problem {
	d := Problem{headline: ch.headline(p), machineIsUnchanged: p.Cause == problem.CPUsReserved}
	if earlierPick := earlierPickOf(p); earlierPick != "" && len(p.Pods) > 0 {
		d.cause = "reservedSystemCPUs is not set, so each release picks its own reserved CPUs, and the last one probably picked " + earlierPick
		d.causeIsGeneral = true
	}
	return d
}

// earlierPickOf returns the CPUs that the kubelet probably reserved before the conflict p arose: those that another
// release picks, which accepts cpu_manager_state. It returns "" if there is no such release, or if the operator has
// chosen the CPUs with reservedSystemCPUs.
func earlierPickOf(p problem.Problem) string { return p.Better }

// candidates returns the possible solutions if the reserved CPUs conflict with cpu_manager_state. Besides the standard
// ones (ckpt fix, eviction, accepting a loss), they are edits that set reservedSystemCPUs to other CPUs. If a reserved
// cgroup rules out that field, the edits reserve fewer CPUs instead. There are no edits if the user has set the
// reservation with --set.
func (ch reservedCPUConflictCheck) candidates(p problem.Problem) []candidate {
	if ch.asksAbout(cpuReservationFields...) {
		return ch.standardCandidates(p)
	}
	reserved := cpuset.New(ch.reservedCPUs()...)
	notShared := p.CPUs                // the reserved CPUs that the file's shared pool lacks
	operatorChoseCPUs := p.Field != "" // with reservedSystemCPUs; otherwise the kubelet picks them
	var edits []candidate
	switch earlierPick := earlierPickOf(p); {
	case ch.hasReservedCgroup():
		edits = ch.edit.smallerReservations(len(notShared))
	case earlierPick != "":
		edits = ch.edit.reservedCPUEdits(cpulist.Set(earlierPick), reserved.Size())
	case operatorChoseCPUs:
		edits = ch.edit.reservedCPUEdits(reserved, reserved.Size())
	default: // any CPUs will do, and only their number matters
		edits = ch.edit.reservedCPUEdits(cpuset.New(), reserved.Size())
	}
	if operatorChoseCPUs && len(notShared) > 0 {
		change := p.Field + "=" + reserved.String()
		oldValue := ch.edit.strictlyReservedCPUs().String() // the file shows the old value only if the reservation was strict
		for i, c := range edits {
			switch set := c.actions[0]; {
			case set.Value == oldValue:
				edits[i] = ch.command.undoing(change, set)
			case set.Field == p.Field:
				set.Text = "reserve CPUs that no pod uses: " + set.Text
				edits[i] = candidate{actions: []Action{set}, note: ch.command.noteOnSafeChange(change)}
			}
		}
	}
	return ch.standardCandidates(p, edits...)
}

// isNewPickOfFreeCPUs reports whether a conflict of reserved CPUs affects no pod, and arises only because this kubelet
// release picks different CPUs to reserve than the release that wrote the file.
func isNewPickOfFreeCPUs(p problem.Problem) bool {
	pickChanged := earlierPickOf(p) != ""
	heldByPods := len(p.Pods) > 0
	return pickChanged && !heldByPods
}

// headline says in one clause how the reserved CPUs conflict with cpu_manager_state. p.CPUs are the reserved CPUs that the
// file's shared pool lacks.
func (ch reservedCPUConflictCheck) headline(p problem.Problem) string {
	list := ch.reservedCPUs().String()
	reserved, notShared := words.CPUs(list), cpusPhrase(p.CPUs)
	podsUse := podsPhrase(ch.Node, p.Pods) + words.Plural(len(p.Pods), " uses", " use")
	switch {
	case isNewPickOfFreeCPUs(p):
		return fmt.Sprintf("this release reserves %s, not %s as before", reserved, earlierPickOf(p))
	case len(p.CPUs) == 0: // the shared pool has all reserved CPUs, so strict-cpu-reservation was turned on
		return fmt.Sprintf("%s now strictly reserved, but still in the shared pool of %s", words.CPUsAre(list), p.File)
	case len(p.Pods) == 0:
		return fmt.Sprintf("%s would be reserved, but %s not in the shared pool of %s",
			notShared, words.Plural(len(p.CPUs), "is", "are"), p.File)
	case p.Field != "": // the operator has chosen the CPUs with this field
		return fmt.Sprintf("%s %s includes %s, which %s", p.Field, list, notShared, podsUse)
	}
	return fmt.Sprintf("this kubelet would reserve %s, which %s", notShared, podsUse)
}
