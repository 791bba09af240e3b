package inventory

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// markInitContainers sets Role to Init for each container that looks like an init container, in a pod without a spec. That is the
// likeliest role, not a proven one. The state files and cgroups do not distinguish a sidecar from an app container, so all other
// containers keep RoleUnknown.
func (src *Sources) markInitContainers(p *Pod) {
	// Of two containers that share CPUs, the one that is examined first becomes the init container.
	// That should be the one that has started, or else the larger one.
	order := make([]*Container, len(p.Containers))
	for i := range p.Containers {
		order[i] = &p.Containers[i]
	}
	slices.SortStableFunc(order, func(a, b *Container) int {
		startedFirst := sorted.TrueFirst(a.State != NotStarted, b.State != NotStarted)
		largerFirst := cmp.Compare(b.Assigned.CPUs.Size(), a.Assigned.CPUs.Size())
		return cmp.Or(startedFirst, largerFirst)
	})
	var regular []string
	if src.Observed != nil {
		regular = src.Observed.RegularContainers[p.UID]
	}
	for _, c := range order {
		_, isAllocated := p.Allocated.ContainerResources[c.Name]
		c.isRegular = slices.Contains(regular, c.Name) || (isAllocated && src.InitUnlisted)
		isInit := !c.isRegular
		if regular == nil { // the kubelet has not said which containers it has
			isInit = src.looksLikeInit(p, c)
		}
		if isInit {
			c.Role = Init
		}
	}
}

// looksLikeInit reports whether a container of a pod without a spec shows a sign of being an init container. In any state, it is
// a sign that a later container reuses its CPUs or devices. The other signs depend on its state:
//   - Running: the pod's entry in allocated_pods_state omits it, and another container is stopped. Or the pod's other
//     container has to wait for it.
//   - Not started: that entry omits it.
//   - Unknown: that entry omits it, or its memory was released.
//   - Any other state: that entry omits it, its memory was released, it has completed, or it is [NotRunning] while another
//     container runs. None of these counts if the entry lists it, in a release that lists no init containers there.
//
// That a container has ended is no sign if another container was given other devices of the same resource.
func (src *Sources) looksLikeInit(p *Pod, c *Container) bool {
	if src.isReusedByLaterContainer(p, c) {
		return true
	}
	_, isListed := p.Allocated.ContainerResources[c.Name]
	// Older releases leave init containers out of a pod's entry in allocated_pods_state. Ephemeral containers are not in
	// that entry either, so they must be ruled out.
	isNotEphemeral := c.MemoryKnown() // an ephemeral container has no memory request that could be known
	isOmitted := p.IsAllocated() && !isListed && isNotEphemeral
	switch c.State {
	case Running: // while an init container runs, the app containers of its pod do not
		anotherIsStopped := p.hasContainer(func(other Container) bool { return other.State.IsStopped() })
		return (isOmitted && anotherIsStopped) || (!c.isRegular && p.MustRunInTurn())
	case NotStarted:
		return isOmitted
	case StateUnknown:
		return isOmitted || p.hasReleasedMemoryOf(c)
	default:
		if isListed && src.InitUnlisted { // this release would have left an init container out
			return false
		}
		stoppedWhileOthersRun := c.State == NotRunning && p.HasRunningContainer()
		hasEnded := c.State == Completed || stoppedWhileOthersRun
		return isOmitted || p.hasReleasedMemoryOf(c) || (hasEnded && !p.passedOverDevicesOf(c))
	}
}

// MustRunInTurn reports whether a pod has exactly two containers that have not completed, and these cannot run together.
// At least one of the two must be unstarted. If the other is running, it is therefore an init container.
//
// The evidence is the CPU weight of the pod's cgroup, which shows the most CPU that the containers request at one time.
// For example, two containers that request 2 CPUs each cannot run together in a pod whose weight stands for 2 CPUs.
func (p *Pod) MustRunInTurn() bool {
	remaining := slices.DeleteFunc(slices.Clone(p.Containers), func(c Container) bool { return c.State == Completed })
	if len(remaining) != 2 || !slices.ContainsFunc(remaining, Container.IsUnstarted) {
		return false
	}
	first, second := remaining[0].Resources, remaining[1].Resources
	weightKnown := p.Observed != nil && p.Observed.MaxMilliCPU > 0
	if first == nil || second == nil || !weightKnown {
		return false
	}
	together, inRange := first.Requests["cpu"].Add(second.Requests["cpu"]).MilliValue()
	return inRange && together > p.Observed.MaxMilliCPU
}

// OutgrowsContainers reports whether the cgroup of a Guaranteed pod was made for more than its known containers. The pod then
// has containers that wait for an init container, or overhead from a RuntimeClass. There are two signs:
//   - The pod's memory limit exceeds the sum of its containers' limits.
//   - The pod's CPU weight stands for whole CPUs, and its only container requests a fraction.
func (p *Pod) OutgrowsContainers() bool {
	if !p.InGuaranteedCgroup || p.Observed.Unknown != "" || len(p.Containers) == 0 {
		return false
	}
	var knownMemory int64
	for _, c := range p.Containers {
		limit := ClampAmount(c.Observed.Memory["memory"])
		if limit == 0 { // the size of this container is not known, so it may account for the rest
			return false
		}
		knownMemory = min(knownMemory+limit, MaxAmount)
	}
	wholeMilliCPU := p.Observed.MaxMilliCPU / 1000 * 1000
	podHasWholeCPUs := wholeMilliCPU > 0 && wholeMilliCPU >= p.Observed.MinMilliCPU
	onlyContainerHasFraction := len(p.Containers) == 1 && p.Containers[0].Observed.Asked == 0
	return ClampAmount(p.Observed.Memory) > knownMemory || (podHasWholeCPUs && onlyContainerHasFraction)
}

// IsUnstarted reports whether a container has not started, or does not run for an unknown reason.
func (c Container) IsUnstarted() bool { return c.State == NotStarted || c.State == NotRunning }

// RunsNoApp reports whether it is known that no app container of the pod runs. An init container or a sidecar may run.
func (p *Pod) RunsNoApp() bool {
	isObserved := p.Observed != nil && p.Observed.Unknown == ""
	areContainersKnown := isObserved || p.Spec != nil
	return areContainersKnown && len(p.possibleApps()) == 0
}

// MayAwaitInit reports whether it is unknown if the pod's only running container is an init container, for which the others
// wait. It may also be an app container, beside one that cannot get its image.
func (p *Pod) MayAwaitInit() bool {
	apps := p.possibleApps()
	if len(apps) != 1 || apps[0].State != Running || apps[0].Role != RoleUnknown || apps[0].isRegular {
		return false
	}
	return p.hasContainer(func(c Container) bool { return c.State == NotStarted })
}

// possibleApps returns the containers that may be running, and may be app containers.
func (p *Pod) possibleApps() []Container {
	return slices.DeleteFunc(slices.Clone(p.Containers), func(c Container) bool {
		return c.State.IsStopped() || c.Role == Init || c.Role == Sidecar
	})
}

// passedOverDevicesOf reports whether another container of the pod has devices of the same resource as c, but shares
// none with c. Then c is no init container, because the kubelet reuses an init container's devices before it takes free ones.
func (p *Pod) passedOverDevicesOf(c *Container) bool {
	return p.hasContainer(func(other Container) bool {
		if other.Name == c.Name || c.SharesAssignment(&other) {
			return false
		}
		for name := range c.Assigned.Devices {
			if other.Assigned.Devices[name] > 0 {
				return true
			}
		}
		return false
	})
}

// isReusedByLaterContainer reports whether a container that may start after c is assigned some of the same CPUs or
// devices. That is a sign that c is an init container: since it ends before the later containers of its pod start, the
// kubelet gives its CPUs and devices to them as well.
func (src *Sources) isReusedByLaterContainer(p *Pod, c *Container) bool {
	if _, hasPodLevelEntry := src.Assigned[p.UID][holdings.WholePod]; hasPodLevelEntry {
		return false // the containers of such a pod share CPUs anyway
	}
	return p.hasContainer(func(other Container) bool {
		// If c is still running, only a container that has not started yet can come after it.
		mayStartLater := c.State != Running || other.State == NotStarted
		// If other is already marked as an init container, that explains the sharing, which then says nothing about c.
		return mayStartLater && other.Role != Init && c.SharesAssignment(&other)
	})
}

// hasReleasedMemoryOf reports whether the memory manager seems to have released the memory of c, a container of the pod.
// While a pod runs, the manager does that only for its init containers. The sign is that c should have an entry in
// memory_manager_state and has none, while another container of the pod has one.
func (p *Pod) hasReleasedMemoryOf(c *Container) bool {
	mayBeGuaranteed := c.Resources == nil || c.Resources.Requests["memory"].Equal(c.Resources.Limits["memory"])
	shouldHaveEntry := c.MemoryKnown() && mayBeGuaranteed
	othersHaveEntries := p.hasContainer(func(other Container) bool { return other.Assigned.Memory != nil })
	return c.Assigned.Memory == nil && shouldHaveEntry && othersHaveEntries
}

func (p *Pod) hasContainer(match func(Container) bool) bool {
	return slices.ContainsFunc(p.Containers, match)
}

// SharesAssignment reports whether c and other are different containers that are assigned some of the same CPUs or devices.
func (c *Container) SharesAssignment(other *Container) bool {
	if c.Name == other.Name {
		return false
	}
	for id := range c.Assigned.DeviceIDs {
		if other.Assigned.DeviceIDs[id] {
			return true
		}
	}
	return !c.Assigned.CPUs.IsEmpty() && !c.Assigned.CPUs.Intersection(other.Assigned.CPUs).IsEmpty()
}

// MemoryKnown reports whether the container's memory request is known, either from its recorded resources or as
// inferred from its assignments and the runtime.
func (c *Container) MemoryKnown() bool {
	_, inferred := c.Inferred["memory"]
	return c.Resources != nil || inferred
}

// inferRequests estimates the requests of a container for which no spec or file records any, from its assignments and
// its runtime's record. The record has memory limits, which equal the requests only in a Guaranteed pod.
func inferRequests(p *Pod, c *Container) Amounts {
	requests := Amounts{}
	for kind, limit := range c.Observed.Memory {
		if limit > 0 && p.InGuaranteedCgroup {
			requests[kubelet.ResourceName(kind)] = ClampAmount(limit)
		}
	}
	maps.Copy(requests, c.Assigned.Memory)
	maps.Copy(requests, c.Assigned.Devices)
	cpus := c.Assigned.CPUs.Size()
	// After a resize in place, a running container may request more or fewer CPUs than it is assigned. So the request
	// in the runtime's record wins for such a container, and for one without an assignment.
	if byRuntime := c.Observed.Asked; byRuntime > 0 && (c.Observed.Runs || cpus == 0) {
		cpus = byRuntime
	}
	if cpus > 0 {
		requests["cpu"] = int64(cpus) * 1000 // in millicores
	}
	return requests
}
