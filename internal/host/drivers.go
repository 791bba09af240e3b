package host

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// settlingTime is how long after a change by a driver a claim may still be on its way. The kubelet
// repeats a call that has failed within 90 seconds.
const settlingTime = 2 * time.Minute

// driverFiles are the names under which drivers keep their claims in plugins/DRIVER.
var driverFiles = []string{"checkpoint.json", "claims"}

// readDrivers reads the checkpoints of DRA drivers into r.Drivers, and their sockets and CDI files into
// r.ClaimEvidence. Call it after readState and before readRunning: a pod that is found running afterwards has held its
// claims all the while.
func (r *reader) readDrivers(ctx context.Context) {
	cdiIDs := r.claimedCDIDevices()
	if !r.opts.Whole && (len(cdiIDs) == 0 || r.opts.Only != "") {
		return
	}
	r.Drivers = map[string]dradriver.Checkpoint{}
	checkpoints := recordOrReplay(r, &r.facts.Drivers, func() map[string]dradriver.Checkpoint { return r.driverCheckpoints(cdiIDs) })
	for file, d := range checkpoints {
		r.Drivers[path.Join(r.HostDir, file)] = d
	}
	r.ClaimEvidence = recordOrReplay(r, &r.facts.ClaimEvidence, func() dradriver.Evidence { return r.claimEvidence(ctx, cdiIDs) })
}

// claimedCDIDevices returns the IDs of the CDI devices in the kubelet's DRA claims, by driver. Every driver of a claim
// is a key, also one without such devices.
func (r *reader) claimedCDIDevices() map[string][]string {
	byDriver := map[string][]string{}
	if st := r.ClaimState(); st != nil {
		for _, claim := range st.List() {
			for driver, state := range claim.DriverState {
				byDriver[driver] = append(byDriver[driver], dradriver.CDIDeviceIDs(state)...)
			}
		}
	}
	return byDriver
}

// driverCheckpoints reads the checkpoints of DRA drivers below plugins/, and returns them by their path in the
// kubelet's directory. claimed is the result of claimedCDIDevices: its keys are certainly DRA drivers, while another
// directory may belong to any kind of plugin.
func (r *reader) driverCheckpoints(claimed map[string][]string) map[string]dradriver.Checkpoint {
	found := map[string]dradriver.Checkpoint{}
	files := r.files.WithQuota(input.NewQuota(input.MaxSize, "checkpoints of drivers"))
	for _, driver := range r.listDir(path.Join(r.Dir, "plugins")) {
		decode := dradriver.Read
		if _, isDriver := claimed[driver]; isDriver {
			decode = dradriver.ReadInDriverDir
		}
		for _, name := range driverFiles {
			file := path.Join("plugins", driver, name)
			if d := r.readCheckpoint(files, path.Join(r.Dir, file), decode); d != nil {
				found[file] = r.maskDriver(*d, driver)
				break
			}
		}
	}
	return found
}

// readCheckpoint reads and decodes a driver's checkpoint; nil if the file cannot be read, or is no checkpoint. Not
// every driver replaces its file atomically, so while the kubelet runs, a corrupt one is read again after a moment.
func (r *reader) readCheckpoint(files *input.Reader, file string, decode func([]byte) *dradriver.Checkpoint) *dradriver.Checkpoint {
	read := func() *dradriver.Checkpoint {
		c, err := files.ReadFile(r.pathInRoot(file), nil)
		if err != nil {
			return nil
		}
		return decode(c.Bytes)
	}
	d := read()
	if d != nil && d.Corrupt && r.Kubelet.Running {
		time.Sleep(100 * time.Millisecond)
		return read()
	}
	return d
}

// claimEvidence looks for the sockets of DRA drivers, and for the definitions of their CDI devices; cdiIDs has the
// devices' IDs by driver. It sets Settling if the kubelet runs and a directory of a driver or of CDI files has changed
// within settlingTime.
func (r *reader) claimEvidence(ctx context.Context, cdiIDs map[string][]string) (e dradriver.Evidence) {
	if len(cdiIDs) == 0 {
		return e
	}
	drivers := slices.Sorted(maps.Keys(cdiIDs))
	e.Sockets = r.driverSockets(ctx, drivers)
	changing := r.cdiDirs()
	e.CDI, e.InvalidCDIFiles = r.findCDIDevices(changing, slices.Concat(slices.Collect(maps.Values(cdiIDs))...))
	for _, driver := range drivers { // a new socket or a replaced checkpoint changes the directory
		changing = append(changing, path.Join(r.Dir, "plugins", driver))
	}
	e.Settling = r.Kubelet.Running && slices.ContainsFunc(changing, func(dir string) bool {
		info, err := r.files.Stat(r.pathInRoot(dir))
		return err == nil && time.Since(info.ModTime()) < settlingTime
	})
	return e
}

// absenceIsConclusive reports whether a socket or directory that is not found does not exist. Archives
// and most copies leave out sockets and /run, while every kubelet creates its plugin registry.
func (r *reader) absenceIsConclusive() bool {
	return r.Live && !r.SOS && r.opts.Archive == nil && isDir(r.files, r.pathInRoot(r.registryDir()))
}
