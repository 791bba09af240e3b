package problem

import (
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// FileWarnings returns warnings about faults in state files that do not keep the kubelet from starting. It covers the
// files that every simulated start in results accepts. If onlyFile is the name of a file, the other files are skipped.
//
// It leaves out findings that are only informational, and the faults that [Find] judges. All other faults become
// warnings, even those that are errors for the file alone, because the kubelet accepts the file.
func FileWarnings(in startup.Input, results []startup.Result, onlyFile string) (all []kubelet.Finding) {
	if onlyFile != "" {
		blob, found := in.Files[onlyFile]
		if !found { // for example, the file is deleted before the kubelet starts
			return nil
		}
		in.Files = startup.Files{onlyFile: blob}
	}
	f := &finder{input: &in, results: results}
	for _, name := range sorted.Keys(in.Files) {
		if !f.acceptedCleanly(name) {
			continue
		}
		saidIgnored := false
		for _, fault := range in.Findings(name) {
			if fault.Severity == kubelet.SeverityInfo || f.isLeftToFind(fault) {
				continue
			}
			fault.Severity = kubelet.SeverityWarning
			fault.Message = name + ": " + fault.Message
			if fault.Code == finding.HalvesDiffer.Code && !saidIgnored {
				fault.Message += "; " + finding.EditIsIgnored
				saidIgnored = true
			}
			all = append(all, fault)
		}
	}
	return all
}

// isLeftToFind reports whether a fault of a state file needs no warning, because [Find] judges it with more knowledge of
// the node.
func (f *finder) isLeftToFind(fault kubelet.Finding) bool {
	switch fault.Code {
	case finding.CPUsUnassigned.Code, finding.Ignores.Code, finding.Refused.Code:
		return true
	case finding.CPUHeldTwice.Code:
		// Platform pods may share their CPUs, and the file alone does not distinguish them from other pods.
		return !f.input.PlatformCPUs().IsEmpty()
	}
	return false
}

// doubleAssignments returns a problem for each of the CPU and device files that the kubelet accepts, although the file
// assigns a CPU or device to more than one pod.
func (f *finder) doubleAssignments() (all []Problem) {
	checks := []struct{ file, code string }{
		{startup.CPUManagerState, finding.CPUHeldTwice.Code},
		{startup.DeviceCheckpoint, finding.DeviceHeldTwice.Code},
	}
	for _, check := range checks {
		// The file's own findings say whether there is a double assignment, but do not name the pods.
		isDouble := func(found kubelet.Finding) bool { return found.Code == check.code }
		if !f.acceptedCleanly(check.file) || !slices.ContainsFunc(f.input.Verdict(check.file).Findings, isDouble) {
			continue
		}
		if pods := f.podsSharingResources(check.file); pods != nil {
			all = append(all, Problem{Code: check.code, File: check.file, Pods: pods})
		}
	}
	return all
}

// podsSharingResources returns the pods to which a state file assigns a CPU or device that another pod has too.
func (f *finder) podsSharingResources(file string) (pods []startup.Holder) {
	for _, owners := range sorted.All(f.podsByResource(file)) {
		if len(owners) > 1 {
			for _, uid := range owners {
				pods = addPod(pods, uid)
			}
		}
	}
	return pods
}

// podsByResource returns the UIDs of the pods to which an intact state file assigns each CPU or device. A key is the
// number of a CPU, or the resource name and ID of a device.
func (f *finder) podsByResource(file string) map[string][]string {
	owners := map[string][]string{}
	switch st := f.input.IntactContent(file).(type) {
	case *kubelet.CPUState:
		for _, h := range f.holdersIn(file) {
			for _, cpu := range cpulist.Of(h.CPUs) {
				key := strconv.Itoa(cpu)
				owners[key] = append(owners[key], h.Pod)
			}
		}
	case *kubelet.DeviceState:
		for e := range holdings.Entries(st) {
			for _, id := range e.Devices() {
				key := e.Resource + " " + id
				owners[key] = collections.AppendUnique(owners[key], e.Pod)
			}
		}
	}
	return owners
}
