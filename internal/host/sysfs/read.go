package sysfs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sort"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Linux is built for at most so many.
const (
	maxCPUs  = 8192
	maxNodes = 1024
)

// Reading is a machine and how it was found.
type Reading struct {
	Machine machine.Machine
	// NoNUMA: the kernel names no NUMA node, and the processor packages stand
	// in for nodes, without memory.
	NoNUMA bool
	// Lost is what made cadvisor give up on the topology; nil: nothing did.
	Lost error
	// Unknown is what Survey could not find out.
	Unknown Unknown
	// Notes are what was passed over, a sentence each.
	Notes []string
}

// reader goes through sys as cadvisor goes through /sys.
type reader struct {
	sys    fs.FS
	online online
	s390   bool
	notes  []string

	cpuinfo, meminfo []byte
	capacity         uint64

	bases  map[string]*os.Root // directories that stay open
	plains map[string]bool     // whether a path has no link in it
}

func newReader(sys, proc fs.FS) (r *reader, err error) {
	r = &reader{sys: sys, bases: map[string]*os.Root{}, plains: map[string]bool{}}
	if r.cpuinfo, err = readFile(proc, "cpuinfo", listLimit); err != nil {
		return nil, fmt.Errorf("/proc/cpuinfo: %w", reason(err))
	}
	if r.meminfo, err = readFile(proc, "meminfo", attributeLimit); err == nil {
		r.capacity, err = memTotal(r.meminfo)
	}
	if err != nil {
		return nil, fmt.Errorf("/proc/meminfo: %w", reason(err))
	}
	r.s390 = bytes.Contains(r.cpuinfo, []byte("IBM/S390"))
	return r, nil
}

// Read reads the machine from sys and proc, which are what is mounted at /sys
// and /proc. Links must work in them.
func Read(sys, proc fs.FS) (Reading, error) {
	r, err := newReader(sys, proc)
	if err != nil {
		return Reading{}, err
	}
	defer r.close()
	r.online = r.readOnline()
	got := Reading{}
	got.Machine.Nodes, got.Machine.CPUs, got.NoNUMA, got.Lost = r.topology()
	var many *TooManyError
	if errors.As(got.Lost, &many) {
		return Reading{}, many
	}
	if got.Lost != nil {
		got.Machine.Nodes, got.Machine.CPUs = nil, 0
	}
	nodes := got.Machine.Nodes
	sort.SliceStable(nodes, func(i, j int) bool { return nodes[i].ID < nodes[j].ID })
	if err := r.finish(&got); err != nil {
		return Reading{}, err
	}
	return got, nil
}

// finish adds all but the topology.
func (r *reader) finish(got *Reading) (err error) {
	got.Machine.MemoryCapacity = r.capacity
	if got.Machine.Sockets, err = r.sockets(r.cpuinfo); err != nil {
		return err
	}
	if got.Lost == nil { // else there are no CPUs that could be off
		if got.Machine.Offline, err = r.off(); err != nil {
			return err
		}
	}
	// A file that each directory of cgroup v1 has, and none of v2.
	for _, controller := range []string{"memory", "cpuset", "pids"} {
		if _, err := fs.Stat(r.sys, "fs/cgroup/"+controller+"/cgroup.clone_children"); err == nil {
			got.Machine.CgroupV1 = true
		}
	}
	if smt, err := readFile(r.sys, cpuDir+"/smt/control", attributeLimit); err == nil {
		got.Machine.NoSMT = strings.Contains(string(smt), "off") // off or forceoff
	}
	got.Notes = r.notes
	return nil
}

// note tells of something that was passed over.
func (r *reader) note(format string, args ...any) {
	const most = 100
	if len(r.notes) < most {
		r.notes = append(r.notes, fmt.Sprintf(format, args...))
	}
}

// errEscapes is for a link that leads out of the directory that is read.
var errEscapes = errors.New("a link leads out of the directory that is read")

// reason strips from an error the path, which its user says in full.
func reason(err error) error {
	var e *fs.PathError
	if errors.As(err, &e) {
		err = e.Err
	}
	// Package os does not export this error.
	if err.Error() == "path escapes from parent" {
		return errEscapes
	}
	return err
}
