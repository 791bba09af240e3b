package host

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/sysfs"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Machine is a machine and how it was read.
type Machine struct {
	sysfs.Reading
	// Described: it was not read from /sys, but from a description.
	Described bool
	kernel    bool // /sys is the kernel's own, and all of it could be read
}

var errNoSys = errors.New("this copy has no /sys")

// readMachine reads the machine. A copy of the kubelet's directory alone has none.
func (r *reader) readMachine() error {
	if r.Bare && r.Options.Machine+r.Sysfs+r.Procfs == "" {
		r.Gaps.Add(gap.Machine, "/sys", errNoSys)
		return nil
	}
	m, err := r.machine()
	if err != nil && r.Options.Machine != "" {
		return err
	}
	if err != nil {
		if r.Sysfs == "" && errors.Is(err, fs.ErrNotExist) && !exists(r.files, "/sys/devices") {
			err = errNoSys
		}
		r.Gaps.Add(gap.Machine, "/sys", err)
		return nil
	}
	r.Input.Machine, r.pageSizesUnsure = m.Machine, m.Unknown.PageSizes
	if err := m.Unknown.Memory; err != nil {
		g := gap.Gap{Part: gap.Memory, Path: "/sys", Err: err}
		if r.SOS {
			g.Err = errors.New("sos collects NUMA nodes only where numactl is installed")
			g.Next = "on the node: sudo sos report -e numa"
			if m.NoNUMA {
				m.Unknown.Cores = g.Err
			}
		}
		r.Gaps = append(r.Gaps, g)
	}
	r.Gaps.Add(gap.Cores, "/sys", m.Unknown.Cores)
	if m.Lost != nil {
		r.Input.Machine.TopologyError = m.Lost.Error()
		r.note("the topology is lost: %v", m.Lost)
	}
	r.Notes = append(r.Notes, m.Notes...)
	return nil
}

// checkPageSizes takes the memory manager's file as evidence of hugepages that a copy
// lacks: a kernel lists every size that it supports, also without any pages.
func (r *reader) checkPageSizes() {
	if !r.pageSizesUnsure || r.Gaps.Has(gap.Memory) {
		return
	}
	state, _ := r.Input.Content(startup.MemoryManagerState).(*kubelet.MemoryState)
	for _, n := range r.Input.Machine.Nodes {
		if state != nil && state.MachineState[n.ID] != nil && len(state.MachineState[n.ID].MemoryMap) > 1+len(n.Hugepages) {
			r.Gaps.Add(gap.Memory, "/sys", fmt.Errorf("/sys does not show all hugepages of NUMA node %d", n.ID))
			return
		}
	}
}

// machine is ReadMachine, but through r.files for a node that is or was collected.
func (r *reader) machine() (Machine, error) {
	if r.files.Tap == nil || r.Options.Machine+r.Sysfs+r.Procfs != "" {
		return ReadMachine(r.Options)
	}
	return machineIn(r.files, fact(r, &r.facts.KernelSys, func() bool {
		m, _ := ReadMachine(r.Options) // machineIn meets the same error
		return m.kernel
	}))
}

func machineIn(files *input.Reader, kernel bool) (m Machine, err error) {
	sys, err := files.FS("/sys")
	if err != nil {
		return m, err
	}
	proc, err := files.FS("/proc")
	if err != nil {
		return m, err
	}
	if kernel {
		m.Reading, err = sysfs.Read(sys, proc)
	} else {
		m.Reading, err = sysfs.Survey(sys, proc)
	}
	return m, err
}

// ReadMachine reads the machine of w alone.
func ReadMachine(w Options) (m Machine, err error) {
	if w.Machine != "" {
		blob, err := readOutside(w.Machine, w.Stdin)
		if err != nil {
			return m, err
		}
		if m.Machine, err = machine.Parse(blob); err != nil {
			return m, fmt.Errorf("%q: %w", w.Machine, err)
		}
		m.Described = true
		return m, nil
	}
	if w.Archive != nil && (w.Sysfs == "" || w.Procfs == "") {
		return machineIn(&input.Reader{Archive: w.Archive, Root: w.Root}, false)
	}
	sys, err := openDir(w.Root, "sys", w.Sysfs)
	if err != nil {
		return m, err
	}
	defer sys.Close()
	proc, err := openDir(w.Root, "proc", w.Procfs)
	if err != nil {
		return m, err
	}
	defer proc.Close()
	// Only in the kernel's own /sys does a missing file mean that the kubelet misses it too.
	kernel := sys.Kernel() || w.Root+w.Sysfs == ""
	if kernel {
		m.Reading, err = sysfs.Read(sys, proc)
	}
	if m.kernel = kernel && !sys.Denied() && !proc.Denied(); !m.kernel {
		m.Reading, err = sysfs.Survey(sys, proc)
	} else if err != nil {
		err = fmt.Errorf("the machine cannot be read, and no kubelet starts on it: %w", err)
	}
	return m, err
}

// openDir opens dir, or name inside root if dir is empty.
func openDir(root, name, dir string) (*sysfs.Dir, error) {
	path, open := dir, func() (*sysfs.Dir, error) { return sysfs.OpenDir(dir) }
	switch {
	case dir != "":
	case root == "":
		path = "/" + name
		open = func() (*sysfs.Dir, error) { return sysfs.OpenDir(path) }
	default:
		path = strings.TrimSuffix(root, "/") + "/" + name
		open = func() (*sysfs.Dir, error) { return sysfs.OpenDirIn(root, name) }
	}
	d, err := open()
	if err == nil {
		return d, nil
	}
	return nil, fmt.Errorf("%q cannot be read as /%s: %w; give --machine, or --%sfs", path, name, err, name)
}
