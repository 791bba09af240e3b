package manifest

import (
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

type storedClaimEvidence struct {
	Sockets         map[string]dradriver.Socket `json:"sockets,omitzero"`
	CDI             map[string]storedCDIDevice  `json:"cdi,omitzero"`
	InvalidCDIFiles []string                    `json:"invalidCDIFiles,omitzero"`
	Unread          []string                    `json:"unread,omitzero"`
	Settling        bool                        `json:"settling,omitzero"`
	NoDriver        bool                        `json:"noDriver,omitzero"`
}

type storedCDIDevice struct {
	ID         string               `json:"id"`
	Definition dradriver.Definition `json:"definition"`
	Files      []string             `json:"files,omitzero"`
}

// storeClaimEvidence converts what a node shows about its DRA drivers to the form in which ckpt-collect.json stores it.
func storeClaimEvidence(v dradriver.Evidence) storedClaimEvidence {
	return storedClaimEvidence{
		Sockets:         v.Sockets,
		CDI:             collections.MapValues(v.CDI, func(d dradriver.CDIDevice) storedCDIDevice { return storedCDIDevice(d) }),
		InvalidCDIFiles: v.InvalidCDIFiles,
		Unread:          v.Unread,
		Settling:        v.Settling,
		NoDriver:        v.NoDriver,
	}
}

// loadClaimEvidence converts what ckpt-collect.json stores about a node's DRA drivers to the type that the rest of ckpt uses.
func loadClaimEvidence(s storedClaimEvidence) dradriver.Evidence {
	return dradriver.Evidence{
		Sockets:         s.Sockets,
		CDI:             collections.MapValues(s.CDI, func(d storedCDIDevice) dradriver.CDIDevice { return dradriver.CDIDevice(d) }),
		InvalidCDIFiles: s.InvalidCDIFiles,
		Unread:          s.Unread,
		Settling:        s.Settling,
		NoDriver:        s.NoDriver,
	}
}
