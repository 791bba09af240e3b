package admission

import (
	"errors"

	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
)

// Doubt is the kind of reason why the verdict on a new pod is unknown. It determines which advice is given.
type Doubt int

// The doubts about a new pod.
const (
	NotSimulated       Doubt = iota + 1 // the simulation would be too large, or needs an option that ckpt does not simulate
	MachineUnknown                      // the machine's CPUs, its NUMA nodes or their distances are not known
	NoPlugin                            // no device plugin has registered a resource that the pod requests
	DeviceNodesUnknown                  // the running kubelet has not reported the NUMA nodes of free devices
	PluginChooses                       // the result depends on which devices a plugin chooses
	RequestsUnrecorded                  // the pod fits only if other pods request little enough
	PodsMayHaveLeft                     // the pod fits only if other pods have left, and no cgroup shows whether they have
	BreaksKubelet                       // the kubelet would crash or hang while it chooses the pod's CPUs
)

// A doubtError is a reason to give up a simulation, together with its kind.
type doubtError struct {
	doubt Doubt
	why   string
}

func (e doubtError) Error() string { return e.why }

// unknownFit returns the verdict of a simulation that has given up with the error err.
func unknownFit(err error) Fit {
	fit := Fit{Verdict: Unknown, Doubt: NotSimulated, Why: err.Error()}
	var known doubtError
	switch {
	case errors.As(err, &known):
		fit.Doubt = known.doubt
	case errors.Is(err, cpualloc.ErrNeverEnds):
		fit.Doubt, fit.Why = BreaksKubelet, "the kubelet would hang while it chooses the pod's CPUs"
	case errors.Is(err, cpualloc.ErrDivideByZero):
		fit.Doubt, fit.Why = BreaksKubelet, "the kubelet would crash while it chooses the pod's CPUs"
	}
	return fit
}
