package dra

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Convert returns s unchanged if both versions record the same facts about a claim. The versions up to 1.30 record
// other facts than the later ones, so between those two groups it converts only an empty state, and otherwise fails.
func (k Kind) Convert(s *State, from, to *format.Version[State], _ *format.Node) (*State, error) {
	if isClassic(from) == isClassic(to) {
		return s, nil
	}
	if len(s.Claims)+len(s.ClaimInfoStateList) > 0 {
		return nil, &format.LossError{Text: fmt.Sprintf("dra/%s and dra/%s record different facts about a claim", to.Name, from.Name)}
	}
	empty, _ := k.Approximate(s, from, to) // a state without claims has no gaps
	return empty, nil
}

// isClassic reports whether v is v1 or v2, the versions of kubelets up to 1.30. It compares names, because v3 has several
// variants.
func isClassic(v *format.Version[State]) bool { return v.Name != versionV3.Name }

// Approximate converts between the "classic" claims of v1 and v2 (kubelets up to 1.30) and the claims of v3 (1.31 and
// later). It carries over what both record: the name of a claim, its pods, its drivers and their CDI IDs. Classic claims
// do not name pools, devices or requests. So after a conversion to v3, those are missing, and gaps says so.
//
// Approximate returns nil if both versions are classic or both are v3, because their claims have the same form.
func (Kind) Approximate(s *State, from, to *format.Version[State]) (_ *State, gaps []format.Loss) {
	if isClassic(from) == isClassic(to) {
		return nil, nil
	}
	if isClassic(to) {
		return &State{Claims: collections.MapSlice(s.ClaimInfoStateList, Claim.toClassic)}, nil
	}
	if len(s.Claims) > 0 {
		gaps = []format.Loss{{Path: "Devices", Reason: "dra/" + from.Name + " names the CDI devices of claims but not the pools, devices and requests behind them"}}
	}
	return &State{ClaimInfoStateList: collections.MapSlice(s.Claims, ClassicClaim.toClaim)}, gaps
}

// toClaim returns c as a claim of v3. It lists every driver that c names anywhere. The CDI IDs of a driver become one
// device without a pool or a name, because a classic claim records neither.
func (c ClassicClaim) toClaim() Claim {
	drivers := map[string]DriverState{}
	if c.DriverName != "" {
		drivers[c.DriverName] = DriverState{}
	}
	for _, h := range c.ResourceHandles {
		if h.DriverName != "" {
			drivers[h.DriverName] = DriverState{}
		}
	}
	for driver, ids := range c.CDIDevices {
		var devices []Device
		if len(ids) > 0 {
			devices = []Device{{CDIDeviceIDs: ids}}
		}
		drivers[driver] = DriverState{Devices: devices}
	}
	if len(drivers) == 0 {
		drivers = nil
	}
	return Claim{c.ClaimUID, c.ClaimName, c.Namespace, c.PodUIDs, drivers}
}

// toClassic returns c as a classic claim, with the CDI IDs of all devices merged for each driver. A classic claim has
// one DriverName, which becomes the first driver in alphabetical order. If there are several drivers, each also gets a
// resource handle without data.
func (c Claim) toClassic() ClassicClaim {
	out := ClassicClaim{ClaimUID: c.ClaimUID, ClaimName: c.ClaimName, Namespace: c.Namespace, PodUIDs: c.PodUIDs}
	for i, driver := range sorted.Keys(c.DriverState) {
		if i == 0 {
			out.DriverName = driver
		}
		if len(c.DriverState) > 1 { // a kubelet asks the driver of each handle to release the claim
			out.ResourceHandles = append(out.ResourceHandles, Handle{DriverName: driver})
		}
		for _, d := range c.DriverState[driver].Devices {
			if len(d.CDIDeviceIDs) > 0 {
				if out.CDIDevices == nil {
					out.CDIDevices = map[string][]string{}
				}
				out.CDIDevices[driver] = append(out.CDIDevices[driver], d.CDIDeviceIDs...)
			}
		}
	}
	return out
}
