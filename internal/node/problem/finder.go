package problem

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// finder derives the problems of a node from its input, and from the results of simulating its kubelets' starts.
type finder struct {
	input   *startup.Input
	results []startup.Result
}

// holdersIn returns the pods that have assignments in a state file.
func (f *finder) holdersIn(name string) []startup.Holder {
	held, _ := f.input.Holders(name)
	return held
}

// acceptedCleanly reports whether every simulated start gets as far as this state file, and reads it without an error
// or a warning.
func (f *finder) acceptedCleanly(file string) bool {
	for _, result := range f.results {
		reached := false
		for _, st := range result.Steps {
			if !startup.StageReads(st.Stage, file) {
				continue
			}
			if !st.OK || st.Warning != "" {
				return false
			}
			reached = true
		}
		if !reached {
			return false
		}
	}
	return true
}

// HasPod reports whether the pod with a UID is among pods.
func HasPod(pods []startup.Holder, pod string) bool {
	return slices.ContainsFunc(pods, func(h startup.Holder) bool { return h.Pod == pod })
}

// addPod appends a pod unless it is already there.
func addPod(pods []startup.Holder, pod string) []startup.Holder {
	if HasPod(pods, pod) {
		return pods
	}
	return append(pods, startup.Holder{Pod: pod})
}
