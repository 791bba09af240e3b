package admission

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
)

// A pod that breaks the kubelet must not get the advice for one that is merely too hard to simulate, which is to try it.
func TestUnknownFitHasItsDoubt(t *testing.T) {
	for err, want := range map[error]Doubt{
		cpualloc.ErrNeverEnds:                 BreaksKubelet,
		cpualloc.ErrDivideByZero:              BreaksKubelet,
		errTooManyHints:                       NotSimulated,
		doubtError{PluginChooses, "a reason"}: PluginChooses,
	} {
		if fit := unknownFit(err); fit.Verdict != Unknown || fit.Doubt != want {
			t.Errorf("%v: got %+v, want an unknown verdict with the doubt %d", err, fit, want)
		}
	}
}
