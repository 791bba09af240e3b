package assess

import "github.com/kubeckpt/ckpt/internal/node/gap"

// wordUncheckedDevices returns the rows of an answer that would be good, if the devices of all pods could be checked.
func (an answerer) wordUncheckedDevices(g *gap.Gap) Wording {
	why := g.Err.Error()
	w := Wording{Clauses: []string{why}, Causes: []string{why}, reasons: []string{why}}
	switch withList := an.command.questionWithPodList(); {
	case an.mayLackAPIServer():
		w.Next = "start the kubelet, and check the devices once the API server answers: " + withList
	case hasPodList(an.Node):
		w.Next = "pods may be starting or ending, so check again in a minute with a new list: " + withList
	default:
		w.WithSpecs = withList
	}
	w.Notes = append(an.notesOnPlannedChange(), an.notesOnEditedConfig()...)
	return w
}

// OnlyDevicesAreUnknown reports whether the answer would be good, if the devices of all pods could be checked.
func (a *Answer) OnlyDevicesAreUnknown() bool {
	return a.Outcome == Unknown && a.Gap != nil && a.Gap.Part == gap.Devices
}
