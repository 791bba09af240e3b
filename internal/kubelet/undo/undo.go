// Package undo undoes one explanation of a broken file, or reseals the file, for the deprecated
// kubelet.Repair. It knows no kind of file, and returns no result that every kubelet refuses.
package undo

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
)

// Files is what a repair needs to know about the kinds of files.
type Files interface {
	Judge(blob []byte) Verdict
	// Changes compares two contents.
	Changes(before, after any) []diagnosis.Change
	// Sums returns the checksums that blob should have as each format of its kind, its own first.
	Sums(blob []byte) [][]Sum
}

// Sum is the value for a checksum field.
type Sum struct {
	Field string
	Value uint64
}

// Verdict is the part of kubelet.Verdict that decides about a repair.
type Verdict struct {
	Content          any
	Checksums        []format.Checksum
	Findings         []finding.Finding
	Damaged          bool   // it does not decode
	WrongKind        bool   // its name is that of another kind
	Halves           bool   // files of its kind can have a legacy half
	Accepted         bool   // by some kubelet
	Release, Refusal string // the newest kubelet, and its error
}

// Fix says how [Repair] repairs a file.
type Fix struct {
	// Explanations are what kubelet.Diagnose returned for this file.
	Explanations []diagnosis.Explanation
	// Apply is the number of the one to undo, from 1. With 0 there must be only one, which is
	// certain, loses nothing and adds no error.
	Apply int
	// Reseal undoes nothing, and stores the checksums of the content as it is.
	Reseal bool
}

// Result is a repaired file. See kubelet.Repaired for its fields.
type Result struct {
	Bytes           []byte
	Undone          *diagnosis.Explanation
	LegacyToo, Half bool
	Certified       []format.Checksum
	After           Verdict
	Changes         []diagnosis.Change
	Gone            []string
}

// Faults returns the findings of severity error.
func Faults(all []finding.Finding) (list []finding.Finding) {
	for _, f := range all {
		if f.Severity == finding.Error {
			list = append(list, f)
		}
	}
	return list
}

// Reasons of an [Error].
const (
	Nothing     = "nothing-to-mend"
	Unknown     = "unknown"
	Several     = "several"
	Uncertain   = "uncertain"
	NoSuch      = "no-such-explanation"
	Lost        = "lost"
	Which       = "which-half"
	Sound       = "sound"
	WrongKind   = "wrong-kind"
	Half        = "holds-less"
	Faulty      = "faulty"
	Undecodable = "undecodable"
	Refused     = "refused"
)

// Error says why a file is not repaired.
type Error struct {
	Reason           string
	Chosen           *diagnosis.Explanation // the one to undo; nil: none was chosen
	Of               int                    // how many explanations there are
	Lost             []int                  // the numbers of those that cannot be undone
	Gone             []string               // what the result would not hold
	Faults           []finding.Finding      // what would be wrong with it
	Release, Refusal string                 // a kubelet that refuses it, and its error
}

func (e *Error) Error() string {
	text := map[string]string{
		Nothing:     "nothing is wrong with the file that could be mended",
		Unknown:     "it is not known what happened to the file",
		Several:     fmt.Sprintf("%d explanations are possible, and none was chosen", e.Of),
		Uncertain:   "the only explanation is not certain",
		NoSuch:      fmt.Sprintf("there is no such explanation: the last one is number %d", e.Of),
		Lost:        "what is missing cannot be brought back from the file",
		Which:       "both halves of the file have a matching checksum and say different things",
		Sound:       "nothing in the file was changed",
		WrongKind:   "the file is a good one of another kind than its name says",
		Half:        "only the half for older kubelets is whole, and it may hold less than the other did",
		Faulty:      "the checksum of the result would match, but a kubelet may stop at what it says",
		Undecodable: "the file cannot be decoded, so that no checksum can be taken of it",
		Refused:     "no kubelet that was asked for would accept the result",
	}[e.Reason]
	if len(e.Faults) > 0 {
		text += ": " + e.Faults[0].Message
	}
	if e.Release != "" {
		text += fmt.Sprintf("; %s says %q", e.Release, e.Refusal)
	}
	return cmp.Or(text, e.Reason)
}

// Repair undoes one explanation of a file, or reseals it. It returns an [*Error] unless a
// kubelet accepts the result.
func Repair(blob []byte, how Fix, files Files) (Result, error) {
	before := files.Judge(blob)
	if before.WrongKind {
		return Result{}, &Error{Reason: WrongKind}
	}
	if how.Reseal {
		return reseal(blob, before, files)
	}
	x, err := how.choose()
	if err != nil {
		return Result{}, err
	}
	if before.checksumsMatch() && how.Apply == 0 {
		return Result{}, &Error{Reason: Which, Chosen: x}
	}
	r, err := checkRepair(before, x.Was, x, files)
	if err != nil {
		return Result{}, err
	}
	sums := r.After.Checksums
	if len(sums) > 0 && x.Confidence == diagnosis.Possible && x.Path == sums[0].Field {
		r.Certified = sums[:1]
	}
	// A file that lacks only its last brace can be whole, or be cut between its halves. Then
	// CPUs or memory are not accounted for.
	whole := bytes.Equal(blob, bytes.TrimSuffix(x.Was, []byte("}"))) &&
		!slices.ContainsFunc(r.After.Findings, func(f finding.Finding) bool {
			return f.Severity != finding.Info && (f.Code == finding.CPUsUnassigned.Code || f.Code == finding.MachineState.Code)
		})
	truncated := x.Kind == diagnosis.KindTruncated && !whole
	hadTwoHalves := len(before.Checksums) > 1
	r.LegacyToo = x.BothHalves
	r.Half = r.After.Halves && len(sums) == 1 && (truncated || hadTwoHalves)
	if r.Half {
		r.Gone = append(r.Gone, "what only the lost half held, such as pod-level assignments")
	}
	if x.Kind == diagnosis.KindTrailing {
		r.Gone = append(r.Gone, fmt.Sprintf("the %d bytes behind byte %d", int64(len(blob))-x.Offset, x.Offset))
	}
	faults := slices.DeleteFunc(Faults(r.After.Findings), func(f finding.Finding) bool {
		return slices.ContainsFunc(before.Findings, func(old finding.Finding) bool { return old.Code == f.Code && old.Path == f.Path })
	})
	switch {
	case how.Apply == 0 && r.Half:
		return Result{}, &Error{Reason: Half, Chosen: x, Of: 1, Gone: r.Gone, Faults: faults}
	case how.Apply == 0 && len(faults) > 0:
		return Result{}, &Error{Reason: Faulty, Chosen: x, Of: 1, Faults: faults}
	}
	return r, nil
}

// choose returns the explanation to undo.
func (how Fix) choose() (*diagnosis.Explanation, error) {
	no := &Error{}
	for i := range how.Explanations {
		if x := &how.Explanations[i]; x.Kind != diagnosis.KindUnknown && (how.Apply == 0 || how.Apply == i+1) {
			no.Chosen = cmp.Or(no.Chosen, x)
			no.Of++
			if x.Was == nil {
				no.Lost = append(no.Lost, i+1)
			}
		}
	}
	switch {
	case len(how.Explanations) == 0:
		no.Reason = Nothing
	case how.Apply < 0 || how.Apply > len(how.Explanations):
		no.Reason, no.Of = NoSuch, len(how.Explanations)
	case no.Of == 0:
		no.Reason = Unknown
	case no.Of == 1 && (no.Chosen.Kind == diagnosis.KindVersion || no.Chosen.Kind == diagnosis.KindUnreadable):
		no.Reason, no.Lost = Sound, nil
	case len(no.Lost) == no.Of:
		no.Reason = Lost
	case no.Of > 1:
		no.Reason, no.Chosen = Several, nil
	case how.Apply == 0 && no.Chosen.Confidence != diagnosis.Certain:
		no.Reason = Uncertain
	default:
		return no.Chosen, nil
	}
	return nil, no
}

// checksumsMatch reports whether the file has checksums, and all match.
func (v *Verdict) checksumsMatch() bool {
	return !v.Damaged && len(v.Checksums) > 0 && !slices.ContainsFunc(v.Checksums, func(c format.Checksum) bool { return !c.OK })
}

// checkRepair compares a result with the file, and refuses one that no kubelet accepts.
func checkRepair(before Verdict, blob []byte, x *diagnosis.Explanation, files Files) (Result, error) {
	r := Result{Bytes: blob, Undone: x, After: files.Judge(blob)}
	if !r.After.Accepted {
		return Result{}, &Error{Reason: Refused, Chosen: x, Release: r.After.Release, Refusal: r.After.Refusal}
	}
	if before.Content != nil {
		r.Changes = files.Changes(before.Content, r.After.Content)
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
func reseal(blob []byte, before Verdict, files Files) (Result, error) {
	switch {
	case before.checksumsMatch():
		return Result{}, &Error{Reason: Nothing}
	case before.Damaged:
		return Result{}, &Error{Reason: Undecodable}
	}
	var refused error
	for _, sums := range files.Sums(blob) {
		sealed := blob
		for _, t := range slices.Backward(sums) { // so that the type name that kubelets write wins
			sealed = withChecksum(sealed, t)
		}
		for _, t := range sums {
			r, err := checkRepair(before, withChecksum(sealed, t), nil, files)
			refused = cmp.Or(refused, err)
			if r.After.checksumsMatch() && len(r.Changes) == 0 {
				r.Certified = slices.DeleteFunc(slices.Clone(r.After.Checksums), func(c format.Checksum) bool { return slices.Contains(before.Checksums, c) })
				return r, nil
			}
		}
	}
	return Result{}, cmp.Or[error](refused, &Error{Reason: Undecodable})
}

func withChecksum(blob []byte, t Sum) []byte {
	top, sum := jsontree.Parse(blob, nil).Top(), strconv.FormatUint(t.Value, 10)
	for _, n := range slices.Backward(top.Parts) {
		if strings.EqualFold(n.Name, t.Field) {
			return slices.Concat(blob[:n.From], []byte(sum), blob[n.To:])
		}
	}
	if len(top.Parts) == 0 {
		return blob
	}
	return slices.Concat(blob[:top.To-1], []byte(","+jsontree.Quote(t.Field)+":"+sum), blob[top.To-1:])
}
