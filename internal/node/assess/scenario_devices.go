package assess

import "github.com/kubeckpt/ckpt/internal/node/startup"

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
