package problem

import (
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// FileWarnings returns, as warnings, the faults in state files that the kubelets of all results accept all the same. If
// onlyFile is the name of a file, the others are skipped. Unassigned CPUs, and what a release ignores or refuses, are
// left to [Find], which knows more about them.
func FileWarnings(in startup.Input, results []startup.Result, onlyFile string) (all []kubelet.Finding) {
	if blob, found := in.Files[onlyFile]; found {
		in.Files = startup.Files{onlyFile: blob}
	}
	f := &finder{input: &in, results: results}
	for _, name := range sortedKeys(in.Files) {
		if !f.acceptedCleanly(name) {
			continue
		}
		for _, fault := range in.Findings(name) {
			switch fault.Code {
			case finding.CPUsUnassigned.Code, finding.Ignores.Code, finding.Refused.Code:
				continue
			}
			// The file alone does not tell platform pods from others; doubleAssignments does.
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
	if f.input.Only != "" {
		return nil
	}
	for _, check := range []struct {
		file string
		row  finding.Row
	}{{startup.CPUManagerState, finding.CPUHeldTwice}, {startup.DeviceCheckpoint, finding.DeviceHeldTwice}} {
		if !f.acceptedCleanly(check.file) {
			continue
		}
		p := Problem{Code: check.row.Code, File: check.file}
		shared := f.sharedResources(check.file)
		for _, key := range sortedKeys(shared) {
			for _, pod := range shared[key] {
				p.Pods = addPod(p.Pods, pod)
			}
		}
		if p.Pods != nil {
			all = append(all, p)
		}
	}
	return all
}

// sharedResources returns the pods of each CPU or device that an intact file assigns to more than one.
func (f *finder) sharedResources(file string) map[string][]string {
	firstOwner, shared := map[string]string{}, map[string][]string{}
	assign := func(key, pod string) {
		switch first, taken := firstOwner[key]; {
		case !taken:
			firstOwner[key] = pod
		case pod != first:
			shared[key] = append(shared[key], first, pod)
		}
	}
	switch st := f.input.IntactContent(file).(type) {
	case *kubelet.CPUState:
		for _, h := range f.holdersIn(file) {
			for _, cpu := range cpulist.Of(h.CPUs) {
				assign(strconv.Itoa(cpu), h.Pod)
			}
		}
	case *kubelet.DeviceState:
		for _, e := range st.PodDeviceEntries {
			for _, ids := range e.DeviceIDs {
				for _, id := range ids {
					assign(e.ResourceName+" "+id, e.PodUID)
				}
			}
		}
	}
	return shared
}
