package node

import (
	"path"
	"strings"
)

// CgroupDriver is how a kubelet names and manages cgroups.
type CgroupDriver string

// The drivers, as the field cgroupDriver spells them. ckpt collect stores these values.
const (
	Cgroupfs CgroupDriver = "cgroupfs"
	Systemd  CgroupDriver = "systemd"
)

// CgroupDrivers are all drivers.
var CgroupDrivers = []CgroupDriver{Cgroupfs, Systemd}

// Path returns where a kubelet with this driver looks for the cgroup that its configuration calls name. The path is
// relative to the top of the hierarchy, and starts with a slash.
func (d CgroupDriver) Path(name string) string {
	if d != Systemd {
		return path.Join("/", name)
	}
	// The systemd driver treats the last element as a slice. The name of a slice includes its parents: a-b.slice is in
	// a.slice.
	slice := strings.TrimSuffix(path.Base(name), ".slice")
	if slice == "/" || slice == "" {
		return "/"
	}
	dir := "/"
	for i, char := range slice {
		if char == '-' {
			dir = path.Join(dir, slice[:i]+".slice")
		}
	}
	return path.Join(dir, slice+".slice")
}

// ReservedCgroups is the state of the cgroups that kubeReservedCgroup and systemReservedCgroup name. The zero value
// means that no fault is known.
type ReservedCgroups struct {
	// Driver is the cgroup driver that created the parent cgroup of all pods, or "" if that is unknown.
	Driver CgroupDriver
	// Faults maps a cgroup's path to its fault. It covers the paths of both drivers.
	Faults map[string]CgroupFault
}

// CgroupFault says why a kubelet cannot enforce a reservation on a cgroup, or that ckpt could not check the cgroup. At
// most one field is set.
type CgroupFault struct {
	// Missing is set if the cgroup does not exist.
	Missing bool
	// Controllers are the controllers that the cgroup lacks.
	Controllers []string
	// Unreadable is set if ckpt could not read whether the cgroup exists and has its controllers.
	Unreadable bool
}
