package dradriver

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// Masked returns a copy of the checkpoint in which each text that is not of the kind for its place is masked. Valid
// names stay, and so still match those in the kubelet's file.
func (c Checkpoint) Masked() Checkpoint {
	mask := secret.NewFieldMask()
	c.Driver = mask.ObjectName(c.Driver)
	c.Version = mask.Constant(c.Version)
	c.Claims = slices.Clone(c.Claims)
	for i := range c.Claims {
		claim := &c.Claims[i]
		claim.UID = mask.ObjectName(claim.UID)
		claim.Name = mask.ObjectName(claim.Name)
		claim.State = mask.Constant(claim.State)
		claim.Devices = slices.Clone(claim.Devices)
		for j, device := range claim.Devices {
			claim.Devices[j] = mask.DeviceID(device)
		}
	}
	return c
}
