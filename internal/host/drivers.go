package host

import (
	"path"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// readDrivers fills r.Drivers with the checkpoints that DRA drivers keep for themselves, by their path for this
// process.
func (r *reader) readDrivers() {
	r.Drivers = map[string]dradriver.Checkpoint{}
	for file, d := range recordOrReplay(r, &r.facts.Drivers, r.driverCheckpoints) {
		r.Drivers[path.Join(r.HostDir, file)] = d
	}
}

// driverCheckpoints reads each plugins/*/checkpoint.json that is a DRA driver's, and returns them by their path in
// the kubelet's directory.
func (r *reader) driverCheckpoints() map[string]dradriver.Checkpoint {
	found := map[string]dradriver.Checkpoint{}
	files := r.files.WithQuota(input.NewQuota(input.MaxSize, "checkpoints of drivers"))
	for _, name := range r.listDir(path.Join(r.Dir, "plugins")) {
		file := path.Join("plugins", name, "checkpoint.json")
		c, err := files.ReadFile(r.pathInRoot(path.Join(r.Dir, file)), nil)
		if err != nil { // most plugins have none
			continue
		}
		if d := dradriver.Read(c.Bytes); d != nil {
			d.Driver = name // the directory is named after the driver
			found[file] = *d
		}
	}
	return found
}
