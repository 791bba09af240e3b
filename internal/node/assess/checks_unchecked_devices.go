package assess

import (
	"errors"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// uncheckedDevicesGap returns a gap if running pods may have devices that ckpt could not compare with the device manager's
// file. It returns nil otherwise, or if the question is not about devices.
//
// Up to 1.32, every healthy node with a device plugin has this gap unless its pods are listed. So the gap only withholds
// a good answer. It is not part of [evidence.gap], which would also hold up repairs.
func (e evidence) uncheckedDevicesGap() *gap.Gap {
	if e.Node.Only != "" || (e.File != "" && e.File != startup.DeviceCheckpoint) {
		return nil
	}
	in := e.startInput()
	undecided := in.CompareDevices().Undecided
	isUnrecorded := func(h startup.Holder) bool { return e.pods().Pod(h.Pod).IsUnrecorded() }
	switch {
	case len(undecided) == 0:
		return nil
	case e.mayGetSpecs() && slices.ContainsFunc(undecided, isUnrecorded):
		return &gap.Gap{Part: gap.Devices, Err: errors.New("devices cannot be checked without --pods")}
	}
	return &gap.Gap{Part: gap.Devices, Err: errors.New("the devices of " + podsPhrase(e.Node, undecided) + " could not be checked")}
}
