package dra

import (
	"encoding/json"
	"fmt"
	"slices"
)

// State is the content of a dra_manager_state: Claims up to 1.30,
// ClaimInfoStateList from 1.31 on.
type State struct {
	Claims             []ClassicClaim `json:"entries"`
	ClaimInfoStateList []Claim
}

// MarshalJSON writes the claims under the name that the file has for them: "entries" up to 1.30, and "ClaimInfoStateList"
// from 1.31 on.
func (s State) MarshalJSON() ([]byte, error) {
	if s.Claims != nil {
		return json.Marshal(map[string]any{"entries": s.Claims})
	}
	return json.Marshal(map[string]any{"ClaimInfoStateList": s.ClaimInfoStateList})
}

// List returns all claims in the form of 1.31 and later. A claim of an older kubelet gets one device for each driver, with
// only the CDI IDs, because these releases recorded no pool, name or requests. Its resource handles are left out.
func (s State) List() []Claim {
	list := slices.Clone(s.ClaimInfoStateList)
	for _, c := range s.Claims {
		claim := Claim{ClaimUID: c.ClaimUID, ClaimName: c.ClaimName, Namespace: c.Namespace, PodUIDs: c.PodUIDs, DriverState: map[string]DriverState{}}
		for driver, ids := range c.CDIDevices {
			claim.DriverState[driver] = DriverState{Devices: []Device{{CDIDeviceIDs: ids}}}
		}
		list = append(list, claim)
	}
	return list
}

// Claim is a prepared resource claim as kubelet 1.31 and later store it.
type Claim struct {
	ClaimUID    string
	ClaimName   string
	Namespace   string
	PodUIDs     NameSet
	DriverState map[string]DriverState
}

// NameSet is a set of names, such as pod UIDs.
type NameSet map[string]Member

// Member is the empty value of a NameSet.
type Member struct{}

// DriverState is what one driver allocated for a claim.
type DriverState struct {
	Devices            []Device
	SkipNodeOperations []string `json:"skipNodeOperations,omitempty"` // 1.37+
}

// Device is one allocated device.
type Device struct {
	PoolName     string
	DeviceName   string
	ShareID      *string `json:",omitempty"` // 1.35+
	RequestNames []string
	CDIDeviceIDs []string
}

// ClassicClaim is a prepared resource claim as kubelet 1.29 and 1.30 store it.
type ClassicClaim struct {
	DriverName      string
	ClassName       string
	ClaimUID        string
	ClaimName       string
	Namespace       string
	PodUIDs         NameSet
	ResourceHandles []Handle
	CDIDevices      map[string][]string
}

// Handle is a driver's own data of a ClassicClaim.
type Handle struct {
	DriverName string `json:"driverName,omitempty"`
	Data       string `json:"data,omitempty"`
	Structured any    `json:"structuredData,omitempty"` // 1.30
}

// Holders yields each pod that uses a claim, for a file of any release. The container name is always empty, because claims
// are prepared for whole pods.
func (s *State) Holders(yield func(pod, container string)) {
	for _, c := range s.List() {
		for pod := range c.PodUIDs {
			yield(pod, "")
		}
	}
}

// Identity returns the claim's UID, which is unique within a file.
func (c Claim) Identity() string { return c.ClaimUID }

// Identity returns the claim's UID, which is unique within a file.
func (c ClassicClaim) Identity() string { return c.ClaimUID }

// Identity returns a key that distinguishes the devices of a claim.
func (d Device) Identity() string {
	return d.PoolName + "/" + d.DeviceName + "/" + fmt.Sprint(d.RequestNames)
}
