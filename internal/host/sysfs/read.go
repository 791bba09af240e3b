package sysfs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Linux supports at most this many CPUs and NUMA nodes.
const (
	maxCPUs  = 8192
	maxNodes = 1024
)

// Reading is the result of reading /sys and /proc: the machine, and what could not be read of it.
type Reading struct {
	Machine machine.Machine
	// UnusedMemory is the number of bytes outside the working set, or 0 if that is unknown.
	UnusedMemory uint64
	// NoNUMA is set if the kernel lists no NUMA node. Each processor package then counts as a node without memory.
	NoNUMA bool
	// Lost is the error that makes cadvisor discard the whole topology, or nil.
	Lost error
	// Unknown is what ReadPartial could not find out.
	Unknown Unknown
	// Notes has a sentence for each file that was skipped.
	Notes []string
}

// reader reads a machine's topology from /sys, in the same order and with the same tolerance as cadvisor, on which the
// kubelet relies.
type reader struct {
	Reading
	sys    fs.FS
	cpus   *os.Root // cpuDir, which stays open to shorten the paths below it; it may be nil
	online []cpuRange

	cpuinfo, meminfo []byte
}

var errEmptyProc = errors.New("/proc/meminfo is empty, which happens when tar copies /proc; use ckpt collect instead")

// newReader reads /proc/cpuinfo and /proc/meminfo, which must both be there, and returns a reader of sys.
func newReader(sys, proc fs.FS) (r *reader, err error) {
	r = &reader{sys: sys}
	r.cpuinfo, err = readFile(proc, "cpuinfo", listLimit)
	if err != nil {
		return nil, fmt.Errorf("/proc/cpuinfo: %w", withoutPath(err))
	}
	r.meminfo, err = readFile(proc, "meminfo", attributeLimit)
	if err != nil {
		return nil, fmt.Errorf("/proc/meminfo: %w", withoutPath(err))
	}
	if len(r.meminfo) == 0 {
		return nil, errEmptyProc
	}
	r.Machine.MemoryCapacity, err = memTotal(r.meminfo)
	if err != nil {
		return nil, fmt.Errorf("/proc/meminfo: %w", err)
	}
	r.UnusedMemory = memUnused(r.meminfo)
	r.Machine.SystemZ = bytes.Contains(r.cpuinfo, []byte("IBM/S390"))
	if d, ok := sys.(*Dir); ok {
		r.cpus, _ = d.root.OpenRoot(asDir(cpuDir)) // this is only a shortcut; without it, the CPUs are reached from /sys
	}
	return r, nil
}

// Read reads the machine's CPUs and memory as the kubelet does. sys and proc are the file systems at /sys and /proc, and
// must follow symbolic links.
//
// If the CPU topology cannot be read, Read still succeeds, and stores that error in Reading.Lost. The exception is a
// topology that exceeds this package's limits.
func Read(sys, proc fs.FS) (Reading, error) {
	r, err := newReader(sys, proc)
	if err != nil {
		return Reading{}, err
	}
	defer r.close()
	r.online = r.readOnline()
	r.Machine.Nodes, r.Machine.CPUs, r.Lost = r.readTopology()
	if _, tooMany := errors.AsType[*TooManyError](r.Lost); tooMany {
		return Reading{}, r.Lost
	}
	if err := r.addMachineFacts(); err != nil {
		return Reading{}, err
	}
	return r.Reading, nil
}

// addMachineFacts completes r.Machine with the number of sockets, the offline CPUs, the cgroup version, and whether
// hyperthreading (SMT) is turned off.
func (r *reader) addMachineFacts() (err error) {
	r.Machine.Sockets, err = r.countSockets()
	if err != nil {
		return err
	}
	if r.Lost == nil { // if the topology was discarded, the kubelet sees no CPUs at all, so none counts as offline
		r.Machine.Offline, err = r.offlineCPUs()
		if err != nil {
			return err
		}
	}
	// Only cgroup v1 has the file cgroup.clone_children.
	for _, controller := range []string{"memory", "cpuset", "pids"} {
		if _, err := fs.Stat(r.sys, "fs/cgroup/"+controller+"/cgroup.clone_children"); err == nil {
			r.Machine.CgroupV1 = true
		}
	}
	if smt, err := readFile(r.sys, cpuDir+"/smt/control", attributeLimit); err == nil {
		r.Machine.NoSMT = strings.Contains(string(smt), "off") // off or forceoff
	}
	return nil
}

// addNote records a sentence about something that was skipped. Notes beyond the first 100 are dropped.
func (r *reader) addNote(format string, args ...any) {
	const maxNotes = 100
	if len(r.Notes) < maxNotes {
		r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
	}
}

// errEscapes is for a link that leads out of the directory that is read.
var errEscapes = errors.New("a link leads out of the directory that is read")

// withoutPath removes the path from an error, because that path is relative and the caller reports the full one. The error
// of os.Root for a link that leads out of the root becomes errEscapes.
func withoutPath(err error) error {
	err = input.Cause(err)
	// Package os does not export this error.
	if err.Error() == "path escapes from parent" {
		return errEscapes
	}
	return err
}
