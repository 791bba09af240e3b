package report

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// Driver is the checkpoint of a DRA driver, compared with the kubelet's claims.
type Driver struct {
	File string `json:"file"`
	dradriver.Checkpoint
	// OnlyHere are the claims, by UID, that the kubelet does not have in its
	// dra_manager_state, and Missing those that only the kubelet has.
	OnlyHere []string `json:"onlyHere"`
	Missing  []string `json:"missing"`
}

// DriverOf compares the resource claims that a DRA driver has prepared with those that the kubelet knows. The two keep
// separate files, which can disagree. c is the driver's checkpoint, file is its path, and claims are from the kubelet's
// state.
//
// In the result, OnlyHere has the UIDs of the claims that only the driver has. Missing has those that only the kubelet
// has for this driver. Claims has the claims of both sides, with the names that the kubelet knows; a missing claim has
// an empty State.
//
// DriverOf may modify the elements of c.Claims: it fills in their names.
func DriverOf(file string, c dradriver.Checkpoint, claims []kubelet.Claim) Driver {
	d := Driver{File: file, Checkpoint: c, OnlyHere: []string{}, Missing: []string{}}
	for _, claim := range c.Claims {
		if !slices.ContainsFunc(claims, func(kubeletClaim kubelet.Claim) bool { return kubeletClaim.ClaimUID == claim.UID }) {
			d.OnlyHere = append(d.OnlyHere, claim.UID)
		}
	}
	for _, kubeletClaim := range claims {
		name := kubeletClaim.Namespace + "/" + kubeletClaim.ClaimName
		i := slices.IndexFunc(c.Claims, func(claim dradriver.Claim) bool { return claim.UID == kubeletClaim.ClaimUID })
		switch {
		case i >= 0: // both have the claim
			d.Claims[i].Name = name
		case len(kubeletClaim.DriverState[c.Driver].Devices) > 0: // only the kubelet has it, with devices of this driver
			d.Missing = append(d.Missing, kubeletClaim.ClaimUID)
			d.Claims = append(d.Claims, dradriver.Claim{UID: kubeletClaim.ClaimUID, Name: name, Devices: []string{}})
		}
	}
	return d
}

// writeDriverClaims writes a table of the claims in a driver's file.
func writeDriverClaims(p *page.Page, c *dradriver.Checkpoint) {
	t := newClaimTable("CLAIM", "DRIVER", "STATE", "DEVICES")
	for _, claim := range c.Claims {
		state := claim.State
		if state == dradriver.Prepared {
			state = string(dradriver.RecordPrepared) // the word that ckpt uses in its other tables
		}
		t.add(cmp.Or(claim.Name, claim.UID), c.Driver, state, listIDs(claim.Devices))
	}
	t.write(p)
}

// writeClaims writes a table of each resource claim's status with the kubelet, in its driver's checkpoint, at the
// driver's socket and in the CDI files. It writes nothing if only the kubelet's side is known, which other tables
// already show.
func writeClaims(p *page.Page, claims []dradriver.Status) {
	knowsDriversSide := false
	t := newClaimTable("CLAIM", "DRIVER", "KUBELET", "CHECKPOINT", "SOCKET", "CDI")
	for _, c := range claims {
		cdi := worstDefinition(c.CDI)
		if c.Checkpoint != dradriver.RecordUnknown || c.Socket != dradriver.SocketUnknown || cdi != dradriver.DefinitionUnknown {
			knowsDriversSide = true
		}
		t.add(cmp.Or(c.Name, c.UID), c.Driver, string(c.Kubelet), string(c.Checkpoint), string(c.Socket), string(cdi))
	}
	if knowsDriversSide {
		t.write(p)
	}
}

// worstDefinition returns the worst state among a claim's CDI devices: undefined, conflicting, unknown or defined, in
// that order. It is unknown if there are no devices.
func worstDefinition(devices []dradriver.CDIDevice) dradriver.Definition {
	for _, definition := range []dradriver.Definition{dradriver.Undefined, dradriver.Conflicting, dradriver.DefinitionUnknown, dradriver.Defined} {
		if slices.ContainsFunc(devices, func(d dradriver.CDIDevice) bool { return d.Definition == definition }) {
			return definition
		}
	}
	return dradriver.DefinitionUnknown
}
