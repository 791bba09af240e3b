package checksum_test

import (
	"errors"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
)

// Verify computes with the checksum field set to 0, and must put the stored value back.
func TestVerifyKeepsTheStoredChecksum(t *testing.T) {
	var names checksum.Names
	claim := struct {
		Device   string
		Checksum checksum.Checksum
	}{Device: "gpu-0"}
	if err := names.Seal(&claim, &claim.Checksum); err != nil {
		t.Fatal(err)
	}
	stored := claim.Checksum

	for device, want := range map[string]error{"gpu-0": nil, "gpu-1": checksum.ErrCorruptCheckpoint} {
		claim.Device = device
		if err := names.Verify(&claim, &claim.Checksum); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", device, err, want)
		}
		if claim.Checksum != stored {
			t.Fatalf("%s: Verify changed the checksum from %d to %d", device, stored, claim.Checksum)
		}
	}
}

// A value without a checksum is neither valid nor corrupt, even if the stored value is 0.
func TestVerifyReportsAValueThatCannotBeSummed(t *testing.T) {
	var names checksum.Names
	first, second := "gpu-0", "gpu-1"
	inUse := map[*string]bool{&first: true, &second: false} // pointers have no stable order
	for _, stored := range []checksum.Checksum{0, 42} {
		sum := stored
		err := names.Verify(inUse, &sum)
		if err == nil || errors.Is(err, checksum.ErrCorruptCheckpoint) {
			t.Errorf("stored %d: got %v, want the error of Sum", stored, err)
		}
		if sum != stored {
			t.Errorf("Verify changed the checksum from %d to %d", stored, sum)
		}
	}
}
