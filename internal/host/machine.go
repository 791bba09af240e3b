package host

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/sysfs"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Machine is a node's CPUs and memory, with what could not be read of them and where they were read from.
type Machine struct {
	sysfs.Reading
	kernel bool // /sys is the kernel's own, and all of it could be read
}

var errNoSys = errors.New("this copy has no /sys")

// readMachine reads the node's CPUs and memory into Snapshot.Input.Machine, and adds gaps and notes for what stays
// unknown. It fails only if the file Options.Machine cannot be used.
func (r *reader) readMachine() error {
	if r.opts.Bare && !r.opts.isMachineOverridden() {
		r.snap.Gaps.Add(gap.Machine, "/sys", errNoSys)
		return nil
	}
	reading, err := r.loadMachine()
	if err != nil && r.opts.Machine != "" {
		return err
	}
	if err != nil {
		copyLacksSys := r.opts.Sysfs == "" && errors.Is(err, fs.ErrNotExist) && !exists(r.files.root, "/sys/devices")
		if copyLacksSys {
			err = errNoSys
		}
		r.snap.Gaps.Add(gap.Machine, "/sys", err)
		return nil
	}
	r.snap.Input.Machine = reading.Machine
	r.snap.UnusedMemory = reading.UnusedMemory
	// A copy of /sys may show too few sizes of hugepages. checkPageSizes looks into that once the state files are read.
	r.pageSizesUnsure = reading.Unknown.PageSizes
	r.addMachineGaps(reading)
	if reading.Lost != nil { // this error makes the kubelet discard the whole topology
		r.snap.Input.Machine.TopologyError = reading.Lost.Error()
		r.addNote("the kubelet cannot read the CPU topology: %v", reading.Lost)
	}
	r.snap.Notes = append(r.snap.Notes, reading.Notes...)
	return nil
}

// addMachineGaps records in Snapshot.Gaps that the memory of the NUMA nodes or the layout of the cores is unknown, if m lacks
// them. An sos report often lacks the NUMA nodes, so for such a report the gap says how to collect them.
func (r *reader) addMachineGaps(m Machine) {
	sosLacksNUMA := r.snap.SOS && m.Unknown.Memory != nil
	if !sosLacksNUMA {
		// Add does nothing for a nil error.
		r.snap.Gaps.Add(gap.Memory, "/sys", m.Unknown.Memory)
		r.snap.Gaps.Add(gap.Cores, "/sys", m.Unknown.Cores)
		return
	}
	err := errors.New("this sos report lacks the NUMA nodes, which sos collects only if numactl is installed")
	next := "on the node: sudo sos report -e numa"
	r.snap.Gaps = append(r.snap.Gaps, gap.Gap{Part: gap.Memory, Path: "/sys", Err: err, Next: next})
	if m.NoNUMA { // the cores are unknown for the same reason
		r.snap.Gaps.Add(gap.Cores, "/sys", err)
	} else {
		r.snap.Gaps.Add(gap.Cores, "/sys", m.Unknown.Cores)
	}
}

// checkPageSizes adds a gap if the memory manager's state file has more sizes of hugepages than a copy of /sys shows. The
// kernel lists every size that it supports, even one without any pages, so such a copy must be incomplete.
func (r *reader) checkPageSizes() {
	if !r.pageSizesUnsure || r.snap.Gaps.Has(gap.Memory) {
		return
	}
	state := r.snap.MemoryState()
	if state == nil {
		return
	}
	for _, n := range r.snap.Input.Machine.Nodes {
		memoryTypes := 1 + len(n.Hugepages) // ordinary memory, and each page size
		if recorded := state.MachineState[n.ID]; recorded != nil && len(recorded.MemoryMap) > memoryTypes {
			r.snap.Gaps.Add(gap.Memory, "/sys", fmt.Errorf("/sys does not show all hugepages of NUMA node %d", n.ID))
			return
		}
	}
}

// loadMachine reads the node's CPUs and memory, normally with ReadMachine.
//
// For ckpt collect and its archives, loadMachine reads /sys and /proc through r.files.root instead. That way the files are packed
// into the archive, and are read back from there. A machine that the user gives in place of the node's is never recorded.
func (r *reader) loadMachine() (Machine, error) {
	// The tap records the files that are read for ckpt collect, or replays such a recording.
	recordsOrReplays := r.files.root.Tap != nil
	if !recordsOrReplays || r.opts.isMachineOverridden() {
		return ReadMachine(r.opts)
	}
	// The archive must remember whether /sys was the kernel's own, because the rules for reading a copy differ.
	isKernelSys := recordOrReplay(r, &r.facts.KernelSys, func() bool {
		m, _ := ReadMachine(r.opts) // readMachineFrom, below, reports any error
		return m.kernel
	})
	return readMachineFrom(r.files.root, isKernelSys)
}

// readMachineFrom reads the machine from /sys and /proc in files. With isKernelSys, /sys is taken for complete and read
// as the kubelet reads it. Otherwise it is taken for a copy that may lack files.
func readMachineFrom(files *input.Reader, isKernelSys bool) (m Machine, err error) {
	sys, err := files.FS("/sys")
	if err != nil {
		return m, err
	}
	proc, err := files.FS("/proc")
	if err != nil {
		return m, err
	}
	if isKernelSys {
		m.Reading, err = sysfs.Read(sys, proc)
	} else {
		m.Reading, err = sysfs.ReadPartial(sys, proc)
	}
	return m, err
}

// ReadMachine reads only a node's CPUs and memory. It uses the description in the file opts.Machine if there is one, and
// otherwise the node's /sys and /proc.
//
// The kernel's own /sys is read exactly as the kubelet reads it, so an error here is one that the kubelet would meet too. But
// ckpt may see less than the kubelet does: a copy of /sys may lack files, and ckpt may not run as root. In those cases, the
// facts that it cannot find are reported as unknown.
func ReadMachine(opts Options) (m Machine, err error) {
	if opts.Machine != "" {
		return opts.cache().machine.get(opts.readDescription)
	}
	overridesSysAndProc := opts.Sysfs != "" && opts.Procfs != ""
	if opts.Archive != nil && !overridesSysAndProc {
		const isKernelSys = false // an archive has only a copy of /sys
		return readMachineFrom(opts.plainFiles(), isKernelSys)
	}
	sys, err := openKernelDir(opts.Root, "sys", opts.Sysfs)
	if err != nil {
		return m, err
	}
	defer sys.Close()
	proc, err := openKernelDir(opts.Root, "proc", opts.Procfs)
	if err != nil {
		return m, err
	}
	defer proc.Close()
	// Only in the kernel's own /sys does a missing file mean that the kubelet misses it too.
	isThisMachine := opts.Root == "" && opts.Sysfs == ""
	if isCopy := !sys.Kernel() && !isThisMachine; isCopy {
		m.Reading, err = sysfs.ReadPartial(sys, proc)
		return m, err
	}
	return readKernelDirs(sys, proc)
}

// readKernelDirs reads the machine from the kernel's own /sys and /proc, as the kubelet does. If ckpt is denied access to a
// file, it has seen less than the kubelet would. It then discards that result, and reads the directories again as an
// incomplete copy.
func readKernelDirs(sys, proc *sysfs.Dir) (Machine, error) {
	reading, err := sysfs.Read(sys, proc)
	if sys.Denied() || proc.Denied() {
		partial, err := sysfs.ReadPartial(sys, proc)
		return Machine{Reading: partial}, err
	}
	m := Machine{Reading: reading, kernel: true}
	if err != nil {
		return m, fmt.Errorf("the machine's CPUs and memory cannot be read, so no kubelet can start: %w", err)
	}
	return m, nil
}

// readDescription reads and parses the file that the user has given with --machine. It describes the node's CPUs and memory,
// and is used instead of /sys.
func (opts Options) readDescription() (Machine, error) {
	blob, err := opts.readOutsideRoot(opts.Machine)
	if err != nil {
		return Machine{}, err
	}
	described, err := machine.Parse(blob)
	if err != nil {
		return Machine{}, fmt.Errorf("%q: %w", opts.Machine, opts.maskParseError(err))
	}
	return Machine{Reading: sysfs.Reading{Machine: described}}, nil
}

// openKernelDir opens the directory name, "sys" or "proc", of the node at root. If override is not empty, it opens that
// directory instead.
func openKernelDir(root, name, override string) (d *sysfs.Dir, err error) {
	path := cmp.Or(override, strings.TrimSuffix(root, "/")+"/"+name)
	if override == "" && root != "" {
		d, err = sysfs.OpenDirIn(root, name)
	} else {
		d, err = sysfs.OpenDir(path)
	}
	if err == nil {
		return d, nil
	}
	return nil, fmt.Errorf("%q cannot be read as /%s: %w; use --machine or --%sfs", path, name, err, name)
}
