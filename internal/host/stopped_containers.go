package host

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/podresources"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// readStoppedDevicePods looks more closely at the pods in which a container with devices does not run. A restart can reject such
// a pod. How much that matters depends on whether an app container runs, and on whether the pod is only just starting.
func (r *reader) readStoppedDevicePods(ctx context.Context) {
	if !r.snap.Running.HasRunningPods() || r.snap.DeviceState() == nil {
		return
	}
	isStoppedWithDevices := func(c inventory.Container) bool { return c.State.IsStopped() && len(c.Assigned.Devices) > 0 }
	var stopped []*inventory.Pod
	for _, pod := range r.snap.Inventory().Pods {
		if pod.Observed != nil && slices.ContainsFunc(pod.Containers, isStoppedWithDevices) {
			stopped = append(stopped, pod)
		}
	}
	if stopped == nil {
		return
	}
	observed := *r.snap.Running // a copy, so that the inventory is built again with the new facts
	observed.Prepared = map[string]time.Time{}
	var withUnknownRoles []*inventory.Pod
	for _, pod := range stopped {
		if r.snap.Kubelet.Running && !r.snap.Collected {
			observed.Prepared[pod.UID] = r.files.modTime(path.Join(r.snap.Dir, "pods", pod.UID))
		}
		if pod.Spec == nil && pod.HasRunningContainer() {
			withUnknownRoles = append(withUnknownRoles, pod)
		}
	}
	observed.RegularContainers = recordOrReplay(r, &r.facts.RegularContainers, func() map[string][]string {
		return r.askForRegularContainers(ctx, withUnknownRoles)
	})
	r.snap.Running = &observed
}

// askForRegularContainers returns the app containers and sidecars of those pods for which the kubelet names them, by UID.
//
// The role of a container never changes, so an earlier answer in the cache still holds. ckpt fix relies on that once it has
// stopped the kubelet.
func (r *reader) askForRegularContainers(ctx context.Context, pods []*inventory.Pod) map[string][]string {
	const pause = 10 * time.Millisecond // the kubelet refuses more than 100 calls a second
	// The limit is for all pods. The kubelet answers from its memory.
	timeout := time.Second + time.Duration(len(pods))*2*pause
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	socket, err := r.files.resolve(path.Join(r.snap.Dir, podresources.Socket))
	mayAsk := err == nil && r.snap.Kubelet.Running && r.opts.mayReachKubelet()
	known := &r.opts.cache().regularContainers
	known.Lock()
	defer known.Unlock()
	found := map[string][]string{}
	for _, pod := range pods {
		if names := known.byUID[pod.UID]; names != nil {
			found[pod.UID] = names
			continue
		}
		name, isNamed := r.snap.Pods[pod.UID]
		if !mayAsk || !isNamed || ctx.Err() != nil {
			continue
		}
		time.Sleep(pause)
		// Without an answer the roles stay unknown, and the assessment says so where that matters.
		if names, err := podresources.RegularContainers(ctx, socket, name.Namespace, name.Name); err == nil {
			isUnknown := func(container string) bool { return pod.Container(container) == nil }
			found[pod.UID] = slices.DeleteFunc(names, isUnknown) // so that no unchecked text reaches an archive
		}
	}
	if len(found) == 0 {
		return nil
	}
	if known.byUID == nil {
		known.byUID = map[string][]string{}
	}
	maps.Copy(known.byUID, found)
	return found
}
