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

// FileWarnings returns a warning for each fault in a state file that all simulated kubelets accept despite that fault.
// If onlyFile is the name of a file, the other files are skipped. Unassigned CPUs, and what a release ignores or
// refuses, are left to [Find], which knows more about them.
func FileWarnings(in startup.Input, results []startup.Result, onlyFile string) (all []kubelet.Finding) {
	if blob, found := in.Files[onlyFile]; found {
		in.Files = startup.Files{onlyFile: blob}
	}
	f := &finder{input: &in, results: results}
	for _, name := range sorted.Keys(in.Files) {
		if !f.acceptedCleanly(name) {
			continue
		}
		for _, fault := range in.Findings(name) {
			switch fault.Code {
			case finding.CPUsUnassigned.Code, finding.Ignores.Code, finding.Refused.Code:
				continue
			}
			// The file alone does not distinguish platform pods from others; doubleAssignments does.
			mayBePlatformPods := fault.Code == finding.CPUHeldTwice.Code && !in.PlatformCPUs().IsEmpty()
			if fault.Severity != kubelet.SeverityInfo && !mayBePlatformPods {
				fault.Severity = kubelet.SeverityWarning
				fault.Message = name + ": " + fault.Message
				all = append(all, fault)
			}
		}
	}
	return all
}

// doubleAssignments finds pods to which an accepted file assigns the same CPUs or devices.
func (f *finder) doubleAssignments() (all []Problem) {
	for _, check := range []struct {
		file string
		row  finding.Row
	}{{startup.CPUManagerState, finding.CPUHeldTwice}, {startup.DeviceCheckpoint, finding.DeviceHeldTwice}} {
		// The check of the file has looked for this already, but does not name the pods.
		isDouble := func(found kubelet.Finding) bool { return found.Code == check.row.Code }
		if !f.acceptedCleanly(check.file) || !slices.ContainsFunc(f.input.Verdict(check.file).Findings, isDouble) {
			continue
		}
		p := Problem{Code: check.row.Code, File: check.file}
		for _, owners := range sorted.All(f.podsByResource(check.file)) {
			if len(owners) > 1 {
				for _, pod := range owners {
					p.Pods = addPod(p.Pods, pod)
				}
			}
		}
		if p.Pods != nil {
			all = append(all, p)
		}
	}
	return all
}

// podsByResource returns the pods to which an intact file assigns each CPU or device.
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
