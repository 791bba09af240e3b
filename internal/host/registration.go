package host

import (
	"path"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// registrationPeriod is how long after the creation of a plugin's socket a write of the device file counts as the result of
// that plugin's registration. It is generous, because some plugins send their devices again and again.
const registrationPeriod = 5 * time.Minute

// readDeviceFileAge finds out whether a running kubelet may remember the pods that its device file lacks.
//
// The kubelet writes that file from its memory whenever a plugin registers. If it has done so since the pods started, it has
// lost their entries too. Otherwise someone may have put an older file back.
func (r *reader) readDeviceFileAge() {
	if !r.snap.Kubelet.Running {
		return
	}
	unlisted := r.snap.CompareDevices().Unlisted
	if unlisted == nil {
		return
	}
	times := recordOrReplay(r, &r.facts.DeviceFile, pluginFinder{r.snap, r.files}.findDeviceFileTimes)
	if times.Written.IsZero() && r.snap.Process != nil { // older archives show only the start, after which all plugins register
		times.Registered = r.snap.Process.Ready
	}
	r.snap.DeviceFileMayBeOlder = slices.ContainsFunc(unlisted, func(h startup.Holder) bool {
		return times.Registered.IsZero() || times.Registered.Before(r.snap.Inventory().Pod(h.Pod).LastContainerCreated())
	})
}

// findDeviceFileTimes returns when the device file was written, and the registration that can explain that write. A plugin
// creates a new socket each time it registers.
func (f pluginFinder) findDeviceFileTimes() node.DeviceFileTimes {
	deviceDir := path.Dir(kubeletSocket)
	times := node.DeviceFileTimes{Written: f.files.modTime(path.Join(deviceDir, startup.DeviceCheckpoint))}
	for _, dir := range append(f.files.withSubdirs(registryDir(f.snap)), deviceDir) {
		sockets, _ := f.listSockets(dir)
		for _, socket := range sockets {
			created := f.files.modTime(socket)
			delay := times.Written.Sub(created)
			if delay >= 0 && delay < registrationPeriod && created.After(times.Registered) {
				times.Registered = created
			}
		}
	}
	return times
}
