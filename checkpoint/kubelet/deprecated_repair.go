package kubelet

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/undo"
)

// Fix says how [Repair] repairs a file.
//
//	Explanations []Explanation // what Diagnose returned for this file
//	Apply        int           // the one to undo, from 1; 0: the only one, if it is certain and harmless
//	Reseal       bool          // undo nothing, and store the checksums of the content as it is
//
// Deprecated: Use the field Was of an [Explanation].
type Fix = undo.Fix

// Repaired is a repaired file.
//
// Deprecated: Use the field Was of an [Explanation].
type Repaired struct {
	Bytes         []byte
	Exact         bool         // the file's own text was edited, as it always is
	Undone        *Explanation // nil after a reseal
	LegacyToo     bool         // the legacy half had the same damage
	Half          bool         // only the legacy half is left
	Certified     []Checksum   // new checksums, for which only the content vouches
	Before, After Verdict
	Changes       []Change // none if Before has no content
	Gone          []string // what the file no longer holds, in words
}

// Faults returns the findings of severity error in the result.
func (r *Repaired) Faults() (list []Finding) {
	for _, f := range r.After.Findings {
		if f.Severity == SeverityError {
			list = append(list, f)
		}
	}
	return list
}

// Reasons of a [RepairError].
//
// Deprecated: Only [Repair] uses them.
const (
	RepairNothing     = undo.Nothing
	RepairUnknown     = undo.Unknown
	RepairSeveral     = undo.Several
	RepairUncertain   = undo.Uncertain
	RepairNoSuch      = undo.NoSuch
	RepairLost        = undo.Lost
	RepairWhich       = undo.Which
	RepairSound       = undo.Sound
	RepairWrongKind   = undo.WrongKind
	RepairHalf        = undo.Half
	RepairFaulty      = undo.Faulty
	RepairUndecodable = undo.Undecodable
	RepairRefused     = undo.Refused
)

// RepairError says why a file is not repaired. It has the method Error.
//
//	Reason           string
//	Chosen           *Explanation // the one to undo; nil: none was chosen
//	Of               int          // how many explanations there are
//	Lost             []int        // the numbers of those that cannot be undone
//	Gone             []string     // what the result would not hold
//	Faults           []Finding    // what would be wrong with it
//	Release, Refusal string       // a kubelet that refuses it, and its error
//
// Deprecated: Only [Repair] returns it.
type RepairError = undo.Error

// Repair undoes one explanation of a file, or reseals it. It returns a [*RepairError] unless a
// kubelet that o asks for accepts the result.
//
// Deprecated: Use the field Was of an [Explanation]; to reseal, [Encode] the content.
func Repair(blob []byte, how Fix, o Options) (Repaired, error) {
	before := Judge(blob, o)
	if before.has(finding.WrongKind) {
		return Repaired{}, &RepairError{Reason: RepairWrongKind}
	}
	if how.Reseal {
		return reseal(blob, before, o)
	}
	x, err := chooseExplanation(how)
	if err != nil {
		return Repaired{}, err
	}
	if format.AllMatch(before.Checksums) && how.Apply == 0 {
		return Repaired{}, &RepairError{Reason: RepairWhich, Chosen: x}
	}
	r, err := checkRepair(before, x.Was, x, o)
	if err != nil {
		return Repaired{}, err
	}
	sums := r.After.Checksums
	if len(sums) > 0 && x.Confidence == Possible && x.Path == sums[0].Field {
		r.Certified = sums[:1]
	}
	// A file that lacks only its last brace can be whole, or be cut between its halves. Then
	// CPUs or memory are not accounted for.
	whole := bytes.Equal(blob, bytes.TrimSuffix(x.Was, []byte("}"))) &&
		!slices.ContainsFunc(r.After.Findings, func(f Finding) bool {
			return f.Severity != SeverityInfo && (f.Code == finding.CPUsUnassigned.Code || f.Code == finding.MachineState.Code)
		})
	truncated := x.Kind == KindTruncated && !whole
	hadTwoHalves := len(before.Checksums) > 1
	r.LegacyToo = x.BothHalves
	canHaveHalves := r.After.Kind == CPU || r.After.Kind == Memory
	r.Half = canHaveHalves && len(sums) == 1 && (truncated || hadTwoHalves)
	if r.Half {
		r.Gone = append(r.Gone, "what only the lost half held, such as pod-level assignments")
	}
	if x.Kind == KindTrailing {
		r.Gone = append(r.Gone, fmt.Sprintf("the %d bytes behind byte %d", int64(len(blob))-x.Offset, x.Offset))
	}
	faults := slices.DeleteFunc(r.Faults(), func(f Finding) bool {
		return slices.ContainsFunc(before.Findings, func(old Finding) bool { return old.Code == f.Code && old.Path == f.Path })
	})
	switch {
	case how.Apply == 0 && r.Half:
		return Repaired{}, &RepairError{Reason: RepairHalf, Chosen: x, Of: 1, Gone: r.Gone, Faults: faults}
	case how.Apply == 0 && len(faults) > 0:
		return Repaired{}, &RepairError{Reason: RepairFaulty, Chosen: x, Of: 1, Faults: faults}
	}
	return r, nil
}

// chooseExplanation returns the one to undo.
func chooseExplanation(how Fix) (*Explanation, error) {
	no := &RepairError{}
	for i := range how.Explanations {
		if x := &how.Explanations[i]; x.Kind != KindUnknown && (how.Apply == 0 || how.Apply == i+1) {
			no.Chosen = cmp.Or(no.Chosen, x)
			no.Of++
			if x.Was == nil {
				no.Lost = append(no.Lost, i+1)
			}
		}
	}
	switch {
	case len(how.Explanations) == 0:
		no.Reason = RepairNothing
	case how.Apply < 0 || how.Apply > len(how.Explanations):
		no.Reason, no.Of = RepairNoSuch, len(how.Explanations)
	case no.Of == 0:
		no.Reason = RepairUnknown
	case no.Of == 1 && (no.Chosen.Kind == KindVersion || no.Chosen.Kind == KindUnreadable):
		no.Reason, no.Lost = RepairSound, nil
	case len(no.Lost) == no.Of:
		no.Reason = RepairLost
	case no.Of > 1:
		no.Reason, no.Chosen = RepairSeveral, nil
	case how.Apply == 0 && no.Chosen.Confidence != Certain:
		no.Reason = RepairUncertain
	default:
		return no.Chosen, nil
	}
	return nil, no
}

// checkRepair compares a result with the file, and refuses one that no kubelet accepts.
func checkRepair(before Verdict, blob []byte, x *Explanation, o Options) (Repaired, error) {
	r := Repaired{Bytes: blob, Exact: true, Undone: x, Before: before, After: Judge(blob, o)}
	if !slices.ContainsFunc(r.After.Kubelets, func(a Answer) bool { return a.Verdict != Refused }) {
		no := &RepairError{Reason: RepairRefused, Chosen: x}
		if n := len(r.After.Kubelets); n > 0 {
			no.Release, no.Refusal = r.After.Kubelets[n-1].Release, r.After.Kubelets[n-1].Error
		}
		return Repaired{}, no
	}
	if before.Content != nil {
		r.Changes = Changes(before.Content, r.After.Content)
	}
	for _, c := range r.Changes {
		if c.New == "" && c.Old != "" && strings.HasSuffix(c.Path, "]") {
			r.Gone = append(r.Gone, c.Path)
		}
	}
	return r, nil
}

// reseal tries the checksums of each format that says the same: some differ only in the type
// names that are hashed.
func reseal(blob []byte, before Verdict, o Options) (Repaired, error) {
	switch {
	case format.AllMatch(before.Checksums):
		return Repaired{}, &RepairError{Reason: RepairNothing}
	case before.Damage != nil:
		return Repaired{}, &RepairError{Reason: RepairUndecodable}
	}
	var refused error
	for _, f := range append([]FormatInfo{{ID: before.Format, Kind: before.Kind}}, Formats()...) {
		if f.Kind != before.Kind {
			continue
		}
		sums, _ := Texts(blob, f.ID, o) // none if it does not decode as f
		sealed := blob
		for _, t := range slices.Backward(sums) { // so that the type name that kubelets write wins
			sealed = withChecksum(sealed, t)
		}
		for _, t := range sums {
			r, err := checkRepair(before, withChecksum(sealed, t), nil, o)
			refused = cmp.Or(refused, err)
			if format.AllMatch(r.After.Checksums) && len(r.Changes) == 0 {
				r.Certified = slices.DeleteFunc(slices.Clone(r.After.Checksums), func(c Checksum) bool { return slices.Contains(before.Checksums, c) })
				return r, nil
			}
		}
	}
	return Repaired{}, cmp.Or[error](refused, &RepairError{Reason: RepairUndecodable})
}

func withChecksum(blob []byte, t Text) []byte { return jsontree.WithNumber(blob, t.Field, t.Sum) }
