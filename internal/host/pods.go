package host

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// readPodsAndContainers fills Snapshot.Pods with the pod names in /var/log/pods. It then reads the files
// Options.Containers and Options.Pods, if given, for container IDs, more names and specs.
func (r *reader) readPodsAndContainers() error {
	r.snap.Pods = map[string]node.Pod{}
	// The kubelet keeps the logs of a pod in a directory NAMESPACE_NAME_UID.
	for _, dir := range r.files.listDir("/var/log/pods") {
		if parts := strings.Split(dir, "_"); len(parts) == 3 {
			namespace, name, uid := parts[0], parts[1], parts[2]
			r.snap.Pods[uid] = node.Pod{Namespace: namespace, Name: name}
		}
	}
	// A log directory shows that a pod was on this node. Keep these pods apart, before names from other sources are added.
	r.loggedPods = maps.Clone(r.snap.Pods)
	r.snap.HadPods = len(r.snap.Pods) > 0
	return r.readUserLists()
}

// PodNames returns the names in the files opts.Containers and opts.Pods, by UID. It reads no node.
func PodNames(opts Options) (map[string]node.Pod, error) {
	r := readerThrough(NewFileReader(opts.Root, nil /* pipes */), opts)
	r.snap.Pods = map[string]node.Pod{}
	r.readSlowInput()
	err := r.readUserLists()
	return r.snap.Pods, err
}

func (r *reader) readUserLists() error {
	if r.opts.Containers != "" {
		blob, err := r.readUserFile(r.opts.Containers)
		if err != nil {
			return err
		}
		r.snap.Input.Containers, err = ParseContainers(blob, r.snap.Pods)
		if err != nil {
			return fmt.Errorf("%q: %w", r.opts.Containers, err)
		}
	}
	if r.podList != nil {
		maps.Copy(r.snap.Pods, r.podList.names)
	}
	return r.podListErr
}

// readAllocatedPodNames adds to Snapshot.Pods the pod names that the kubelet's files of allocated and actuated resources
// record from release 1.38 on. Some of those pods may be gone.
//
// These files can also contain environment variables, which may be secrets. If a file has such variables and every user
// may read that file, its path is stored in Snapshot.Exposed.
func (r *reader) readAllocatedPodNames() {
	for _, fileName := range []string{startup.ActuatedPods, startup.AllocatedPods} {
		state, _ := r.snap.Input.Content(fileName).(*kubelet.AllocatedState)
		file := path.Join(r.snap.Dir, fileName)
		if state == nil && r.opts.Only != "" { // readState may have skipped the file
			blob, _ := r.files.readFile(file)
			state, _, _ = kubelet.ReadAllocated(blob)
		}
		if state == nil {
			continue
		}
		content, _ := r.files.root.ReadFile(r.files.pathInRoot(file), nil) // only for its permissions
		everyUserMayRead := content.Public
		for uid, pod := range state.Pods {
			if namespace, name := pod.Name(); name != "" {
				r.snap.Pods[uid] = node.Pod{Namespace: namespace, Name: name}
			}
			if everyUserMayRead && hasEnvironment(pod) {
				r.snap.Exposed = file
			}
		}
	}
}

// hasEnvironment reports whether the kubelet's record of a pod contains the value of any environment variable.
func hasEnvironment(pod kubelet.PodResources) bool {
	for range pod.Env { // Env is an iterator, so it has no length
		return true
	}
	return false
}

// ParseContainers parses the output of crictl ps -o json, and returns the pod UID and name of each container by its ID.
// Unless pods is nil, it also adds the names of the pods to that map, by UID. A name that the map already has is kept.
func ParseContainers(blob []byte, pods map[string]node.Pod) (map[string]kubelet.ContainerRef, error) {
	var list struct {
		Containers []struct {
			ID     string            `json:"id"`
			Labels map[string]string `json:"labels"`
		} `json:"containers"`
	}
	text := charset.Decode(blob)
	if err := oldjson.Unmarshal(text, &list); err != nil {
		return nil, charset.Cause(text, fmt.Errorf("not the output of crictl ps -o json: %w", err))
	}
	if list.Containers == nil {
		return nil, errors.New(`not the output of crictl ps -o json, because the list "containers" is missing`)
	}
	found := make(map[string]kubelet.ContainerRef, len(list.Containers))
	for _, c := range list.Containers {
		const label = "io.kubernetes."
		uid, name := c.Labels[label+"pod.uid"], c.Labels[label+"pod.name"]
		found[c.ID] = kubelet.ContainerRef{PodUID: uid, Name: c.Labels[label+"container.name"]}
		if pods == nil || name == "" {
			continue
		}
		if _, known := pods[uid]; !known {
			pods[uid] = node.Pod{Namespace: c.Labels[label+"pod.namespace"], Name: name}
		}
	}
	return found, nil
}
