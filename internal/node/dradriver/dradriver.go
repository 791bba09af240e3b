// Package dradriver joins what a node knows of each resource claim: the kubelet's
// dra_manager_state, the checkpoint and the sockets of the claim's DRA driver, and the CDI files
// from which the container runtime takes its devices. None of these notices when another loses a claim.
//
// It recognises the checkpoints of NVIDIA's driver, dra-example-driver, the SR-IOV driver and
// drivers derived from them, in any version with the same structure. It reads only claims and devices.
package dradriver

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/fnv"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// Checkpoint is the decoded checkpoint file of a DRA driver: the claims that the driver has prepared.
type Checkpoint struct {
	Driver  string  `json:"driver"`  // such as "gpu.nvidia.com"; empty if the file does not say
	Version string  `json:"version"` // the newest version in the file that ckpt understands, such as "v2"
	Corrupt bool    `json:"corrupt"` // a checksum does not match, or the file is not JSON
	Claims  []Claim `json:"claims"`
}

// Claim is a resource claim as the driver knows it.
type Claim struct {
	UID   string `json:"uid"`
	Name  string `json:"name"` // namespace/name; empty if the file does not say
	State string `json:"state"`
	// Devices are pool/name, or the name alone.
	Devices []string `json:"devices"`
}

// Prepared is the state of a claim whose devices are ready. Drivers use other states for claims that they have only
// begun to prepare.
const Prepared = "PrepareCompleted"

// object is a JSON object whose members are not decoded yet.
type object map[string]json.RawMessage

// objectOf decodes a JSON object without decoding its members. It returns nil for anything else.
func objectOf(raw []byte) (o object) {
	if json.Unmarshal(raw, &o) != nil {
		return nil
	}
	return o
}

// hasOnly reports whether all members have one of these names.
func (o object) hasOnly(names ...string) bool {
	for name := range o {
		if !slices.Contains(names, name) {
			return false
		}
	}
	return true
}

// newestVersion returns the name and content of the member with the highest version, of those that are named v1, v2 and
// so on and are objects. content is nil if there is none.
func (o object) newestVersion() (name string, content object) {
	newest := 0
	for member, raw := range o {
		n, isVersion := versionNumber(member)
		if !isVersion || n <= newest {
			continue
		}
		if members := objectOf(raw); members != nil {
			newest, name, content = n, member, members
		}
	}
	return name, content
}

// versionNumber returns the number in the name of a version, such as 2 for "v2". isVersion is false for any other name.
func versionNumber(name string) (n int, isVersion bool) {
	n, err := strconv.Atoi(strings.TrimPrefix(name, "v"))
	return n, err == nil && name == "v"+strconv.Itoa(n)
}

// Read decodes the checkpoint of a DRA driver. It returns nil if blob is not one. It knows two layouts: an API object
// of the kind Checkpoint, and an object with members v1, v2 and so on, of which it reads the newest that it understands.
func Read(blob []byte) *Checkpoint {
	file := objectOf(blob)
	if file == nil {
		return nil
	}
	// A driver may write either layout through this module's checkpoint.State, which adds checksums of its own.
	state := statefile.Parse(blob)
	writtenByState := state.Format != statefile.Foreign
	if c := readAPIObject(file); c != nil {
		c.Corrupt = writtenByState && state.Check() != nil
		return c
	}
	if !writtenByState {
		maps.DeleteFunc(file, isUnknownVersion)
	}
	version, content := file.newestVersion()
	isOtherAPIObject := file["kind"] != nil && !writtenByState // such as a manifest, which readAPIObject has not accepted
	if content == nil || isOtherAPIObject {
		return nil
	}
	claims, hasClaims := preparedClaims(content)
	c := newCheckpoint(version, claims, isCorrupt(state, file))
	// A driver without claims leaves the list out, and its file could then be that of any program. So a file without the list
	// counts as a driver's only if its checksum is right, and the version has no member that drivers are not known to write.
	isEmptyCheckpoint := file["checksum"] != nil && !c.Corrupt && content.isEmptyVersion()
	if !hasClaims && !isEmptyCheckpoint {
		return nil
	}
	return c
}

// isEmptyVersion reports whether o has only the members that a driver without claims writes.
func (o object) isEmptyVersion() bool { return o.hasOnly("checksum", "nodeBootID") }

// isUnknownVersion reports whether a member of a checkpoint is a later version with another structure. ckpt can read
// neither its claims nor its checksum. Drivers keep the earlier versions up to date, to allow a rollback.
func isUnknownVersion(name string, raw json.RawMessage) bool {
	const newestKnown = 2 // in a version up to this one, another structure is damage
	if n, isVersion := versionNumber(name); !isVersion || n <= newestKnown {
		return false
	}
	content := objectOf(raw)
	_, hasClaims := preparedClaims(content)
	return !hasClaims && !content.isEmptyVersion()
}

// preparedClaims returns the claims in content, which is one version of a driver's checkpoint, by UID. It takes them
// from the first member whose name begins with "preparedClaims" and that decodes as an object; found is false if there
// is none. Claims that are grouped by pod are merged.
func preparedClaims(content object) (claims object, found bool) {
	for member, raw := range sorted.All(content) {
		if !strings.HasPrefix(member, "preparedClaims") || json.Unmarshal(raw, &claims) != nil {
			continue
		}
		if member != "preparedClaimsByPodUID" {
			return claims, true
		}
		ofAllPods := object{}
		for _, ofPod := range sorted.All(claims) {
			maps.Copy(ofAllPods, objectOf(ofPod))
		}
		return ofAllPods, true
	}
	return nil, false
}

// readAPIObject reads the layout of dra-example-driver from 0.3 on: a kind, a list of claims, and no checksum. It
// returns nil for any other layout.
func readAPIObject(file object) *Checkpoint {
	var kind, apiVersion string
	isAPIObject := json.Unmarshal(file["kind"], &kind) == nil && json.Unmarshal(file["apiVersion"], &apiVersion) == nil
	if !isAPIObject || kind != "Checkpoint" {
		return nil
	}
	var list []json.RawMessage
	// The driver leaves out an empty list of claims. Only the API group then shows that the file is a driver's.
	isEmpty := file.hasOnly("kind", "apiVersion") && strings.HasPrefix(apiVersion, "checkpoint.")
	if !isEmpty && json.Unmarshal(file["preparedClaims"], &list) != nil {
		return nil
	}
	claims := object{}
	for _, raw := range list {
		var claim struct{ UID string }
		if json.Unmarshal(raw, &claim) != nil || claim.UID == "" {
			return nil
		}
		claims[claim.UID] = raw
	}
	const corrupt = false // this layout has no checksum that could be wrong
	return newCheckpoint(path.Base(apiVersion), claims, corrupt)
}

var uuidPattern = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// UsualFileName is what most drivers call their checkpoint.
const UsualFileName = "checkpoint.json"

// FileNames are the names under which drivers keep their claims in plugins/DRIVER.
var FileNames = []string{UsualFileName, "claims"}

// DriverAt returns the driver whose checkpoint has this path, such as plugins/gpu.nvidia.com/checkpoint.json. It returns ""
// for any other path.
func DriverAt(file string) string {
	dir := path.Dir(file)
	driver := path.Base(dir)
	isDomain := strings.Contains(driver, ".") // other programs have a directory called plugins too
	if !isDomain || path.Base(path.Dir(dir)) != "plugins" || !slices.Contains(FileNames, path.Base(file)) {
		return ""
	}
	return driver
}

// ReadInDriverDir decodes a file from a DRA driver's own directory, and returns nil if it is no checkpoint. The place
// shows whose file it is, so it accepts more than [Read] does:
//   - a checkpoint.State with claims by UID, as examples/dra-driver writes it;
//   - a blank file or broken JSON, which gives a corrupt checkpoint.
func ReadInDriverDir(blob []byte) *Checkpoint {
	if !json.Valid(blob) {
		// A driver may write another format, such as YAML. So the file counts as corrupt only if it is blank or begins like JSON.
		text := bytes.Trim(blob, " \t\r\n\x00")
		if len(text) == 0 || text[0] == '{' {
			return &Checkpoint{Corrupt: true, Claims: []Claim{}}
		}
		return nil
	}
	if c := Read(blob); c != nil {
		return c
	}
	file, state := objectOf(blob), statefile.Parse(blob)
	version, content := file.newestVersion()
	var claims object
	if state.Format == statefile.Foreign || json.Unmarshal(content["claims"], &claims) != nil {
		return nil
	}
	for key := range claims {
		if !uuidPattern.MatchString(key) { // any program can write a checkpoint.State, so only UIDs show that these are claims
			return nil
		}
	}
	return newCheckpoint(version, claims, isCorrupt(state, file))
}

// newCheckpoint returns a checkpoint with the claims decoded, and sorted by name. claims has the JSON of each claim by
// its UID. corrupt says whether a checksum of the file is wrong.
func newCheckpoint(version string, claims object, corrupt bool) *Checkpoint {
	c := &Checkpoint{Version: version, Corrupt: corrupt, Claims: []Claim{}}
	for uid, raw := range sorted.All(claims) {
		c.Claims = append(c.Claims, c.readClaim(uid, raw))
	}
	slices.SortStableFunc(c.Claims, func(a, b Claim) int { return cmp.Compare(a.Name, b.Name) })
	return c
}

// isCorrupt reports whether a checksum of a driver's checkpoint is wrong. state and file are the same bytes, parsed as
// a file of this module's checkpoint.State and as plain JSON.
func isCorrupt(state statefile.File, file object) bool {
	if writtenByState := state.Format != statefile.Foreign; writtenByState {
		return state.Check() != nil
	}
	return !checksumsMatch(file) // the driver has computed its own checksums
}

// checksumsMatch reports whether the checksums in a driver's checkpoint are right. The one at the top level covers v1,
// and each later version has its own. A driver computes each over its JSON with 0 in the checksum's place.
//
// The top-level checksum is skipped if ckpt cannot tell what it covers. A file without any checksum passes.
func checksumsMatch(file object) bool {
	if file.topChecksumCoversV1() && !isChecksumOf(file["checksum"], `{"checksum":0,"v1":`+string(file["v1"])+`}`) {
		return false
	}
	for _, raw := range file {
		var version struct{ Checksum json.RawMessage }
		if json.Unmarshal(raw, &version) != nil || version.Checksum == nil {
			continue
		}
		// The checksum is the first member, so replacing the first match of its digits puts 0 in its place.
		withZero := strings.Replace(string(raw), string(version.Checksum), "0", 1)
		if !isChecksumOf(version.Checksum, withZero) {
			return false
		}
	}
	return true
}

// topChecksumCoversV1 reports whether a driver's checkpoint has the layout {"checksum":…,"v1":…}, possibly with later versions
// such as "v2". In that layout the top-level checksum covers only v1. If the file has any other member, ckpt cannot know what the
// driver has included in the checksum, and so cannot verify it.
func (o object) topChecksumCoversV1() bool {
	for name := range o {
		if _, isVersion := versionNumber(name); !isVersion && name != "checksum" {
			return false
		}
	}
	return o["checksum"] != nil && o["v1"] != nil
}

// isChecksumOf reports whether stored, a JSON number, is the checksum of a JSON text without its white space. Most
// drivers use the kubelet's checksum, which hashes Go's dump of the bytes. Some hash the bytes themselves.
func isChecksumOf(stored json.RawMessage, text string) bool {
	var compact bytes.Buffer
	if json.Compact(&compact, []byte(text)) != nil {
		return false
	}
	plain := fnv.New32a()
	plain.Write(compact.Bytes())
	sum, err := strconv.ParseUint(string(stored), 10, 64)
	return err == nil && (sum == uint64(checksum.New(compact.Bytes())) || sum == uint64(plain.Sum32()))
}

// readClaim decodes a claim's name, state and devices; the simplest drivers store only a list of devices. It also sets
// the checkpoint's driver if a device reveals it.
func (c *Checkpoint) readClaim(uid string, raw json.RawMessage) Claim {
	claim := Claim{UID: uid, State: Prepared, Devices: []string{}}
	// Drivers use different layouts, so try each and keep whatever decodes.
	var named struct{ CheckpointState, Name, Namespace string }
	if json.Unmarshal(raw, &named) == nil {
		claim.State = cmp.Or(named.CheckpointState, Prepared)
		if named.Name != "" {
			claim.Name = strings.TrimPrefix(named.Namespace+"/"+named.Name, "/")
		}
	}
	var listed struct{ Devices []string }
	if json.Unmarshal(raw, &listed) == nil {
		claim.Devices = append(claim.Devices, listed.Devices...)
	}
	var tree any
	if json.Unmarshal(raw, &tree) == nil {
		c.collectDevices(tree, &claim)
	}
	slices.Sort(claim.Devices)
	return claim
}

// collectDevices walks the decoded JSON of a claim, and reads each object in it with readDevice. Drivers nest their
// devices at different depths.
func (c *Checkpoint) collectDevices(tree any, claim *Claim) {
	switch node := tree.(type) {
	case []any:
		for _, value := range node {
			c.collectDevices(value, claim)
		}
	case map[string]any:
		c.readDevice(node, claim)
		for _, value := range sorted.All(node) {
			c.collectDevices(value, claim)
		}
	}
}

// readDevice appends a device to the claim if the members of a JSON object name one. Some drivers store the claim's
// name or their own name only with a device, so it also sets claim.Name and c.Driver where it finds them.
func (c *Checkpoint) readDevice(members map[string]any, claim *Claim) {
	var poolPrefix, device string
	for key, value := range sorted.All(members) {
		text, _ := value.(string)
		switch strings.ToLower(strings.ReplaceAll(key, "_", "")) { // DeviceName, or protobuf's device_name
		case "devicename":
			device = text
		case "poolname":
			poolPrefix = text + "/"
		case "claimnamespacedname":
			names, _ := value.(map[string]any)
			namespace, _ := names["Namespace"].(string)
			if name, _ := names["Name"].(string); name != "" {
				claim.Name = namespace + "/" + name
			}
		case "cdideviceids":
			if ids, _ := value.([]any); len(ids) > 0 && c.Driver == "" {
				id, _ := ids[0].(string) // "k8s.gpu.nvidia.com/claim=…" for the driver gpu.nvidia.com
				vendor, _, _ := strings.Cut(id, "/")
				c.Driver = strings.TrimPrefix(vendor, "k8s.")
			}
		}
	}
	if device != "" {
		claim.Devices = append(claim.Devices, poolPrefix+device)
	}
}
