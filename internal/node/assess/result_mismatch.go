package assess

import (
	"fmt"
	"slices"
	"sync"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Mismatch is a running container that differs from a state file, whichever kubelet starts next.
type Mismatch struct {
	holdings.Mismatch
	File    string
	Finding kubelet.Finding

	corruptCheckpoint string // the path of a driver's checkpoint, if Finding says that it is corrupt
}

// findMismatches returns the running containers that differ from what the state files assign to them. If file is not
// empty, it returns only the mismatches with that state file. It returns nil if no pod is known to run, or if the
// snapshot is limited to one manager (snap.Only).
func findMismatches(snap *node.Snapshot, file string) (all []Mismatch) {
	if !snap.Running.HasRunningPods() || snap.Only != "" {
		return nil
	}
	var online cpuset.CPUSet // empty if the machine is unknown
	if !snap.Gaps.Has(gap.Machine) {
		online = cpuset.New(snap.Machine.Online()...)
	}
	recorded := snap.RecordedAssignments()
	recorded.RequestsUnknown = snap.Gaps.File(startup.AllocatedPods) != nil || snap.IsBroken(startup.AllocatedPods)
	for _, m := range holdings.Compare(recorded, snap.Running, online) {
		spec := snap.Specs.ByUID[m.Pod]
		lacksEntry := m.Kind == holdings.NoCPUEntry || m.Kind == holdings.NoMemoryEntry
		hasPodLevelResources := spec != nil && spec.Resources != nil
		// Since 1.34, the managers normally give no entries to a pod with pod-level resources. Compare cannot always recognize
		// such a pod, because 1.34 and 1.35 record these resources in no state file. The release is not tested here, because
		// the answers for all releases share one list of mismatches.
		if lacksEntry && hasPodLevelResources {
			continue
		}
		// Just after a switch from the policy none, containers run on all CPUs, and no running container has exclusive ones.
		// The starting kubelet pins those that lack an entry, so their pods need not be recreated.
		awaitsFirstAssignment := m.Kind == holdings.NoCPUEntry && m.Observed.Equals(online) && len(m.Victims) == 0
		if awaitsFirstAssignment && !snap.Kubelet.Running {
			continue
		}
		if worded := wordMismatch(snap, m); file == "" || worded.File == file {
			all = append(all, worded)
		}
	}
	return all
}

// findGonePlugins returns a mismatch for each container that has devices of a resource which the kubelet has dropped. The kubelet
// does that five minutes after it has lost the device plugin. onlyFile is the state file that the question is about, or "".
func findGonePlugins(snap *node.Snapshot, onlyFile string) (all []Mismatch) {
	const file = startup.DeviceCheckpoint
	asksAboutDevices := snap.Only == "" && (onlyFile == "" || onlyFile == file)
	state, _ := snap.IntactContent(file).(*kubelet.DeviceState)
	// If no pod runs, as after a boot, the plugins have yet to start too.
	if !asksAboutDevices || state == nil || snap.Running.Idle() {
		return nil
	}
	pods := sync.OnceValue(snap.Inventory) // the inventory is costly, and rarely needed
	for _, e := range state.PodDeviceEntries {
		// An empty list counts as registered, because a starting kubelet writes one while it waits for the plugin.
		if _, isRegistered := state.RegisteredDevices[e.ResourceName]; isRegistered {
			continue
		}
		// The kubelet keeps the entries of a pod that has ended until it next allocates a device.
		if pod := pods().Pod(e.PodUID); pod != nil && pod.Presence == inventory.Exists {
			m := holdings.Mismatch{Kind: holdings.PluginGone, Pod: e.PodUID, Container: e.ContainerName, Resource: e.ResourceName}
			all = append(all, wordMismatch(snap, m))
		}
	}
	return all
}

// wordMismatch describes how a container differs from its assignment. The result is m together with a finding, and with
// the name of the state file that the container contradicts.
func wordMismatch(n *node.Snapshot, m holdings.Mismatch) Mismatch {
	const cpuFile, memoryFile = startup.CPUManagerState, startup.MemoryManagerState
	container := fmt.Sprintf("container %s of %s", m.Container, podName(n, m.Pod))
	// withFinding builds the result. The message of each finding takes the container first, and then args.
	withFinding := func(file string, row finding.Row, args ...any) Mismatch {
		at := fmt.Sprintf("%s[%q][%q]", file, m.Pod, m.Container)
		return Mismatch{Mismatch: m, File: file, Finding: row.At(at, append([]any{container}, args...)...)}
	}
	withCpusetFinding := func(row finding.Row, args ...any) Mismatch {
		if m.OwnCpusetIsRight { // a new pod would get the same CPUs
			row.Hint = finding.ConfinedByParent
		}
		return withFinding(cpuFile, row, args...)
	}
	victims := holdersOf(m.Victims) // the pods on whose exclusive CPUs the container runs
	switch m.Kind {
	case holdings.OtherCPUs:
		also := ""
		if len(victims) > 0 {
			also = "; it shares the exclusive CPUs of " + podsPhrase(n, victims)
		}
		return withCpusetFinding(finding.OtherCPUs, m.Observed, m.Recorded, also)
	case holdings.Intruder:
		cpusAre := m.Recorded.String() + words.Plural(m.Recorded.Size(), " is", " are")
		return withCpusetFinding(finding.Intruder, m.Observed, cpusAre, podsPhrase(n, victims))
	case holdings.OtherNUMANodes:
		return withFinding(memoryFile, finding.OtherNUMANodes, numaNodesPhrase(m.Observed), numaNodesPhrase(m.Recorded))
	case holdings.NoCPUEntry:
		return withFinding(cpuFile, finding.NoAssignment, cpuCountPhrase(m.Requested), cpuFile)
	case holdings.NoMemoryEntry:
		return withFinding(memoryFile, finding.NoAssignment, words.Size(m.Requested), memoryFile)
	case holdings.OtherCPUCount:
		return withFinding(cpuFile, finding.OtherSize, cpuCountPhrase(m.Requested), cpuCountPhrase(m.Assigned))
	case holdings.OtherMemorySize:
		return withFinding(memoryFile, finding.OtherSize, words.Size(m.Requested)+" of memory", words.Size(m.Assigned))
	case holdings.PluginGone:
		return withFinding(startup.DeviceCheckpoint, finding.PluginGone, m.Resource)
	}
	return withFinding(startup.DeviceCheckpoint, finding.NoDeviceFile, m.DeviceFile)
}

func numaNodesPhrase(set cpuset.CPUSet) string {
	return words.Plural(set.Size(), "NUMA node ", "NUMA nodes ") + set.String()
}

// cpuCountPhrase returns "1 CPU" or "3 CPUs"; 0 stands for "a fractional number of CPUs".
func cpuCountPhrase(n uint64) string {
	if n == 0 {
		return "a fractional number of CPUs"
	}
	return words.Count(int(n), "CPU", "CPUs")
}

// reportMismatches adds a finding for each mismatch. The finding is also printed as a warning, unless a problem of the
// main answer already explains the mismatch.
func (r *Result) reportMismatches() {
	// The warnings about gone plugins go first, because the table of many nodes shows only a node's first warning.
	r.Warnings = append(r.GonePluginWarnings(), r.Warnings...)
	for _, m := range r.Mismatches {
		isExplained := slices.ContainsFunc(r.Main.Problems, func(p Problem) bool {
			lacksEntry := p.Code == finding.EntryMissing.Code && p.File == m.File
			ignoresPodLevel := p.Code == finding.PodLevelIgnored.Code
			return (lacksEntry || ignoresPodLevel) && problem.HasPod(p.Pods, m.Pod)
		})
		printAsWarning := !isExplained && m.Kind != holdings.PluginGone // already added above
		r.addFinding(m.Finding, printAsWarning)
	}
}
