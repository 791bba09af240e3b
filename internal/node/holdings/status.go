package holdings

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Status says whether the holder of an assignment runs; "": unknown. JSON output uses the values.
type Status string

// The statuses.
const (
	Running Status = "running"
	// Ended is a container that has exited in a pod that still exists, which keeps the assignment.
	Ended Status = "ended"
	// NotRunning is a holder that has not started, is between two starts, or has finished.
	NotRunning Status = "not running"
	// Gone is a pod that has neither a cgroup nor a directory.
	Gone Status = "gone"
)

// Statuses returns a function that looks up a container or, with an empty name, a pod.
func Statuses(o *Observed) func(pod, container string) Status {
	if o == nil {
		return func(string, string) Status { return "" }
	}
	pods := map[string]running.Pod{}
	for _, uid := range o.Finished {
		pods[uid] = running.Pod{Stopped: true}
	}
	for _, p := range slices.Concat(o.Pods, o.Shared) {
		pods[p.UID] = p
	}
	return func(uid, name string) Status {
		p, exists := pods[uid]
		i := slices.IndexFunc(p.Containers, func(c running.Container) bool { return c.Name == name })
		switch {
		case uid == "": // files of old kubelets name only container IDs
			return ""
		case !exists && len(pods) > 0 && !o.isJustStarting(o.Changed): // admission comes before the cgroup
			return Gone
		case !exists, p.Stopped:
			return NotRunning
		case i >= 0 && p.Containers[i].Runs:
			return Running
		case p.Unknown != "":
			return ""
		case name == "":
			return Running
		case i >= 0 && !p.Containers[i].Crashes:
			return Ended
		}
		return NotRunning
	}
}
