package startup

import (
	"slices"
	"testing"
)

// Missing evidence at a later stage says nothing about a fault that depends on the order of the pods.
func TestUndecidedStageDoesNotMakeAFailureCertain(t *testing.T) {
	s := newStart(&shared{input: &Input{}}, "1.36")
	s.mayFail(StageMemoryStart, []Step{{Error: "the memory differs"}})
	s.stopUndecided(StageDevices, "the device file cannot be read")
	const success = ""
	if r := s.buildResult(StageDevices); !r.Random || !slices.Equal(r.Possible, []string{"the memory differs", success}) {
		t.Errorf("random: %t, possible ends: %q; want the error or a successful start", r.Random, r.Possible)
	}
}
