package host

import (
	"context"
	"encoding/json"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// settlingTime is how long a claim may still be in preparation after a driver's files have changed. The kubelet repeats
// a failed call to a driver within 90 seconds.
const settlingTime = 2 * time.Minute

// writeTime is how long a driver or the kubelet gets to finish writing a file.
const writeTime = 100 * time.Millisecond

// readDrivers reads the checkpoints of DRA drivers into Snapshot.Drivers, and their sockets and CDI files into
// Snapshot.ClaimEvidence. It does nothing if the caller needs only one kind of state file.
//
// Call it after readState and before readRunning. If the pods were read first, a pod could end and release its claims in
// between. ckpt would then see a running pod whose driver has forgotten its claim, and report a fault that does not exist.
func (r *reader) readDrivers(ctx context.Context) {
	// Options.Only is the one kind of state file that the caller needs. Options.Whole asks for everything all the same.
	if !r.opts.Whole && r.opts.Only != "" {
		return
	}
	drivers := driverReader{r.snap, r.files, r.opts}
	cdiIDsByDriver := drivers.claimedCDIDevices()
	var unread []string
	checkpoints := recordOrReplay(r, &r.facts.Drivers, func() (found map[string]dradriver.Checkpoint) {
		found, unread = drivers.driverCheckpoints(cdiIDsByDriver)
		drivers.omitClaimsInFlight(found, cdiIDsByDriver)
		return found
	})
	r.snap.Drivers = map[string]dradriver.Checkpoint{}
	for file, checkpoint := range checkpoints {
		r.snap.Drivers[path.Join(r.snap.HostDir, file)] = checkpoint
	}
	addDriversWithClaims(cdiIDsByDriver, checkpoints)
	r.snap.ClaimEvidence = recordOrReplay(r, &r.facts.ClaimEvidence, func() dradriver.Evidence {
		drivers.addCPUDriver(cdiIDsByDriver)
		evidence := drivers.claimEvidence(ctx, cdiIDsByDriver)
		evidence.Unread = append(evidence.Unread, unread...)
		evidence.NoDriver = drivers.hasOnlyStoragePlugins()
		return evidence
	})
	r.snap.DRADrivers = summarizeDrivers(checkpoints, r.snap.ClaimEvidence)
}

func summarizeDrivers(checkpoints map[string]dradriver.Checkpoint, evidence dradriver.Evidence) startup.DRADrivers {
	for _, checkpoint := range checkpoints {
		if len(checkpoint.Claims) > 0 {
			return startup.DriversHaveClaims
		}
	}
	if evidence.NoDriver && len(checkpoints) == 0 {
		return startup.DriversAbsent
	}
	return startup.DriversUnknown
}

// addDriversWithClaims makes each driver whose checkpoint has claims a key of cdiIDsByDriver, so that claimEvidence looks
// for its socket. If the kubelet has none of those claims, the socket shows whether the driver is still installed, or has
// only left its file behind.
func addDriversWithClaims(cdiIDsByDriver map[string][]string, checkpoints map[string]dradriver.Checkpoint) {
	for _, checkpoint := range checkpoints {
		_, isListed := cdiIDsByDriver[checkpoint.Driver]
		if !isListed && len(checkpoint.Claims) > 0 {
			cdiIDsByDriver[checkpoint.Driver] = nil
		}
	}
}

// driverReader reads the checkpoints, sockets and CDI files of DRA drivers. It does not change the snapshot.
type driverReader struct {
	snap  *node.Snapshot
	files nodeFiles
	opts  Options
}

// addCPUDriver makes the driver for CPUs a key of cdiIDsByDriver if it has a directory, so that claimEvidence looks for its
// socket. That driver pins containers even while it has no claims.
func (r driverReader) addCPUDriver(cdiIDsByDriver map[string][]string) {
	_, isListed := cdiIDsByDriver[dradriver.CPUDriver]
	if !isListed && r.files.isDir(path.Join(r.snap.Dir, "plugins", dradriver.CPUDriver)) {
		cdiIDsByDriver[dradriver.CPUDriver] = nil
	}
}

// claimedCDIDevices returns the IDs of the CDI devices in the kubelet's DRA claims, by driver. Every driver of a claim
// is a key, also one without such devices.
func (r driverReader) claimedCDIDevices() map[string][]string {
	byDriver := map[string][]string{}
	if st := r.snap.ClaimState(); st != nil {
		for _, claim := range st.List() {
			for driver, state := range claim.DriverState {
				byDriver[driver] = append(byDriver[driver], dradriver.CDIDeviceIDs(state)...)
			}
		}
	}
	return byDriver
}

// driverCheckpoints reads the checkpoints of DRA drivers below plugins/. found has them by their path in the kubelet's
// directory, with secrets masked.
//
// Other kinds of plugins have directories there too. The keys of claimed are the drivers that the kubelet's claims name, so
// only their directories certainly belong to DRA drivers. unread lists the files in those directories that could not be read.
func (r driverReader) driverCheckpoints(claimed map[string][]string) (found map[string]dradriver.Checkpoint, unread []string) {
	found = map[string]dradriver.Checkpoint{}
	files := r.files.root.WithQuota(input.MaxSize, "checkpoints of drivers")
	for _, driver := range r.files.listDir(path.Join(r.snap.Dir, "plugins")) {
		_, isDriver := claimed[driver]
		for _, name := range dradriver.FileNames { // the first file that is a checkpoint is used
			file := path.Join("plugins", driver, name)
			checkpoint, err := r.readCheckpoint(files, path.Join(r.snap.Dir, file), isDriver)
			if isDriver && err != nil && !IsMissing(err) {
				unread = append(unread, path.Join(r.snap.Dir, file))
			}
			if checkpoint != nil {
				found[file] = r.opts.maskDriver(*checkpoint, driver)
				break
			}
		}
	}
	return found, unread
}

// readCheckpoint reads a driver's checkpoint through withQuota, and decodes it. It returns nil if the file is not a checkpoint. A
// file that does not parse counts as a corrupt checkpoint only if isDriver says that its directory belongs to a DRA driver.
//
// Not every driver replaces its file atomically. So while the kubelet runs, a corrupt file is read again after a
// moment.
func (r driverReader) readCheckpoint(withQuota *input.Reader, file string, isDriver bool) (*dradriver.Checkpoint, error) {
	read := func() (*dradriver.Checkpoint, error) {
		var noBuffer []byte
		c, err := withQuota.ReadFile(r.files.pathInRoot(file), noBuffer)
		if err != nil {
			return nil, err
		}
		if !isDriver && !json.Valid(c.Bytes) {
			return nil, nil
		}
		return dradriver.ReadInDriverDir(c.Bytes), nil
	}
	checkpoint, err := read()
	if checkpoint != nil && checkpoint.Corrupt && r.snap.Kubelet.Running {
		time.Sleep(writeTime)
		return read()
	}
	return checkpoint, err
}

// omitClaimsInFlight removes from the DRA drivers' checkpoints the claims that were prepared or released while the node was
// being read. For example, a pod may start after ckpt has read the kubelet's file, and before it reads the driver's. Only the
// driver then seems to have the pod's claim, as if the kubelet had lost it.
//
// If a claim seems lost, both files are read a second time. The claim stays in checkpoints only if the driver has it both times,
// and the kubelet has it neither time. The keys of claimed are the drivers that the kubelet's claims name.
func (r driverReader) omitClaimsInFlight(checkpoints map[string]dradriver.Checkpoint, claimed map[string][]string) {
	if !r.snap.Kubelet.Running { // claims are prepared and released only while the kubelet runs
		return
	}
	// A file that cannot be read the second time counts as having no claims.
	lookAgain := sync.OnceValues(func() (*kubelet.DRAState, map[string]dradriver.Checkpoint) {
		time.Sleep(writeTime) // up to 1.30, the kubelet records a claim only after the driver has recorded it
		blob, _ := r.files.readFile(path.Join(r.snap.Dir, startup.DRAManagerState))
		state, _, _ := kubelet.ReadDRA(blob)
		later, _ := r.driverCheckpoints(claimed)
		return state, later
	})
	kubeletHad := claimUIDs(r.snap.ClaimState())
	seemsLost := func(claim dradriver.Claim) bool { return !kubeletHad[claim.UID] }
	for file, checkpoint := range checkpoints {
		if !slices.ContainsFunc(checkpoint.Claims, seemsLost) {
			continue
		}
		laterState, laterCheckpoints := lookAgain()
		kubeletHasNow := claimUIDs(laterState)
		driverHasNow := map[string]bool{}
		for _, claim := range laterCheckpoints[file].Claims {
			driverHasNow[claim.UID] = true
		}
		checkpoint.Claims = slices.DeleteFunc(checkpoint.Claims, func(claim dradriver.Claim) bool {
			justPrepared, justReleased := kubeletHasNow[claim.UID], !driverHasNow[claim.UID]
			return seemsLost(claim) && (justPrepared || justReleased)
		})
		checkpoints[file] = checkpoint
	}
}

// claimUIDs returns the set of the UIDs of the claims in the kubelet's DRA state, which may be nil.
func claimUIDs(state *kubelet.DRAState) map[string]bool {
	uids := map[string]bool{}
	if state != nil {
		for _, claim := range state.List() {
			uids[claim.ClaimUID] = true
		}
	}
	return uids
}

// claimEvidence returns what the node shows about the DRA drivers that are the keys of cdiIDs: the state of each driver's socket,
// and whether a CDI file defines each of the devices that cdiIDs lists for it.
//
// It also marks as SocketUnwatched any driver that registers below /var/lib/kubelet although the kubelet has another --root-dir,
// even if that driver has no claims. The kubelet never finds such a driver.
func (r driverReader) claimEvidence(ctx context.Context, cdiIDs map[string][]string) (evidence dradriver.Evidence) {
	if len(cdiIDs) > 0 {
		drivers := sorted.Keys(cdiIDs)
		dirs := cdiDirs(r.files)
		var allIDs []string
		for _, ids := range cdiIDs {
			allIDs = append(allIDs, ids...)
		}
		evidence = r.findCDIDevices(dirs, allIDs)
		evidence.Sockets = r.driverSockets(ctx, drivers)
		evidence.Settling = r.claimsAreSettling(drivers, dirs)
	}
	for _, driver := range r.unwatchedDrivers() {
		if evidence.Sockets == nil {
			evidence.Sockets = map[string]dradriver.Socket{}
		}
		evidence.Sockets[driver] = dradriver.SocketUnwatched
	}
	return evidence
}

// claimsAreSettling reports whether DRA claims may still be in preparation, so that a missing socket or CDI file may yet
// appear. That is the case if the kubelet has not written its claims since the boot. It is also the case if the kubelet
// runs, and one of cdiDirs or the directory of one of the drivers has changed within settlingTime.
func (r driverReader) claimsAreSettling(drivers, cdiDirs []string) bool {
	claimsFile, err := r.files.stat(path.Join(r.snap.Dir, startup.DRAManagerState))
	if err == nil && claimsFile.ModTime().Before(r.snap.Booted) {
		return true
	}
	dirs := slices.Clone(cdiDirs)
	for _, driver := range drivers { // a new socket or a replaced checkpoint changes the directory
		dirs = append(dirs, path.Join(r.snap.Dir, "plugins", driver))
	}
	changedRecently := func(dir string) bool { return time.Since(r.files.modTime(dir)) < settlingTime }
	return r.snap.Kubelet.Running && slices.ContainsFunc(dirs, changedRecently)
}

// absenceIsConclusive reports whether ckpt can conclude that a socket or directory does not exist on the node when it does
// not find it. Archives and most copies leave out sockets and /run, so that requires a running system. The plugin registry,
// which every kubelet creates, must also be visible.
func (r driverReader) absenceIsConclusive() bool {
	isRunningSystem := r.snap.Live && !r.snap.SOS && r.opts.Archive == nil // an sos report is a copy, even if it has /proc
	return isRunningSystem && r.files.isDir(registryDir(r.snap))
}
