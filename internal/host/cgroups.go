package host

import (
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

const cgroupMount = "/sys/fs/cgroup"

// A kubelet requires these controllers of a reserved cgroup, as far as the machine has them.
var (
	neededControllersV1 = []string{"cpu", "cpuacct", "cpuset", "hugetlb", "memory", "pids", "systemd"}
	neededControllersV2 = []string{"cpu", "cpuset", "hugetlb", "memory", "pids"}
)

// cgroupReader examines the cgroups on which a kubelet can enforce its reservations.
type cgroupReader struct {
	snap  *node.Snapshot
	files nodeFiles
	opts  Options
}

// readReservedCgroups looks for faults of the reserved cgroups that the configuration names. It finds none if it
// sees no hierarchy of cgroups.
func (r cgroupReader) readReservedCgroups() (found node.ReservedCgroups) {
	names := r.reservedCgroupNames()
	if len(names) == 0 {
		return found
	}
	mayBeCreated := r.cgroupsOfNextStart()
	for _, name := range names {
		for _, driver := range node.CgroupDrivers {
			cgroup := driver.Path(name)
			fault := r.cgroupFault(cgroup)
			if (!fault.Missing && fault.Controllers == nil) || mayBeCreated(cgroup) {
				continue
			}
			if found.Faults == nil {
				found.Faults = map[string]node.CgroupFault{}
			}
			found.Faults[cgroup] = fault
		}
	}
	found.Driver = r.observedCgroupDriver()
	return found
}

// reservedCgroupNames returns the values of kubeReservedCgroup and systemReservedCgroup, with and without the changes
// that are asked about. It leaves out those that are masked.
func (r cgroupReader) reservedCgroupNames() (names []string) {
	release := r.snap.Kubelet.Release
	if release == "" {
		known := startup.Releases()
		release = known[len(known)-1]
	}
	for _, c := range []config.Config{r.snap.Configured, r.snap.Input.Config} {
		for _, cgroup := range config.Resolve(c, release, nil).ReservedCgroups() {
			if !secret.HasMask(secret.Path(cgroup.Name)) && !slices.Contains(names, cgroup.Name) {
				names = append(names, cgroup.Name)
			}
		}
	}
	return names
}

// cgroupFault checks a cgroup as the kubelet does. What cannot be read is no fault.
func (r cgroupReader) cgroupFault(cgroup string) node.CgroupFault {
	if available, err := r.files.readFile(cgroupMount + "/cgroup.controllers"); err == nil {
		return r.cgroupV2Fault(cgroup, strings.Fields(string(available)))
	}
	return r.cgroupV1Fault(cgroup)
}

func (r cgroupReader) cgroupV2Fault(cgroup string, available []string) (fault node.CgroupFault) {
	if _, err := r.files.stat(cgroupMount + cgroup); IsMissing(err) {
		return node.CgroupFault{Missing: true}
	}
	enabled, err := r.files.readFile(cgroupMount + cgroup + "/cgroup.controllers")
	if err != nil {
		return fault
	}
	// The kubelet first creates the cgroup of all pods. That enables every controller for the other cgroups at the top
	// level, so those that are not enabled there yet are not held against them.
	if passedOn, err := r.files.readFile(cgroupMount + "/cgroup.subtree_control"); err == nil && path.Dir(cgroup) == "/" {
		available = strings.Fields(string(passedOn))
	}
	for _, controller := range neededControllersV2 {
		if slices.Contains(available, controller) && !slices.Contains(strings.Fields(string(enabled)), controller) {
			fault.Controllers = append(fault.Controllers, controller)
		}
	}
	return fault
}

// cgroupV1Fault looks for the cgroup in the hierarchy of each controller.
func (r cgroupReader) cgroupV1Fault(cgroup string) (fault node.CgroupFault) {
	existsSomewhere := false
	for _, controller := range neededControllersV1 {
		hierarchy := cgroupMount + "/" + controller
		if !r.files.isDir(hierarchy) {
			continue
		}
		if _, err := r.files.stat(hierarchy + cgroup); IsMissing(err) {
			fault.Controllers = append(fault.Controllers, controller)
		} else {
			existsSomewhere = true
		}
	}
	if fault.Controllers != nil && !existsSomewhere {
		return node.CgroupFault{Missing: true}
	}
	return fault
}

// observedCgroupDriver returns the driver by which the cgroup of all pods is named; "" if there is none, or one of each.
func (r cgroupReader) observedCgroupDriver() node.CgroupDriver {
	var seen []node.CgroupDriver
	for _, driver := range node.CgroupDrivers {
		pods := driver.Path("kubepods")
		if r.files.isDir(cgroupMount+pods) || r.files.isDir(cgroupMount+"/cpuset"+pods) {
			seen = append(seen, driver)
		}
	}
	if len(seen) != 1 {
		return ""
	}
	return seen[0]
}

// cgroupsOfNextStart returns a function that reports whether starting the kubelet's unit may create a cgroup or give it
// controllers. The cgroup's present state then proves nothing.
func (r cgroupReader) cgroupsOfNextStart() func(cgroup string) bool {
	if r.snap.Service == "" {
		return func(string) bool { return false }
	}
	unit := systemd.Index(newLaunchHost(r.files, r.opts), r.snap.Name).Load(r.snap.Service)
	mayCreateAny := slices.ContainsFunc(unit.Hooks, r.mayCreateCgroups)
	return func(cgroup string) bool {
		name := path.Base(cgroup)
		startsWithUnit := func(other string) bool { return strings.Contains(node.Systemd.Path(other)+"/", "/"+name+"/") }
		return mayCreateAny || name == r.snap.Service || slices.ContainsFunc(unit.Slices, startsWithUnit)
	}
}

// mayCreateCgroups reports whether a command that runs before the kubelet mentions cgroups, itself or in a script that
// it names.
func (r cgroupReader) mayCreateCgroups(command systemd.Command) bool {
	words := []string{command.Program}
	for _, arg := range command.Args {
		words = append(words, arg.Text)
	}
	mentionsCgroups := func(text string) bool { return strings.Contains(text, "cgroup") || strings.Contains(text, "cgcreate") }
	files := newLaunchHost(r.files, r.opts)
	for _, word := range words {
		if mentionsCgroups(word) {
			return true
		}
		if !path.IsAbs(word) {
			continue
		}
		content, _ := files.Read(word) // most words are no file
		isScript := !slices.Contains(content, 0)
		if isScript && mentionsCgroups(string(content)) {
			return true
		}
	}
	return false
}
