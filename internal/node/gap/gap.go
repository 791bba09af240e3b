// Package gap describes evidence about a node that is missing: a part that is unreadable,
// was left out of a copy, or is not understood.
//
// The reader records gaps and never guesses in their place. Everything above it answers
// "unknown" where a gap matters, and still reports what is certain without that part.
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
	// Release: the kubelet's version was not found. All known releases are simulated.
	Release Part = "release"
	// Model: the kubelet was found, but it is older, newer or otherwise not one that can be
	// simulated. Only the state files themselves are checked.
	Model Part = "model"
	// Config is the kubelet's command line and configuration, with the same effect.
	Config Part = "configuration"
	// Machine is the machine as a whole.
	Machine Part = "machine"
	// Cores: the online CPUs are known, but not which core, cache or NUMA node each is in.
	Cores Part = "cpu-topology"
	// Memory is the memory and hugepages of the NUMA nodes.
	Memory Part = "numa-memory"
	// StateFile is the state file at Path.
	StateFile Part = "state-file"
	// Cgroups: there are no cgroups and no other trace of containers, as in most copies. The
	// answer rests on the state files, and says so.
	Cgroups Part = "cgroups"
	// Pods: containers may run, but what they have could not be read. There is no all-clear.
	Pods Part = "running-pods"
	// Runtime is the container runtime's record of containers that have ended.
	Runtime Part = "runtime"
	// Admission: it cannot be simulated whether the kubelet admits all pods again.
	Admission Part = "admission"
)

// Gap is one piece of missing evidence.
type Gap struct {
	Part Part
	Path string // on the node; "" if no single file is to blame
	Err  error  // a clause that stands by itself, such as "this copy has no /sys"
	// Next is how to close the gap; "" leaves that to the general advice for the part.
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
