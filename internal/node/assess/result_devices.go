package assess

import "slices"

// FoundNothingWrong reports whether the outcome is good, or is unknown only because some devices could not be checked.
func (r *Result) FoundNothingWrong() bool {
	isWorse := func(a Answer) bool { return a.Outcome != Good && !a.OnlyDevicesAreUnknown() }
	return r.Outcome == Good || (r.Outcome == Unknown && !slices.ContainsFunc(r.Answers, isWorse))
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
