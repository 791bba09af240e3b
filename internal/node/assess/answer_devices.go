package assess

import (
	"errors"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// uncheckedDevicesGap returns a gap if running pods may have devices that ckpt could not compare with the device manager's
// file. It returns nil otherwise, or if the question is not about devices.
//
// Up to 1.32, every healthy node with a device plugin has this gap unless its pods are listed. So the gap only withholds
// a good answer. It is not part of [evidence.gap], which would also hold up repairs.
func (e evidence) uncheckedDevicesGap() *gap.Gap {
	if e.Node.Only != "" || (e.File != "" && e.File != startup.DeviceCheckpoint) {
		return nil
	}
	in := e.startInput()
	undecided := in.CompareDevices().Undecided
	isUnrecorded := func(h startup.Holder) bool { return e.pods().Pod(h.Pod).IsUnrecorded() }
	switch {
	case len(undecided) == 0:
		return nil
	case e.mayGetSpecs() && slices.ContainsFunc(undecided, isUnrecorded):
		return &gap.Gap{Part: gap.Devices, Err: errors.New("devices cannot be checked without --pods")}
	}
	return &gap.Gap{Part: gap.Devices, Err: errors.New("the devices of " + podsPhrase(e.Node, undecided) + " could not be checked")}
}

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

// FoundNothingWrong reports whether the outcome is good, or is unknown only because some devices could not be checked.
func (r *Result) FoundNothingWrong() bool {
	isWorse := func(a Answer) bool { return a.Outcome != Good && !a.OnlyDevicesAreUnknown() }
	return r.Outcome == Good || (r.Outcome == Unknown && !slices.ContainsFunc(r.Answers, isWorse))
}

// uncheckedPodsThatMayEnd returns the UIDs of the pods whose devices could not be checked, and that may have been deleted by force.
// Such a pod is missing from allocated_pods_state or from the list of pods. Without either source, every pod would look like that.
func (s *Scenario) uncheckedPodsThatMayEnd() (uids []string) {
	in := s.startInput()
	if in.IsMissing(startup.AllocatedPods) && !hasPodList(s.Node) {
		return nil
	}
	for _, h := range in.CompareDevices().Undecided {
		if in.MayBeDeleted(s.pods().Pod(h.Pod)) {
			uids = append(uids, h.Pod)
		}
	}
	return uids
}

// devicesNeedPodList reports whether a later check of this node may be unable to check devices without a list of pods.
func (s *Scenario) devicesNeedPodList() bool {
	in := s.startInput()
	hasPlugin := in.KnowsDeviceResources() || in.PluginSockets == startup.SocketsFound
	return (hasPlugin && in.IsMissing(startup.AllocatedPods)) || len(in.CompareDevices().Undecided) > 0
}

// WithPodListForDevices returns a ckpt command for the node of r that can get a good answer. If devices cannot be checked
// without a list of pods, kubectl pipes that list into the command.
func (r *Result) WithPodListForDevices(command string) string {
	ch := r.mainChecker()
	if !ch.devicesNeedPodList() {
		return command
	}
	return WithPodList(command, ch.Node, !ch.isRemote(inNodeShell))
}
