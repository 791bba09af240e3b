package startup

import (
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// ignoresSystemZ are the releases whose cadvisor reads no topology on s390x.
var ignoresSystemZ = kubelet.Span{To: "1.31"}

// checkSystemZ fails the start if a static policy, the value of field, gets no topology because the machine is a mainframe.
func (s *start) checkSystemZ(stage, field, policy string) {
	if s.input.Machine.SystemZ && ignoresSystemZ.Has(s.release) {
		s.fail(stage, Step{Path: field, File: policy, Machine: "an s390x topology that only kubelets from 1.32 on read", Own: true,
			Error: "the static policy finds no CPUs and no NUMA nodes on s390x"})
	}
}

// PlatformCPUs are the CPUs that any number of pods may have as their entry, without holding them: on StarlingX, the
// reserved ones. Other kubelets have none.
func (in *Input) PlatformCPUs() cpuset.CPUSet {
	if in.Config.Reserved != config.ReservedUnchecked {
		return cpuset.CPUSet{}
	}
	return cpulist.Set(in.Config.ReservedSystemCPUs)
}
