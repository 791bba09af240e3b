package report

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// Driver is the file of a DRA driver on its node.
type Driver struct {
	File string `json:"file"`
	dradriver.Checkpoint
	// OnlyHere are the claims, by UID, that the kubelet does not have in its
	// dra_manager_state, and Missing those that only the kubelet has.
	OnlyHere []string `json:"onlyHere"`
	Missing  []string `json:"missing"`
}

// DriverOf compares the file of a driver with the claims that the kubelet has.
func DriverOf(file string, c dradriver.Checkpoint, claims []kubelet.Claim) Driver {
	d := Driver{File: file, Checkpoint: c, OnlyHere: []string{}, Missing: []string{}}
	for _, claim := range c.Claims {
		if !slices.ContainsFunc(claims, func(k kubelet.Claim) bool { return k.ClaimUID == claim.UID }) {
			d.OnlyHere = append(d.OnlyHere, claim.UID)
		}
	}
	for _, k := range claims {
		at := slices.IndexFunc(c.Claims, func(claim dradriver.Claim) bool { return claim.UID == k.ClaimUID })
		switch {
		case at >= 0:
			c.Claims[at].Name = k.Namespace + "/" + k.ClaimName
		case len(k.DriverState[c.Driver].Devices) > 0:
			d.Missing = append(d.Missing, k.ClaimUID)
			d.Claims = append(d.Claims, dradriver.Claim{UID: k.ClaimUID, Name: k.Namespace + "/" + k.ClaimName, Devices: []string{}})
		}
	}
	return d
}

// writeClaims writes a table of the driver's claims, and marks those that only the driver or only the kubelet has.
func (d Driver) writeClaims(p *page.Page) {
	t := page.Table{Columns: "lllll"}
	t.Head("CLAIM", "DRIVER", "STATE", "DEVICES", "ONLY IN")
	for _, c := range d.Claims {
		state, only := "prepared", ""
		if c.State != dradriver.Prepared {
			state = c.State
		}
		if slices.Contains(d.OnlyHere, c.UID) {
			only = d.File
		} else if slices.Contains(d.Missing, c.UID) {
			only = "dra_manager_state"
		}
		name := c.Name
		if name == "" {
			name = c.UID
		}
		t.Row(name, d.Driver, state, strings.Join(c.Devices, " "), only)
	}
	p.Section(&t)
}
