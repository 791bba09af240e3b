package dradriver

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// Masked returns a copy of the checkpoint in which each text that is not of the kind for its place is masked. Valid
// names stay, and so still match those in the kubelet's file.
func (c Checkpoint) Masked() Checkpoint {
	mask := secret.NewFieldMask()
	c.Driver, c.Version, c.Claims = mask.ObjectName(c.Driver), mask.Constant(c.Version), slices.Clone(c.Claims)
	for i := range c.Claims {
		claim := &c.Claims[i]
		claim.UID, claim.Name, claim.State = mask.ObjectName(claim.UID), mask.ObjectName(claim.Name), mask.Constant(claim.State)
		claim.Devices = slices.Clone(claim.Devices)
		for j, device := range claim.Devices {
			claim.Devices[j] = mask.DeviceID(device)
		}
	}
	return c
}
