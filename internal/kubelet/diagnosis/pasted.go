package diagnosis

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
)

// explainPasted explains a file that looks as if it went through a terminal, a web page or an editor. For example, it
// may have a shell prompt before the JSON, or curly quotes. The explanation includes the original file if the input
// contains only one state, and its checksum matches once the edits are undone.
//
// Otherwise an explanation without an original is recorded, provided that the input may contain several states or was
// certainly pasted. A single changed character could also be damage on disk, and is left to the other rules.
func (e *explainer) explainPasted([]Version) {
	pasted := paste.Find(e.blob)
	if pasted == nil {
		return
	}
	isRecorded := e.recordPasted(pasted)
	if isRecorded && pasted.Appended() { // the first state file is untouched, so report the rest as trailing data
		x := &e.found[len(e.found)-1]
		intactLength := jsonfault.FirstObject(e.blob)
		x.Kind, x.Offset, x.Length = KindTrailing, intactLength, int64(len(e.blob))-intactLength
	}
}

// recordPasted adds at most one explanation to e.found, and reports whether it has added one.
func (e *explainer) recordPasted(pasted *paste.Text) bool {
	recordWithoutOriginal := func(evidence string) {
		x := Explanation{Kind: KindEncoding, Confidence: Certain, Offset: -1, Text: pasted.Cause(), Evidence: []string{evidence}}
		e.found = append(e.found, x)
	}
	if pasted.Ambiguous() {
		recordWithoutOriginal("ckpt cannot determine which of them is the node's current state")
		return true
	}
	if e.propose(pasted.Files[0], pasted.Cause(), "the checksum matches once that is undone") {
		return true
	}
	if pasted.Evident() && !e.stopped() {
		recordWithoutOriginal("the file is still not valid once that is undone")
		return true
	}
	return false // without a matching checksum, weak signs of pasting prove nothing
}
