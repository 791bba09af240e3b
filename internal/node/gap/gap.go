// Package gap describes missing evidence about a node: a part that is unreadable, was left out of a copy, or is not
// understood.
//
// Package host records a gap instead of guessing. Later stages answer "unknown" if a gap matters, and still report
// whatever is certain without that part.
package gap

import (
	"errors"
	"io/fs"
	"path"
	"slices"
)

// Part is what a gap leaves unknown.
type Part string

// The parts of a node. JSON output uses these values.
const (
	// Release means that the kubelet's version was not found. All known releases are simulated.
	Release Part = "release"
	// Model means that the kubelet was found but cannot be simulated, for example because it is too old or too new.
	// Only the state files themselves are checked.
	Model Part = "model"
	// Config is the kubelet's command line and configuration. Without them, only the state files themselves are
	// checked.
	Config Part = "configuration"
	// Machine is the machine as a whole.
	Machine Part = "machine"
	// Cores means that the online CPUs are known, but not their cores, caches or NUMA nodes.
	Cores Part = "cpu-topology"
	// Memory is the memory and hugepages of the NUMA nodes.
	Memory Part = "numa-memory"
	// StateFile is the state file at Path.
	StateFile Part = "state-file"
	// Cgroups means that there are no cgroups and no other trace of containers, as in most copies of a node. The answer
	// is then based on the state files, and says so.
	Cgroups Part = "cgroups"
	// Pods means that containers may be running, but their resources could not be read. The answer cannot be good.
	Pods Part = "running-pods"
	// Devices means that running pods may have devices that could not be compared with the device manager's file.
	Devices Part = "devices"
	// Runtime is the container runtime's record of containers that have ended.
	Runtime Part = "runtime"
	// Admission means that ckpt cannot simulate whether the kubelet admits all pods again.
	Admission Part = "admission"
	// Limit means that an input is past one of ckpt's own limits, and was not read in full. The answer cannot be good.
	Limit Part = "limit"
)

// Gap is one piece of missing evidence.
type Gap struct {
	Part Part
	Path string // on the node; "" if no single file is to blame
	Err  error  // a clause that stands by itself, such as "this copy has no /sys"
	// Next says how to get the missing evidence. If it is "", the general advice for the part is used.
	Next string
}

// List is the gaps of a node, in the order in which they were found.
type List []Gap

// Add records a gap, unless err is nil.
func (l *List) Add(part Part, path string, err error) {
	if err != nil {
		*l = append(*l, Gap{Part: part, Path: path, Err: err})
	}
}

// Find returns a gap in one of the parts, or nil. Earlier parts take precedence, and within a part the gap that was
// found first.
func (l List) Find(parts ...Part) *Gap {
	for _, part := range parts {
		if g := l.firstMatch(func(g Gap) bool { return g.Part == part }); g != nil {
			return g
		}
	}
	return nil
}

// Has reports whether any of the parts has a gap.
func (l List) Has(parts ...Part) bool { return l.Find(parts...) != nil }

// File returns the gap of the state file with this base name, or nil.
func (l List) File(name string) *Gap {
	return l.firstMatch(func(g Gap) bool { return g.Part == StateFile && path.Base(g.Path) == name })
}

// Denied returns the first gap that is a permission error on the kubelet's configuration or a state file, or nil.
func (l List) Denied() *Gap {
	return l.firstMatch(func(g Gap) bool {
		return (g.Part == Config || g.Part == StateFile) && errors.Is(g.Err, fs.ErrPermission)
	})
}

func (l List) firstMatch(match func(Gap) bool) *Gap {
	if i := slices.IndexFunc(l, match); i >= 0 {
		return &l[i]
	}
	return nil
}
