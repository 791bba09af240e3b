// Package dradriver reads the checkpoint.json in which a DRA driver, such as NVIDIA's,
// keeps the claims that it has prepared. The kubelet has the same claims in its
// dra_manager_state, and neither knows when the other loses one.
//
// It recognises the files of NVIDIA's driver, of dra-example-driver and of drivers derived
// from them, in any version with the same structure. It reads only claims and devices.
package dradriver

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// Checkpoint is the file of a driver.
type Checkpoint struct {
	Driver  string  `json:"driver"`  // "gpu.nvidia.com"; "": the file does not tell
	Version string  `json:"version"` // the newest that the file has: "v2"
	Corrupt bool    `json:"corrupt"` // a checksum does not match
	Claims  []Claim `json:"claims"`
}

// Claim is a resource claim as the driver knows it.
type Claim struct {
	UID   string `json:"uid"`
	Name  string `json:"name"` // namespace/name; "": the file does not tell
	State string `json:"state"`
	// Devices are pool/name, or the name alone.
	Devices []string `json:"devices"`
}

// Prepared is the state of a claim whose devices are ready. Drivers have others for what
// they have begun.
const Prepared = "PrepareCompleted"

// Read decodes the checkpoint of a DRA driver. It returns nil if blob is not one.
func Read(blob []byte) *Checkpoint {
	var versions map[string]json.RawMessage
	if json.Unmarshal(blob, &versions) != nil {
		return nil
	}
	c := &Checkpoint{Claims: []Claim{}}
	newest := 0
	var claims map[string]json.RawMessage
	for name, raw := range versions {
		n, err := strconv.Atoi(strings.TrimPrefix(name, "v"))
		var members map[string]json.RawMessage
		if err != nil || name[0] != 'v' || n <= newest || json.Unmarshal(raw, &members) != nil {
			continue
		}
		for member, raw := range members {
			var found map[string]json.RawMessage
			if strings.HasPrefix(member, "preparedClaims") && json.Unmarshal(raw, &found) == nil {
				newest, c.Version, claims = n, name, found
			}
		}
	}
	if newest == 0 {
		return nil
	}
	if state := statefile.Parse(blob); state.Format != statefile.Foreign {
		c.Corrupt = state.Check() != nil
	} else {
		c.Corrupt = !checksumsMatch(versions)
	}
	for uid, raw := range claims {
		c.Claims = append(c.Claims, c.readClaim(uid, raw))
	}
	slices.SortFunc(c.Claims, func(a, b Claim) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.UID, b.UID)) })
	return c
}

// checksumsMatch checks the checksums that the file has: one over v1, and one within each later
// version. A driver computes each over the JSON that it writes, with 0 in its place.
func checksumsMatch(versions map[string]json.RawMessage) bool {
	matches := func(stored json.RawMessage, text string) bool {
		var compact bytes.Buffer
		if json.Compact(&compact, []byte(text)) != nil {
			return false
		}
		return string(stored) == strconv.FormatUint(uint64(checksum.New(compact.Bytes())), 10)
	}
	if stored, ok := versions["checksum"]; ok && versions["v1"] != nil && !matches(stored, `{"checksum":0,"v1":`+string(versions["v1"])+`}`) {
		return false
	}
	for _, raw := range versions {
		var own struct{ Checksum json.RawMessage }
		if json.Unmarshal(raw, &own) != nil || own.Checksum == nil {
			continue
		}
		// The sum is the first member.
		if !matches(own.Checksum, strings.Replace(string(raw), string(own.Checksum), "0", 1)) {
			return false
		}
	}
	return true
}

// readClaim decodes a claim's name, state and devices; the simplest drivers store only a list of devices. It also
// sets c.Driver if a device reveals it.
func (c *Checkpoint) readClaim(uid string, raw json.RawMessage) Claim {
	claim := Claim{UID: uid, State: Prepared, Devices: []string{}}
	var named struct{ CheckpointState, Name, Namespace string }
	if json.Unmarshal(raw, &named) == nil {
		claim.State = cmp.Or(named.CheckpointState, Prepared)
		if named.Name != "" {
			claim.Name = named.Namespace + "/" + named.Name
		}
	}
	var tree any
	if json.Unmarshal(raw, &tree) == nil {
		c.collectDevices(tree, &claim)
	}
	slices.Sort(claim.Devices)
	return claim
}

// collectDevices appends each device found anywhere in a JSON tree to claim.Devices, and sets c.Driver from the
// first CDI device ID.
func (c *Checkpoint) collectDevices(tree any, claim *Claim) {
	switch t := tree.(type) {
	case []any:
		for _, value := range t {
			c.collectDevices(value, claim)
		}
	case map[string]any:
		var pool, name string
		for key, value := range t {
			text, _ := value.(string)
			switch strings.ToLower(key) {
			case "devicename":
				name = text
			case "poolname":
				pool = text + "/"
			case "cdideviceids":
				// "k8s.gpu.nvidia.com/claim=…", or "/device=…"
				if ids, _ := value.([]any); len(ids) > 0 {
					id, _ := ids[0].(string)
					vendor, _, _ := strings.Cut(id, "/")
					c.Driver = cmp.Or(c.Driver, strings.TrimPrefix(vendor, "k8s."))
				}
			}
		}
		if name != "" {
			claim.Devices = append(claim.Devices, pool+name)
		}
		for _, value := range t {
			c.collectDevices(value, claim)
		}
	}
}
