package running

import (
	"path"
	"slices"
	"strings"
)

// IsStaticUID reports whether a UID is the hash that a kubelet gives a static pod: 32 characters, without
// the dashes of a UUID.
func IsStaticUID(uid string) bool { return len(uid) == 32 && !strings.Contains(uid, "-") }

// readTokenVolumes reports, by pod UID, whether each pod still has a projected volume, such as that of its service account token.
// A pod that never had one is left out of the map. The kubelet removes these volumes when a pod finishes, but a reboot leaves
// their directories. So they tell a finished pod from one that waits to start.
func (r *reader) readTokenVolumes(uids []string) (hasToken map[string]bool) {
	for _, uid := range uids {
		volumes, err := r.Files.Names(path.Join(r.StateDir, "pods", uid, "volumes/kubernetes.io~projected"))
		if err != nil {
			continue
		}
		if hasToken == nil {
			hasToken = map[string]bool{}
		}
		hasToken[uid] = len(volumes) > 0
	}
	return hasToken
}

// FinishedAndWaiting divides the pods without a cgroup into those that have finished and those that may be waiting to
// start, as after a boot or without a network.
//
// If a pod ever had a volume for its service account token, the pod has finished if that volume is gone. Any other pod
// counts as finished if the kubelet has started another pod from the same source since the boot, because the kubelet would
// then have started this pod too. The two sources are static pod manifests and the API server.
func (o *Observation) FinishedAndWaiting() (finished, waiting []string) {
	var startedStaticPod, startedAPIPod bool
	for _, p := range slices.Concat(o.Pods, o.Shared) {
		if IsStaticUID(p.UID) {
			startedStaticPod = true
		} else {
			startedAPIPod = true
		}
	}
	for _, uid := range o.NoCgroup {
		var hasFinished bool
		if hasToken, everHadToken := o.HasToken[uid]; everHadToken {
			hasFinished = !hasToken // the kubelet removes the volume when the pod finishes
		} else if IsStaticUID(uid) {
			hasFinished = startedStaticPod
		} else {
			hasFinished = startedAPIPod
		}
		if hasFinished {
			finished = append(finished, uid)
		} else {
			waiting = append(waiting, uid)
		}
	}
	return finished, waiting
}
