package sysfs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// coreID identifies a physical core.
type coreID struct {
	core, pkg    int    // core_id and physical_package_id
	book, drawer string // further levels of the topology, which only s390 has
}

// readCores groups CPUs by physical core, and gives each core the ID of its last-level cache. cpuDirs are the directories of the
// CPUs below /sys. Offline CPUs are skipped. A CPU without topology files is skipped too, with a note.
func (r *reader) readCores(cpuDirs []string) ([]machine.Core, error) {
	var cores coreList
	for _, dir := range cpuDirs {
		cpu, err := leadingNumber(path.Base(dir), "cpu")
		if err != nil {
			return nil, fmt.Errorf("/sys/%s does not have a valid CPU number", dir)
		}
		if cpu >= maxCPUs {
			return nil, &TooManyError{Dir: "/sys/" + dir, Limit: maxCPUs, idTooLarge: true}
		}
		if !r.isOnline(cpu) {
			continue
		}
		id, err := r.readCoreID(dir)
		if errors.Is(err, fs.ErrNotExist) {
			r.addNote("%v; the CPU is left out", err)
			continue
		}
		if err != nil {
			return nil, err
		}
		cores.add(id, cpu)
	}
	r.assignUncoreCaches(cores.all)
	return cores.all, nil
}

// coreList groups CPUs by core, in the order in which they are added.
type coreList struct {
	all []machine.Core
	ids []coreID // ids[i] identifies all[i]
}

// add appends cpu to the threads of the core with this ID, and creates that core if it is new. A new core gets the ID of
// its package both as Socket and, until its caches are read, as the ID of its last-level cache (Uncore).
func (l *coreList) add(id coreID, cpu int) {
	i := slices.Index(l.ids, id)
	if i < 0 {
		i = len(l.all)
		l.ids = append(l.ids, id)
		l.all = append(l.all, machine.Core{ID: id.core, Socket: id.pkg, Uncore: id.pkg})
	}
	l.all[i].Threads = append(l.all[i].Threads, cpu)
}

// readCoreID reads which core a CPU is in, from its directory dir: the core and package IDs, and on s390 also book and
// drawer.
func (r *reader) readCoreID(dir string) (id coreID, err error) {
	topology := r.openAttributes(dir + "/topology")
	defer topology.close()
	id.core, err = topology.readInt("core_id", wholeInt)
	if err != nil {
		return id, err
	}
	id.pkg, err = topology.readInt("physical_package_id", wholeInt)
	if err != nil {
		return id, err
	}
	if !r.Machine.SystemZ {
		return id, nil
	}
	id.book, err = topology.readText("book_id")
	if err != nil {
		return id, err
	}
	id.drawer, err = topology.readText("drawer_id")
	return id, err
}

// cpuRange is one element of a CPU list.
type cpuRange struct{ first, last int }

// readOnline reads the list of online CPUs. If the file is missing, all CPUs are online, because a kernel that cannot
// turn CPUs off has no such file. As in cadvisor, an invalid range ends the list, and an empty or unreadable file means
// that no CPU is online.
func (r *reader) readOnline() (online []cpuRange) {
	blob, err := readFile(r.sys, cpuDir+"/online", attributeLimit)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return []cpuRange{{0, math.MaxInt}}
	case err != nil:
		r.addNote("/sys/%s/online cannot be read (%v), so all CPUs count as offline", cpuDir, withoutPath(err))
		return nil
	case len(blob) == 0:
		r.addNote("/sys/%s/online is empty, so all CPUs count as offline", cpuDir)
		return nil
	}
	for part := range strings.SplitSeq(strings.TrimSpace(string(blob)), ",") {
		cpus, ok := parseRange(part)
		if !ok {
			r.addNote("/sys/%s/online: %q is not a range of CPUs, so the rest of the list is ignored", cpuDir, termtext.Clip(part))
			break
		}
		online = append(online, cpus)
	}
	return online
}

// parseRange parses one element of a CPU list, such as 3 or 3-5, as cadvisor does. Package cpulist does not fit here. Unlike
// cadvisor, that package accepts "+3" and numbers beyond 16 bits, and refuses a whole list for one invalid range.
func parseRange(part string) (cpus cpuRange, ok bool) {
	from, to, isRange := strings.Cut(part, "-")
	if !isRange {
		to = from
	}
	first, firstErr := strconv.ParseUint(from, 10, 16)
	last, lastErr := strconv.ParseUint(to, 10, 16)
	ok = firstErr == nil && lastErr == nil && first <= last
	return cpuRange{int(first), int(last)}, ok
}

// isOnline reports whether the CPU with this number is in the list of online CPUs.
func (r *reader) isOnline(cpu int) bool {
	return slices.ContainsFunc(r.online, func(cpus cpuRange) bool { return cpus.first <= cpu && cpu <= cpus.last })
}

// offlineCPUs returns the CPUs that have a directory in /sys but are not online, sorted.
func (r *reader) offlineCPUs() (cpus []int, err error) {
	names, err := r.listDir(cpuDir, maxCPUs, matchNumbered("cpu"))
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if cpu, err := leadingNumber(name, "cpu"); err == nil && !r.isOnline(cpu) {
			cpus = append(cpus, cpu)
		}
	}
	slices.Sort(cpus)
	return cpus, nil
}

// countSockets returns the number of CPU sockets. It counts the different physical IDs in /proc/cpuinfo. If that file has
// none, it counts the different package IDs that /sys shows for the online CPUs.
func (r *reader) countSockets() (int, error) {
	if n := countPhysicalIDs(r.cpuinfo); n > 0 {
		return n, nil
	}
	names, err := r.listDir(cpuDir, maxCPUs, matchNumbered("cpu"))
	if err != nil {
		return 0, err
	}
	distinct := make(map[string]bool)
	for _, name := range names {
		cpu, err := leadingNumber(name, "cpu")
		if err != nil {
			return 0, nil // for a malformed name, the kubelet's cadvisor also reports no sockets and no error
		}
		if !r.isOnline(cpu) {
			continue
		}
		topology := r.openAttributes(cpuDir + "/" + name + "/topology")
		id, err := topology.readText("physical_package_id")
		topology.close()
		if err != nil { // a CPU whose package is unknown counts as being in package 0
			id = "0"
		}
		distinct[id] = true
	}
	return len(distinct), nil
}

var physicalIDLine = regexp.MustCompile(`^physical id[ \t]*:[ \t]*(\d+)\n?$`)

// countPhysicalIDs returns the number of CPU sockets in the content of /proc/cpuinfo: the number of different values of N in the
// lines "physical id : N".
func countPhysicalIDs(cpuinfo []byte) int {
	distinct := make(map[string]bool)
	for line := range bytes.Lines(cpuinfo) {
		if m := physicalIDLine.FindSubmatch(line); m != nil {
			distinct[string(m[1])] = true
		}
	}
	return len(distinct)
}
