package host

import (
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

const cgroupMount = "/sys/fs/cgroup"

// The kubelet requires a reserved cgroup to have each of these controllers that the machine has.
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

// readReservedCgroups checks the cgroups that kubeReservedCgroup and systemReservedCgroup name, and returns their faults
// together with the cgroup driver in use. The path of a cgroup depends on the driver, so it checks the path for each
// driver. It ignores a cgroup that the start of the kubelet's unit may still create. If no cgroup hierarchy is visible, it
// finds no faults.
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
			isUsable := !fault.Missing && fault.Controllers == nil && !fault.Unreadable
			if isUsable || mayBeCreated(cgroup) {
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

// reservedCgroupNames returns the distinct values of kubeReservedCgroup and systemReservedCgroup. It takes them from both
// the node's own configuration and the simulated one, which has the user's --set options applied.
//
// It leaves out a value that may be a secret. If the value is masked already, it is not the cgroup's real name. If it is not,
// the secret would leak, because ckpt collect stores the path of each faulty cgroup in its archive.
func (r cgroupReader) reservedCgroupNames() (names []string) {
	for _, c := range []config.PerRelease{r.snap.Configured, r.snap.Input.Config} {
		for _, cgroup := range r.snap.AsInstalled(c).ReservedCgroups() {
			mayBeSecret := secret.HasMask(secret.Path(cgroup.Name)) // masked before, or by secret.Path
			if !mayBeSecret && !slices.Contains(names, cgroup.Name) {
				names = append(names, cgroup.Name)
			}
		}
	}
	return names
}

// cgroupFault returns what the kubelet would find wrong with a cgroup: that it is missing, or lacks needed controllers. The
// result is zero if nothing is wrong, and has Unreadable set if ckpt cannot tell. It works for both cgroup v1 and v2.
func (r cgroupReader) cgroupFault(cgroup string) node.CgroupFault {
	available, err := r.files.readFile(cgroupMount + "/cgroup.controllers") // only cgroup v2 has this file
	switch {
	case err == nil:
		return r.cgroupV2Fault(cgroup, strings.Fields(string(available)))
	case !IsMissing(err):
		return node.CgroupFault{Unreadable: true}
	case r.showsPodsInCgroupV2(): // the node has cgroup v2, but this copy of it has left the file out
		return node.CgroupFault{Unreadable: true}
	}
	return r.cgroupV1Fault(cgroup)
}

// showsPodsInCgroupV2 reports whether the cgroup of all pods is directly below the mount point, as only in cgroup v2.
func (r cgroupReader) showsPodsInCgroupV2() bool {
	return slices.ContainsFunc(node.CgroupDrivers, func(driver node.CgroupDriver) bool {
		return r.files.isDir(cgroupMount + driver.Path("kubepods"))
	})
}

// cgroupV2Fault returns what the kubelet would find wrong with a cgroup under cgroup v2: that it is missing, or lacks needed
// controllers. available lists the controllers that the machine has. The result is zero if nothing is wrong.
func (r cgroupReader) cgroupV2Fault(cgroup string, available []string) node.CgroupFault {
	if _, err := r.files.stat(cgroupMount + cgroup); IsMissing(err) {
		return node.CgroupFault{Missing: true}
	}
	text, err := r.files.readFile(cgroupMount + cgroup + "/cgroup.controllers")
	if err != nil {
		return node.CgroupFault{Unreadable: true}
	}
	enabled := strings.Fields(string(text))
	lacking := lackingControllers(enabled, available)
	isTopLevel := path.Dir(cgroup) == "/"
	if lacking == nil || !isTopLevel {
		return node.CgroupFault{Controllers: lacking}
	}
	// Before it checks this cgroup, the kubelet enables all controllers for the cgroups at the top level, as a part of creating the
	// cgroup of all pods. So a controller that is not yet in the root's cgroup.subtree_control does not count as lacking.
	topLevelControllers, err := r.files.readFile(cgroupMount + "/cgroup.subtree_control")
	switch {
	case IsMissing(err): // nothing shows that the kubelet will add a controller
		return node.CgroupFault{Controllers: lacking}
	case err != nil:
		return node.CgroupFault{Unreadable: true}
	}
	return node.CgroupFault{Controllers: lackingControllers(enabled, strings.Fields(string(topLevelControllers)))}
}

// lackingControllers returns the needed controllers of cgroup v2 that are available but not enabled.
func lackingControllers(enabled, available []string) (lacking []string) {
	for _, controller := range neededControllersV2 {
		if slices.Contains(available, controller) && !slices.Contains(enabled, controller) {
			lacking = append(lacking, controller)
		}
	}
	return lacking
}

// cgroupV1Fault looks for the cgroup in the hierarchy of each needed controller that the machine has. The cgroup is
// Missing if all of them lack it. If only some do, the fault lists those controllers.
func (r cgroupReader) cgroupV1Fault(cgroup string) node.CgroupFault {
	var lacking []string
	var existsSomewhere, unreadable bool
	for _, controller := range neededControllersV1 {
		hierarchy := cgroupMount + "/" + controller
		if info, err := r.files.stat(hierarchy); IsMissing(err) || (err == nil && !info.IsDir()) {
			continue // the machine does not have this controller
		}
		switch _, err := r.files.stat(hierarchy + cgroup); {
		case err == nil:
			existsSomewhere = true
		case IsMissing(err):
			lacking = append(lacking, controller)
		default:
			unreadable = true
		}
	}
	switch {
	case lacking == nil:
		return node.CgroupFault{Unreadable: unreadable}
	case existsSomewhere || unreadable: // an unreadable hierarchy may have the cgroup, so it is not known to be Missing
		return node.CgroupFault{Controllers: lacking}
	}
	return node.CgroupFault{Missing: true}
}

// observedCgroupDriver returns the cgroup driver in use, judging by the name of the cgroup of all pods. It returns ""
// if there is no such cgroup, or if there is one for each driver.
func (r cgroupReader) observedCgroupDriver() node.CgroupDriver {
	var seen []node.CgroupDriver
	for _, driver := range node.CgroupDrivers {
		pods := driver.Path("kubepods")
		// The first path is that of cgroup v2, and the second that of cgroup v1.
		if r.files.isDir(cgroupMount+pods) || r.files.isDir(cgroupMount+"/cpuset"+pods) {
			seen = append(seen, driver)
		}
	}
	if len(seen) != 1 {
		return ""
	}
	return seen[0]
}

// cgroupsOfNextStart returns a function that reports whether starting the kubelet's systemd unit may create a cgroup, or
// give it controllers. A fault that such a cgroup has now may be gone when the kubelet runs.
//
// That applies to the unit's own cgroup and to the slices that start with it. It applies to every cgroup if a command that
// runs before the kubelet mentions cgroups.
func (r cgroupReader) cgroupsOfNextStart() func(cgroup string) bool {
	if r.snap.Service == "" {
		return func(string) bool { return false }
	}
	unit := systemd.Index(newLaunchHost(r.files, r.opts), r.snap.Name).Load(r.snap.Service)
	// The unit's Hooks are the commands that run before the kubelet.
	mayCreateAny := slices.ContainsFunc(unit.Hooks, r.mayCreateCgroups)
	return func(cgroup string) bool {
		name := path.Base(cgroup)
		if mayCreateAny || name == r.snap.Service {
			return true
		}
		for _, slice := range unit.Slices {
			// systemd also starts the parents of a slice, so the cgroup may be any element of the slice's path.
			if strings.Contains(node.Systemd.Path(slice)+"/", "/"+name+"/") {
				return true
			}
		}
		return false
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
		content, _ := files.Read(word)           // most words are no file
		isScript := !slices.Contains(content, 0) // only a binary has NUL bytes
		if isScript && mentionsCgroups(string(content)) {
			return true
		}
	}
	return false
}
