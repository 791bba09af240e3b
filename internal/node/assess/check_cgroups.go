package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// reservedCgroupCheck is for a kubelet that exits because it cannot enforce a reservation: the cgroup for it does not
// exist, or lacks a controller.
type reservedCgroupCheck struct{ baseCheck }

// An unusableCgroup is an enforced cgroup with its fault.
type unusableCgroup struct {
	config.ReservedCgroup
	node.CgroupFault
	path string // where the kubelet looks for it
}

func (c unusableCgroup) String() string {
	if c.Missing {
		return "cgroup " + c.path + " does not exist"
	}
	controllers := words.And(c.Controllers...) + words.Plural(len(c.Controllers), " controller", " controllers")
	return "cgroup " + c.path + " lacks the " + controllers
}

// unusableCgroups returns the reserved cgroups that the kubelet has to enforce, and that are missing or lack a
// controller. It leaves out those that ckpt could not read, since their state is unknown.
func (ch reservedCgroupCheck) unusableCgroups() []unusableCgroup {
	return slices.DeleteFunc(ch.suspectCgroups(), func(c unusableCgroup) bool { return c.Unreadable })
}

// suspectCgroups returns the reserved cgroups that the kubelet has to enforce and may be unable to use. A cgroup's path
// depends on the cgroup driver, so a cgroup is returned only if no possible driver gives a path that is known to work.
func (ch reservedCgroupCheck) suspectCgroups() (all []unusableCgroup) {
	faults := ch.Node.ReservedCgroups.Faults
	if ch.Node.Only != "" {
		return nil
	}
	drivers := ch.possibleDrivers()
	for _, cgroup := range ch.settings().ReservedCgroups() {
		mayWork := func(driver node.CgroupDriver) bool {
			_, hasFault := faults[driver.Path(cgroup.Name)]
			return !hasFault
		}
		if len(cgroup.Enforcements) == 0 || slices.ContainsFunc(drivers, mayWork) {
			continue
		}
		path := reportedCgroupPath(cgroup.Name, drivers, faults)
		all = append(all, unusableCgroup{ReservedCgroup: cgroup, CgroupFault: faults[path], path: path})
	}
	return all
}

// reportedCgroupPath chooses among the paths that the drivers give a cgroup. An unreadable path is preferred, because
// the cgroup may be usable there, so the fault is not certain. Otherwise the first driver, which is the likeliest, decides.
func reportedCgroupPath(name string, drivers []node.CgroupDriver, faults map[string]node.CgroupFault) string {
	for _, driver := range drivers {
		if path := driver.Path(name); faults[path].Unreadable {
			return path
		}
	}
	return drivers[0].Path(name)
}

// possibleDrivers returns the cgroup drivers that the kubelet may use, the likeliest first. A container runtime can
// overrule the configuration, and only the cgroup of all pods shows whether it does. The list may have a driver twice.
func (ch reservedCgroupCheck) possibleDrivers() []node.CgroupDriver {
	name, ignoresRuntime := ch.settings().CgroupDriver()
	configured, observed := node.CgroupDriver(name), ch.Node.ReservedCgroups.Driver
	switch {
	case ignoresRuntime || observed == configured:
		return []node.CgroupDriver{configured}
	case observed != "": // either the runtime overrules the configuration, or the configuration has changed
		return []node.CgroupDriver{observed, configured}
	}
	return append([]node.CgroupDriver{configured}, node.CgroupDrivers...) // nothing shows what the runtime chooses
}

// seesAllCgroups reports whether ckpt sees the node's whole cgroup tree, so that a cgroup which it does not find is
// really missing. A copy of the node's files may leave cgroups out, and ckpt in a container sees only that container's
// cgroups.
func (ch reservedCgroupCheck) seesAllCgroups() bool { return ch.Node.Live && ch.Node.Running != nil }

// reservedCgroupGap returns a gap if it is unknown whether the kubelet can use a cgroup on which it has to enforce a
// reservation, and otherwise nil. That is unknown if the cgroup cannot be read, or if it seems unusable while ckpt may
// see only a part of the cgroups.
func (e evidence) reservedCgroupGap() *gap.Gap {
	if e.File != "" { // the question is about one state file only
		return nil
	}
	ch := reservedCgroupCheck{baseCheck(e)}
	for _, c := range ch.suspectCgroups() {
		var err error
		switch {
		case c.Unreadable:
			err = fmt.Errorf("ckpt cannot read the controllers of cgroup %s (%s)", c.path, c.Field)
		case !ch.seesAllCgroups():
			err = fmt.Errorf("the kubelet needs the cgroup that %s names, and as far as ckpt can see, %s", c.Field, c)
		default:
			continue // the fault is certain, so reservedCgroupCheck reports it as a problem
		}
		return &gap.Gap{Part: gap.Model, Err: err, Next: e.command.verifyOnNode()}
	}
	return nil
}

// find returns a problem for each reserved cgroup that the kubelet has to enforce, and that is missing or lacks a
// controller. It returns none if ckpt may see only a part of the node's cgroups.
func (ch reservedCgroupCheck) find() (all []problem.Problem) {
	if !ch.seesAllCgroups() {
		return nil
	}
	for _, c := range ch.unusableCgroups() {
		all = append(all, problem.Problem{Stops: true, Field: c.Field, Finding: finding.ReservedCgroup.At(c.Field, c.String())})
	}
	return all
}

// cgroupOf returns the unusable cgroup that the problem p is about, by the configuration field that names the cgroup.
func (ch reservedCgroupCheck) cgroupOf(p problem.Problem) unusableCgroup {
	for _, c := range ch.unusableCgroups() {
		if c.Field == p.Field {
			return c
		}
	}
	return unusableCgroup{}
}

// describe uses the cgroup's fault as the headline. The cause names the settings that make the kubelet need the cgroup.
func (ch reservedCgroupCheck) describe(p problem.Problem) Problem {
	c := ch.cgroupOf(p)
	cause := c.Field + " is " + c.Name
	if c.path != node.Cgroupfs.Path(c.Name) {
		cause += ", which the systemd driver reads as " + c.path
	}
	cause += ", and enforceNodeAllocatable includes " + words.And(c.Enforcements...)
	return Problem{headline: p.Finding.Message, cause: cause}
}

// candidates returns two solutions for an unusable reserved cgroup: take it out of enforceNodeAllocatable, or repair the
// cgroup. The first is preferred, because it is certain to work and survives a reboot. The reservation itself stays.
func (ch reservedCgroupCheck) candidates(p problem.Problem) []candidate {
	repair := ch.cgroupOf(p).repair(ch.Node.Machine.CgroupV1)
	return []candidate{
		changing(ch.stopEnforcing()).noting("to keep enforcing the reservation instead, " + repair),
		changing(Action{Kind: Manual, Text: repair}),
	}
}

// stopEnforcing returns the edit that removes from enforceNodeAllocatable all items that the kubelet cannot enforce.
func (ch reservedCgroupCheck) stopEnforcing() Action {
	var failing []string
	for _, c := range ch.unusableCgroups() {
		failing = append(failing, c.Enforcements...)
	}
	for _, c := range emptyReservations(ch.settings()) {
		failing = append(failing, c.Enforcements...)
	}
	kept := slices.DeleteFunc(ch.settings().Enforcements(), func(item string) bool { return slices.Contains(failing, item) })
	if len(kept) == 0 {
		kept = []string{"none"}
	}
	return ch.edit.set("enforceNodeAllocatable", "["+strings.Join(kept, ", ")+"]")
}

// repair returns the instruction that tells an operator how to make the cgroup usable. isV1 says that the node has
// cgroup v1.
func (c unusableCgroup) repair(isV1 bool) string {
	const when = " before each start of the kubelet"
	switch {
	case c.Missing && isV1:
		return "create " + c.path + " in each hierarchy of /sys/fs/cgroup" + when
	case c.Missing:
		return "create /sys/fs/cgroup" + c.path + when
	case isV1:
		return "create " + c.path + " below " + words.And(c.Controllers...) + " in /sys/fs/cgroup" + when
	}
	return "enable " + words.And(c.Controllers...) + " in cgroup.subtree_control of each parent of /sys/fs/cgroup" + c.path + when
}

// emptyReservationCheck is for a kubelet that exits because it has to enforce a reservation that has no amounts.
type emptyReservationCheck struct{ baseCheck }

func emptyReservations(settings config.Effective) []config.ReservedCgroup {
	return filter(settings.ReservedCgroups(), func(c config.ReservedCgroup) bool { return len(c.Enforcements) > 0 && len(c.Amounts) == 0 })
}

func (ch emptyReservationCheck) find() (all []problem.Problem) {
	settings := ch.settings()
	if ch.Node.Only != "" || ch.Node.FilesOnlyGap() != nil || len(settings.Refusals) > 0 {
		return nil
	}
	for _, c := range emptyReservations(settings) {
		found := finding.ReservationEmpty.At(c.Reservation, words.And(c.Enforcements...), c.Reservation)
		all = append(all, problem.Problem{Stops: true, Field: c.Reservation, Finding: found})
	}
	return all
}

// candidates proposes no amounts, because they become limits, and ckpt does not know how much the cgroup needs.
func (ch emptyReservationCheck) candidates(p problem.Problem) []candidate {
	reserve := ch.edit.choosing(Action{Kind: Manual, Text: "set " + p.Field + " to the CPU and memory that its cgroup needs"}, p.Field)
	return []candidate{
		changing(reservedCgroupCheck(ch).stopEnforcing()).noting("to keep enforcing the reservation instead, " + reserve.Text),
		changing(reserve),
	}
}
