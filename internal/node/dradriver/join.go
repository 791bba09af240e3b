package dradriver

import (
	"cmp"
	"slices"
	"sort"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// CPUDriver is the DRA driver that pins containers to CPUs, in place of the kubelet's CPU manager.
const CPUDriver = "dra.cpu"

// Socket says whether a DRA driver has a socket, and whether it listens there. JSON output uses these values.
type Socket string

// The states of a driver's sockets.
const (
	SocketUnknown   Socket = ""
	SocketListening Socket = "listening"
	// SocketPresent is a socket that ckpt did not try to connect to. If no kubelet is listening, the node may be a
	// copy.
	SocketPresent Socket = "present"
	SocketStale   Socket = "stale" // nothing listens, as after the driver was killed
	SocketMissing Socket = "missing"
	// SocketUnwatched is a socket in the default plugins_registry, which the kubelet does not watch because it has another
	// --root-dir.
	SocketUnwatched Socket = "unwatched"
)

// Evidence is what a node shows of the kubelet's claims, besides checkpoints. The zero value is "unknown".
type Evidence struct {
	Sockets map[string]Socket    // by driver
	CDI     map[string]CDIDevice // by ID
	// InvalidCDIFiles are ignored by the runtime.
	InvalidCDIFiles []string
	// Unread are CDI files and checkpoints of drivers that are too large, or cannot be read.
	Unread []string
	// Settling is set if the kubelet may be about to prepare or release claims. That is so if dra_manager_state is older
	// than the boot. It is also so if the kubelet runs, and the directory of a driver or of CDI files has just changed.
	Settling bool
	// NoDriver is set if the kubelet's directories for plugins show that the node has no DRA driver.
	NoDriver bool
}

// Record says whether a checkpoint, the kubelet's or a driver's, lists a claim, and how far it is prepared. JSON output
// uses these values.
type Record string

// The records.
const (
	RecordUnknown   Record = ""
	RecordPrepared  Record = "prepared"
	RecordPreparing Record = "preparing"
	RecordMissing   Record = "missing"
	RecordCorrupt   Record = "corrupt"
)

// Status is one resource claim and one of its drivers, as seen by the kubelet, the driver's checkpoint, its socket and
// the CDI files.
type Status struct {
	UID    string   `json:"uid"`
	Name   string   `json:"name"` // namespace/name; empty if no file has it
	Driver string   `json:"driver"`
	Pods   []string `json:"pods"` // their UIDs
	// Kubelet is the record in dra_manager_state. A claim counts as preparing until its driver has returned a device.
	Kubelet Record `json:"kubelet,omitempty"`
	// Checkpoint is the record in the driver's CheckpointFile.
	Checkpoint     Record      `json:"checkpoint,omitempty"`
	CheckpointFile string      `json:"checkpointFile,omitempty"`
	Socket         Socket      `json:"socket,omitempty"`
	CDI            []CDIDevice `json:"cdiDevices"`

	// Devices are those in the driver's checkpoint, for a claim that only the driver has.
	Devices []string `json:"-"`

	hasDevices  bool // dra_manager_state lists devices that the driver has returned for the claim
	needsDriver bool // the kubelet calls the driver before the claim's last pod can end
}

// Join returns a status for each pair of claim and driver that the kubelet or a driver's checkpoint has, sorted by the
// claim's name. state is the content of dra_manager_state, or nil if that is not known. checkpoints are those of the
// drivers, by their path.
func Join(state *kubelet.DRAState, checkpoints map[string]Checkpoint, e Evidence) (all []Status) {
	drivers := indexCheckpoints(checkpoints)
	add := func(s Status) {
		s.Socket = e.Sockets[s.Driver]
		s.CheckpointFile = drivers.fileOf[s.Driver]
		s.Checkpoint = drivers.take(claimKey{s.Driver, s.UID})
		all = append(all, s)
	}
	if state != nil {
		claims := state.List()
		all = slices.Grow(all, len(claims))
		for _, claim := range claims {
			for driver := range claim.DriverState {
				add(statusInKubelet(claim, driver, e))
			}
		}
	}
	// add has taken the kubelet's claims out of the index, so those that remain are known only from their driver.
	for key, claim := range drivers.claims {
		s := Status{UID: key.uid, Name: claim.Name, Driver: key.driver, Kubelet: RecordUnknown, Devices: claim.Devices,
			Pods: []string{}, CDI: []CDIDevice{}}
		if state != nil {
			s.Kubelet = RecordMissing
		}
		add(s)
	}
	sort.Slice(all, func(i, j int) bool { // unlike slices.SortFunc, this does not copy what it compares
		a, b := &all[i], &all[j]
		if a.Name != b.Name {
			return a.Name < b.Name
		}
		return cmp.Or(cmp.Compare(a.UID, b.UID), cmp.Compare(a.Driver, b.Driver)) < 0
	})
	return all
}

// claimKey identifies one driver's part of a claim.
type claimKey struct{ driver, uid string }

// driverIndex has the checkpoints of all drivers, arranged for look-ups by driver and claim.
type driverIndex struct {
	checkpoints map[string]Checkpoint // by path
	fileOf      map[string]string     // the path of each driver's checkpoint
	claims      map[claimKey]Claim    // those that have not been taken yet
}

// indexCheckpoints indexes the checkpoints of drivers, which are given by their path.
func indexCheckpoints(checkpoints map[string]Checkpoint) driverIndex {
	index := driverIndex{checkpoints: checkpoints, fileOf: map[string]string{}, claims: map[claimKey]Claim{}}
	for file, c := range sorted.All(checkpoints) {
		index.fileOf[c.Driver] = file
		for _, claim := range c.Claims {
			index.claims[claimKey{c.Driver, claim.UID}] = claim
		}
	}
	return index
}

// take returns what a driver's checkpoint records of a claim. It removes the claim from the index, so that the caller
// can find the claims that it has not asked about.
func (index driverIndex) take(key claimKey) Record {
	claim, listed := index.claims[key]
	delete(index.claims, key)
	file := index.fileOf[key.driver]
	switch {
	case file == "":
		return RecordUnknown
	case index.checkpoints[file].Corrupt:
		return RecordCorrupt
	case !listed:
		return RecordMissing
	case claim.State == Prepared:
		return RecordPrepared
	}
	return RecordPreparing
}

// statusInKubelet returns what the kubelet has recorded of one driver's part of a claim, with the definitions of its
// CDI devices.
func statusInKubelet(claim kubelet.Claim, driver string, e Evidence) Status {
	state := claim.DriverState[driver]
	kubeletSkips := func(call string) bool { // a driver can ask not to be called
		return slices.Contains(state.SkipNodeOperations, "*") || slices.Contains(state.SkipNodeOperations, call)
	}
	s := Status{
		UID:         claim.ClaimUID,
		Name:        claim.Namespace + "/" + claim.ClaimName,
		Driver:      driver,
		Pods:        append([]string{}, sorted.Keys(claim.PodUIDs)...), // never nil, so that JSON has a list
		Kubelet:     RecordPreparing,
		CDI:         []CDIDevice{},
		hasDevices:  len(state.Devices) > 0,
		needsDriver: !kubeletSkips("NodeUnprepareResources"),
	}
	if s.hasDevices || kubeletSkips("NodePrepareResources") {
		s.Kubelet = RecordPrepared
	}
	for _, id := range CDIDeviceIDs(state) {
		device := e.CDI[id]
		device.ID = id // the evidence may lack the device
		s.CDI = append(s.CDI, device)
	}
	return s
}

// CDIDeviceIDs returns the CDI devices that a driver has returned for a claim, sorted and each once.
func CDIDeviceIDs(state kubelet.DriverState) (ids []string) {
	for _, device := range state.Devices {
		ids = append(ids, device.CDIDeviceIDs...)
	}
	return sorted.Unique(ids)
}

// Unresolvable returns the CDI devices for which the runtime refuses to create a container.
func (s Status) Unresolvable() (devices []CDIDevice) {
	for _, d := range s.CDI {
		if d.Definition == Undefined || d.Definition == Conflicting {
			devices = append(devices, d)
		}
	}
	return devices
}
