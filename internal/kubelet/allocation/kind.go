// Package allocation knows the files in which the kubelet keeps what it has
// allocated to pods: their versions, how each kubelet restores them, and what can
// be wrong in them.
package allocation

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// Kind implements [format.Kind] for the files of allocated resources.
type Kind struct{ format.Common[State] }

// Name returns the name of this kind of file, which is the first part of its format IDs.
func (Kind) Name() string { return "allocated" }

// Files lists one file for kubelets up to 1.32, and two for later ones: the resources that were allocated, and
// those that were applied to the containers.
func (Kind) Files() []format.FileName {
	return []format.FileName{
		{Name: "pod_status_manager_state", Span: release.Span{From: 27, To: 32}},
		{Name: "allocated_pods_state", Span: release.Span{From: 33}},
		{Name: "actuated_pods_state", Span: release.Span{From: 33}},
	}
}

// Versions returns the on-disk versions of the file, the likeliest first.
func (Kind) Versions() []*format.Version[State] {
	return []*format.Version[State]{versionV3, versionV4, versionV2, versionV1}
}

// Marks returns sets of JSON member names. A file that has all members of one set is likely of this kind.
func (Kind) Marks() [][]string {
	return [][]string{{"allocationEntries"}, {"resizeStatusEntries"}, {"podList"}, {"data", "checksum"}}
}

// Signs returns texts of which every file of this kind contains at least one. "ntries" matches both "entries" and names
// such as "allocationEntries".
func (Kind) Signs() []string { return []string{"ntries", "podList", `"{}"`} }

// Generations returns the ranges of releases that read the file with the same code, the oldest first. They follow the
// kubelet's pkg/kubelet/status/state, and from 1.33 on pkg/kubelet/allocation/state.
func (Kind) Generations() []format.Generation[State] { return generations }

const (
	plain   = "state.PodResourceAllocationCheckpoint" // the kubelet's name for the Go type of a v1 file
	wrapped = "state.Checkpoint"                      // its name in later versions, which embed their content in a string
)

type attempts = []format.Attempt[State]

var generations = []format.Generation[State]{
	{Since: 27, Writes: versionV1, Attempts: attempts{{Version: versionV1, Type: plain, Sums: []string{plain}}}},
	{Since: 32, Writes: versionV2, Attempts: attempts{{Version: versionV2, Type: wrapped}}},
	{Since: 33, Writes: versionV3Of133, Attempts: attempts{{Version: versionV3Of133, Type: wrapped}}},
	{Since: 35, Writes: versionV3Of135, Attempts: attempts{{Version: versionV3Of135, Type: wrapped}}},
	{Since: 37, Writes: versionV3, Attempts: attempts{{Version: versionV3, Type: wrapped}}},
	{Since: 38, Writes: versionV4, Attempts: attempts{{Version: versionV4, Type: wrapped}, {Version: versionV3Of138, Type: wrapped}}},
}

// types describes the Go types of all versions, with the names that they have in the kubelet.
var types = &format.Types{
	Names: checksum.Merge(quantity.PrintedNames(), v3Names,
		checksum.Name[quantity.Resource]("v1.ResourceName"),
		checksum.Name[List]("v1.ResourceList"),
		checksum.Name[hashedList]("v1.ResourceList"),
		checksum.Name[Requirements]("v1.ResourceRequirements"),
		checksum.Name[Claim]("v1.ResourceClaim"),
		checksum.Name[resizeStatus]("v1.PodResizeStatus"),
		checksum.Name[v2Data]("state.PodResourceAllocationInfo"),
		checksum.Name[v4Data]("state.CheckpointData"),
	),
	Leaves: map[reflect.Type]fastsum.Leaf{
		reflect.TypeFor[quantity.Quantity](): {Valid: isSimpleQuantity, Few: true},
		reflect.TypeFor[quantity.Hashed]():   {Valid: isSimpleQuantity, Dump: dumpQuantity, Few: true},
		reflect.TypeFor[[]byte]():            {Valid: isBase64},
	},
}

// Refusal returns the message that the kubelet logs when it refuses the file at path because of err.
func (Kind) Refusal(err error, k release.Kubelet, path string) string {
	what := "pod allocation"
	if k.Release >= 33 {
		what = "pod resource information"
	}
	return fmt.Sprintf("could not restore state from checkpoint: %v, please drain this node and delete %s checkpoint file %q before restarting Kubelet", err, what, path)
}

// Restore returns the state that kubelet k has after reading s. It drops the fields that k does not know, and replaces nil
// maps by empty ones where the kubelet does.
func (Kind) Restore(s *State, _ bool, k release.Kubelet, _ *format.Node) (*State, error) {
	// From 1.38 on, the file has a list of whole Pod objects in protobuf. Older kubelets ignore that list, and read only
	// the resources that are stored beside it.
	readsWholePods := k.Release >= 38
	if readsWholePods && s.broken != nil {
		return nil, s.broken // the list of whole pods does not decode
	}
	restored := *s
	restored.whole = readsWholePods // also for an older file, whose entries such a kubelet migrates to whole pods
	switch {
	case k.Release < 32: // up to 1.31, the resources are in Lists
		restored.Lists = withoutNils(s.Lists)
	case k.Release == 32: // in 1.32 they are in Containers, and from 1.33 on in Pods
		restored.Containers = withoutNils(s.Containers)
	}
	pods := s.Pods
	if readsWholePods && s.whole { // the kubelet does not see a pod that is stored only for older kubelets
		pods = maps.Clone(pods)
		maps.DeleteFunc(pods, func(_ string, p Pod) bool { return p.object == nil })
	}
	restored.Pods = mapPods(pods, func(p Pod) (Pod, bool) { return p.asKnownTo(k) })
	return &restored, nil
}

// asKnownTo returns p without the fields that kubelet k does not know, and with an empty map of containers in place of a
// nil one. differs reports whether that changed anything.
func (p Pod) asKnownTo(k release.Kubelet) (known Pod, differs bool) {
	known.ContainerResources = collections.EmptyIfNil(p.ContainerResources)
	if k.Release >= 35 {
		known.PodLevelResources = p.PodLevelResources
	}
	if k.Release >= 37 {
		known.EmptyDirVolumeLimits = p.EmptyDirVolumeLimits
	}
	if k.Release >= 38 {
		known.object = p.object
	}
	replacesNilMap := p.ContainerResources == nil
	dropsPodResources := known.PodLevelResources != p.PodLevelResources
	dropsVolumeLimits := len(known.EmptyDirVolumeLimits) != len(p.EmptyDirVolumeLimits)
	dropsWholePod := known.object != p.object
	return known, replacesNilMap || dropsPodResources || dropsVolumeLimits || dropsWholePod
}

// withoutNils returns pods with each nil map replaced by an empty one. It does not modify pods.
func withoutNils[V any](pods map[string]map[string]V) map[string]map[string]V {
	if pods == nil {
		return map[string]map[string]V{}
	}
	return mapPods(pods, func(containers map[string]V) (_ map[string]V, changed bool) {
		if containers == nil {
			return map[string]V{}, true
		}
		return containers, false
	})
}

// mapPods applies change to each pod. change returns the new value and whether it differs. The map can be large,
// so mapPods copies it only if a value differs.
func mapPods[V any](pods map[string]V, change func(V) (V, bool)) map[string]V {
	var out map[string]V
	for pod, v := range pods {
		if to, differs := change(v); differs {
			if out == nil {
				out = maps.Clone(pods)
			}
			out[pod] = to
		}
	}
	if out == nil {
		return pods
	}
	return out
}

// Lost returns the paths of the data in full that is missing from held, or different there. It compares the states in
// the form in which they are written, so the paths have the file's names.
func (Kind) Lost(full, held *State) []string { return format.Lost(full.layout(), held.layout()) }

// Check reports each resource request that is above its limit. It need not validate the quantities themselves, because a
// file with an invalid quantity does not decode.
func (Kind) Check(s *State, report func(finding.Finding)) {
	var found []finding.Finding
	checkRequests := func(r *Requirements, path ...string) {
		for name, request := range r.Requests {
			// After a resize, a kubelet records "no limit" as 0.
			if limit := r.Limits[name]; limit.Sign() != 0 && request.Cmp(limit) > 0 {
				at := strings.Join(path, ".") + ".requests." + string(name)
				found = append(found, finding.AboveLimit.At(at, request.String(), limit.String()))
			}
		}
	}
	for uid, pod := range s.Pods {
		for name, r := range pod.ContainerResources {
			checkRequests(&r, "entries", uid, "ContainerResources", name)
		}
		if pod.PodLevelResources != nil {
			checkRequests(pod.PodLevelResources, "entries", uid, "PodLevelResources")
		}
	}
	// Only kubelet 1.32 uses s.Containers. Older files record no limits, so there is nothing to check in s.Lists.
	for uid, containers := range s.Containers {
		for name, r := range containers {
			checkRequests(&r, "allocationEntries", uid, name)
		}
	}
	slices.SortFunc(found, func(a, b finding.Finding) int { return strings.Compare(a.Path, b.Path) })
	for _, f := range found {
		report(f)
	}
}

// Example returns a sample state for kubelet k, with one container. From 1.33 on, its pod also has pod-level resources and
// the size limit of an emptyDir volume, even if k does not know these fields yet. [Kind.Restore] drops them for such a kubelet.
func (Kind) Example(k release.Kubelet) *State {
	const pod = format.ExamplePod
	cpu, _ := quantity.Parse("500m")
	memory, _ := quantity.Parse("1Gi")
	list := List{"cpu": cpu, "memory": memory}
	both := Requirements{Limits: list, Requests: list}
	switch {
	case k.Release < 32:
		return &State{Lists: map[string]map[string]List{pod: {"app": list}}, ResizeStatus: map[string]string{pod: "InProgress"}}
	case k.Release < 33:
		return &State{Containers: map[string]map[string]Requirements{pod: {"app": both}}}
	}
	return &State{Pods: map[string]Pod{pod: {
		ContainerResources:   map[string]Requirements{"app": both},
		PodLevelResources:    &both,
		EmptyDirVolumeLimits: map[string]*quantity.Quantity{"scratch": &memory},
	}}}
}

// Convert returns s in the form of the version to. v3 and v4 record the resources of containers, pod-level resources and the
// limits of emptyDir volumes (s.Pods). v2 records only the resources of containers (s.Containers), so a conversion to v2 drops
// the rest. v1 records requests but no limits (s.Lists), so a conversion from or to v1 fails unless the state has no pods.
func (Kind) Convert(s *State, from, to *format.Version[State], _ *format.Node) (*State, error) {
	toV3OrV4 := to.Name == "v3" || to.Name == "v4"
	isEmpty := len(s.Lists)+len(s.Containers)+len(s.Pods) == 0
	switch {
	case from.Name == to.Name:
		return s, nil
	case len(s.Pods) > 0 && toV3OrV4:
		return &State{Pods: s.Pods}, nil
	case from.Name == "v2" && toV3OrV4:
		pods := collections.MapValues(s.Containers, func(c map[string]Requirements) Pod { return Pod{ContainerResources: c} })
		return &State{Pods: pods}, nil
	case len(s.Pods) > 0 && to.Name == "v2":
		return &State{Containers: collections.MapValues(s.Pods, containerResources)}, nil
	case !isEmpty: // only conversions from or to v1 are left
		return nil, &format.LossError{Text: fmt.Sprintf("allocated/%s and allocated/%s record different facts about a container", to.Name, from.Name)}
	}
	return &State{}, nil
}

func containerResources(p Pod) map[string]Requirements { return p.ContainerResources }

// containerRequests returns the requests of each container of p, by container name.
func containerRequests(p Pod) map[string]List {
	return collections.MapValues(p.ContainerResources, func(r Requirements) List { return r.Requests })
}

// Approximate converts s from or to v1, which [Kind.Convert] refuses to do. v1 records the requests of containers but not
// their limits. So after a conversion from v1, the limits are missing, and gaps says so. Approximate returns nil if
// neither version is v1, or if both are.
func (Kind) Approximate(s *State, from, to *format.Version[State]) (_ *State, gaps []format.Loss) {
	fromV1, toV1 := from == versionV1, to == versionV1
	if fromV1 == toV1 {
		return nil, nil
	}
	if toV1 {
		return &State{Lists: collections.MapValues(s.ByPod(), containerRequests)}, nil
	}
	if len(s.Lists) > 0 {
		gaps = []format.Loss{{Path: "limits", Reason: "allocated/v1 records the requests of containers but not their limits; " +
			"a kubelet that reads allocated/" + to.Name + " takes both from the file"}}
	}
	if to == versionV2 {
		return &State{Containers: collections.MapValues(s.ByPod(), containerResources)}, gaps
	}
	return &State{Pods: s.ByPod()}, gaps
}
