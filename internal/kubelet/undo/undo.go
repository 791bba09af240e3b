// Package undo has the options and the error of the deprecated kubelet.Repair, whose released
// names are aliases of these types.
package undo

import (
	"cmp"
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// Fix says how kubelet.Repair repairs a file.
type Fix struct {
	// Explanations are what kubelet.Diagnose returned for this file.
	Explanations []diagnosis.Explanation
	// Apply is the number of the explanation to undo, starting at 1. If it is 0, there must be exactly one
	// explanation. That one must be certain, lose nothing and add no error.
	Apply int
	// Reseal undoes nothing, and stores the checksums of the content as it is.
	Reseal bool
}

// Reasons of an [Error]. The method Error has a sentence for each.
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
	Chosen           *diagnosis.Explanation // the explanation to undo, or nil if none was chosen
	Of               int                    // how many explanations there are
	Lost             []int                  // the numbers, from 1, of the explanations that have no original file
	Gone             []string               // the data that the repaired file would lack
	Faults           []finding.Finding      // the faults that the repaired file would have
	Release, Refusal string                 // a kubelet that refuses the repaired file, and its error
}

// Error describes the reason, followed by the first fault and a kubelet's refusal if there are any.
func (e *Error) Error() string {
	// An explanation is one way in which the file may have been damaged, and e.Of is how many were found.
	text := map[string]string{
		Nothing:     "the file has no damage that can be repaired",
		Unknown:     "it is not known what happened to the file",
		Several:     fmt.Sprintf("%d explanations are possible, and none was chosen", e.Of),
		Uncertain:   "the only explanation is not certain",
		NoSuch:      fmt.Sprintf("there is no such explanation: the last one is number %d", e.Of),
		Lost:        "the missing data cannot be recovered from the file",
		Which:       "the two copies of the state in the file differ, and both have a matching checksum",
		Sound:       "nothing in the file was changed",
		WrongKind:   "the file is valid, but its name belongs to another kind of file",
		Half:        "only the copy for older kubelets is intact, and it may lack data that the other copy had",
		Faulty:      "the checksum of the result would match, but a kubelet may not start with its content",
		Undecodable: "the file cannot be decoded, so its checksum cannot be computed",
		Refused:     "none of the selected kubelets would accept the result",
	}[e.Reason]
	if len(e.Faults) > 0 {
		text += ": " + e.Faults[0].Message
	}
	if e.Release != "" {
		text += fmt.Sprintf("; %s says %q", e.Release, e.Refusal)
	}
	return cmp.Or(text, e.Reason)
}
