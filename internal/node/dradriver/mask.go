package dradriver

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// Masked returns a copy of the checkpoint that is safe to share. Each text that does not look like what belongs in its
// field, and so may be a secret, is masked. Valid names stay, so that they still match those in the kubelet's file.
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
