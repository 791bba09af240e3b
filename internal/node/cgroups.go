package node

import (
	"path"
	"strings"
)

// CgroupDriver is a kubelet's way to name and manage cgroups.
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
	// The last element is taken for a slice. Its name has those of its parents: a-b.slice lies in a.slice.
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

// ReservedCgroups is what a node shows of the cgroups that kubeReservedCgroup and systemReservedCgroup name. The zero
// value says nothing against them.
type ReservedCgroups struct {
	// Driver is the one that has named the cgroup of all pods; "": unknown.
	Driver CgroupDriver
	// Faults are by the cgroup's path, for each driver.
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
