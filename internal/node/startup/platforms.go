package startup

import (
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// ignoresSystemZ are the releases whose cadvisor reads no topology on s390x.
var ignoresSystemZ = kubelet.Span{To: "1.31"}

// checkSystemZ fails the start if the machine is an s390x mainframe, and this release cannot read the topology of such
// machines. Call it only for a static CPU or memory policy. field is the configuration field that selects the policy,
// and policy is its value.
func (s *start) checkSystemZ(stage, field, policy string) {
	if s.input.Machine.SystemZ && ignoresSystemZ.Has(s.release) {
		s.fail(stage, Step{Path: field, File: policy, Machine: "an s390x topology, which only kubelets 1.32 and later can read",
			Own:   true, // the error is in ckpt's own words, not the kubelet's
			Error: "the static policy finds no CPUs and no NUMA nodes on s390x"})
	}
}

// PlatformCPUs returns the reserved CPUs on StarlingX, and an empty set elsewhere. That kubelet records them as the
// entry of each platform pod, so they are shared although they look assigned.
func (in *Input) PlatformCPUs() cpuset.CPUSet {
	settings := in.AsInstalled(in.Config)
	// Reserved says how the vendor's kubelet treats reserved CPUs. Only StarlingX has ReservedUnchecked.
	if settings.Reserved != config.ReservedUnchecked {
		return cpuset.CPUSet{}
	}
	return cpulist.Set(settings.ReservedSystemCPUs)
}
