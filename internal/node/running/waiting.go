package running

import (
	"path"
	"slices"
	"strings"
)

// IsStaticUID reports whether a UID is the hash that a kubelet gives a static pod: 32 characters, without
// the dashes of a UUID.
func IsStaticUID(uid string) bool { return len(uid) == 32 && !strings.Contains(uid, "-") }

// readTokenVolumes returns whether each of the pods has a projected volume, and leaves out those that never had one.
// A kubelet removes these directories when a pod finishes, while a reboot leaves them.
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
// A pod's token volume decides, if it ever had one. Otherwise the pod counts as finished if the kubelet has started
// another pod from the same source since the boot. The two sources are static pod manifests and the API server.
func (o *Observation) FinishedAndWaiting() (finished, waiting []string) {
	sourceSeen := map[bool]bool{} // the key is true for manifests, and false for the API server
	for _, p := range slices.Concat(o.Pods, o.Shared) {
		sourceSeen[IsStaticUID(p.UID)] = true
	}
	for _, uid := range o.NoCgroup {
		waits, known := o.HasToken[uid]
		if !known {
			waits = !sourceSeen[IsStaticUID(uid)]
		}
		if waits {
			waiting = append(waiting, uid)
		} else {
			finished = append(finished, uid)
		}
	}
	return finished, waiting
}
