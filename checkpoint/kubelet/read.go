package kubelet

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// Reading describes the file that [ReadCPU] or one of its siblings has read.
type Reading struct {
	Format string // "device/v1"
	// State is StateOK, StateUnsigned for a file that some kubelets accept without a checksum, or the State of the
	// returned error.
	State State
	// Findings are those of [Judge]. Even an intact file can have some, such as a CPU that is assigned to two
	// pods.
	Findings []Finding
}

// ReadError says why a file cannot be read, or why its content cannot be trusted.
type ReadError struct {
	Kind    Kind   // what was asked for
	Format  string // what it is, if that is known
	State   State  // StateCorrupt, StateUnverifiable, StateDamaged or StateOther
	Damage  *Damage
	Problem string // the sentence, without the kind
}

func (e *ReadError) Error() string {
	what := cmp.Or(e.Format, string(e.Kind))
	return fmt.Sprintf("cannot read the %s file: %s", what, e.Problem)
}

// Is matches the corruption errors of packages checksum and checkpoint if the
// file is corrupt.
func (e *ReadError) Is(target error) bool {
	return e.State == StateCorrupt && checksum.CorruptCheckpointError{}.Is(target)
}

// ReadCPU reads a cpu_manager_state of any version. The rules below also apply to [ReadMemory], [ReadDevices],
// [ReadDRA] and [ReadAllocated].
//
// These functions read the files of every known kubelet, and return one type for all versions.
//
// If the checksum does not match, they return the state together with a *ReadError whose State is StateCorrupt. A
// program may display such a state, but should not act on it. After any other error, except the one for unknown
// fields below, the state is nil.
//
// A file without a checksum is not an error if some kubelet accepts it. Reading.State is then StateUnsigned. That
// includes the files null and {} of the CPU, memory and DRA managers, which give an empty state. Check
// Reading.State to distinguish them from an empty state that a kubelet wrote.
//
// A field that no known kubelet writes is left out of the state, and reported in Reading.Findings as
// "unknown-field". If the checksum matches, that is not an error. If the checksum may cover the field, it cannot
// be checked. The state is then returned together with a *ReadError whose State is [StateUnverifiable], which is
// not a corruption error.
//
// Like [Judge], the functions do no I/O and accept any input. The caller needs no lock to read the file, because
// the kubelet replaces it atomically.
func ReadCPU(blob []byte) (*CPUState, Reading, error) { return read[CPUState](CPU, blob) }

// ReadMemory reads a memory_manager_state. See ReadCPU.
func ReadMemory(blob []byte) (*MemoryState, Reading, error) { return read[MemoryState](Memory, blob) }

// ReadDevices reads a kubelet_internal_checkpoint. Up to 1.19 it lists the ids of
// devices without NUMA nodes; those are given under node 0, as later kubelets
// take them. DeviceEntry.IDs has the ids alone. See ReadCPU.
func ReadDevices(blob []byte) (*DeviceState, Reading, error) { return read[DeviceState](Device, blob) }

// ReadDRA reads a dra_manager_state. DRAState.List has the claims of every
// version in one shape. See ReadCPU.
func ReadDRA(blob []byte) (*DRAState, Reading, error) { return read[DRAState](DRA, blob) }

// ReadAllocated reads an allocated_pods_state, actuated_pods_state or
// pod_status_manager_state. AllocatedState.ByPod has the resources of every
// version in one shape. See ReadCPU.
func ReadAllocated(blob []byte) (*AllocatedState, Reading, error) {
	return read[AllocatedState](Allocated, blob)
}

func read[T any](k Kind, blob []byte) (*T, Reading, error) {
	v := Judge(blob, Options{Kind: k})
	r := Reading{Format: v.Format, State: v.State, Findings: v.Findings}
	st, ok := v.Content.(*T)
	if ok && (v.State == StateOK || v.State == StateUnsigned) {
		return st, r, nil
	}
	if v.has(finding.WrongKind) {
		r.Format = ""
	}
	if i := v.indexOf(finding.Unverifiable); i >= 0 && v.State == StateCorrupt {
		r.State = StateUnverifiable
		why := fmt.Sprintf("its checksum cannot be verified, because it may cover the unknown field %.200q", v.Findings[i].Path)
		return st, r, &ReadError{Kind: k, Format: r.Format, State: r.State, Problem: why}
	}
	e := &ReadError{Kind: k, Format: r.Format, State: v.State, Damage: v.Damage, Problem: firstProblem(&v)}
	if v.State != StateCorrupt {
		st = nil
	}
	return st, r, e
}

// firstProblem returns the message of the most important error: a checksum mismatch, a wrong kind, or else the
// first error.
func firstProblem(v *Verdict) string {
	first := ""
	for _, f := range v.Findings {
		switch {
		case f.Severity != SeverityError:
		case v.State == StateCorrupt && f.Code == finding.Mismatch.Code:
			return f.Message
		case f.Code == finding.WrongKind.Code:
			return f.Message
		case first == "":
			first = f.Message
		}
	}
	return cmp.Or(first, "it is "+string(v.State))
}

func (v *Verdict) has(row finding.Row) bool { return v.indexOf(row) >= 0 }

// indexOf returns the index of the first finding with the code of row, or -1.
func (v *Verdict) indexOf(row finding.Row) int {
	return slices.IndexFunc(v.Findings, func(f Finding) bool { return f.Code == row.Code })
}
