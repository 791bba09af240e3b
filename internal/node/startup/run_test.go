package startup_test

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Missing evidence at a later stage says nothing about a fault that depends on the order of the pods.
func TestUndecidedStageDoesNotMakeAFailureCertain(t *testing.T) {
	all := readRecorded(t, filepath.Join(recordings, "cases.jsonl.gz"))
	i := slices.IndexFunc(all, func(r recorded) bool { return r.ID == "memory/matching/order-single-then-group" })
	q, err := all[i].input("1.33")
	if err != nil {
		t.Fatal(err)
	}
	q.Only = ""
	q.Gaps.Add(gap.StateFile, startup.DeviceCheckpoint, errors.New("it cannot be read"))
	a := startOne(t, q)
	if !slices.ContainsFunc(a.Steps, func(s startup.Step) bool { return s.Warning == "it cannot be read" }) {
		t.Fatalf("the start does not reach the device file: %+v", a.Steps)
	}
	const success = ""
	if !a.Random || a.Error == "" || !slices.Contains(a.Possible, success) {
		t.Errorf("random: %t, possible ends: %q; want an error or a successful start", a.Random, a.Possible)
	}
}
