package diagnosis

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
)

// explainPasted explains a file that looks as if it went through a terminal, a web page or an editor. It recovers
// the original only if the input contains one state and its checksum matches.
func (e *explainer) explainPasted([]Version) {
	t := paste.Find(e.blob)
	if t == nil {
		return
	}
	x := Explanation{Kind: KindEncoding, Confidence: Certain, Offset: -1, Text: t.Cause()}
	switch {
	case t.Ambiguous():
		x.Evidence = []string{"ckpt cannot determine which of them is the node's current state"}
		e.found = append(e.found, x)
	case e.propose(t.Files[0], x.Text, "the checksum matches once that is undone"):
	case t.Evident() && !e.stopped():
		x.Evidence = []string{"the file is still not valid once that is undone"}
		e.found = append(e.found, x)
	default:
		return
	}
	if t.Appended() {
		x, n := &e.found[0], jsonfault.FirstObject(e.blob)
		x.Kind, x.Offset, x.Length = KindTrailing, n, int64(len(e.blob))-n
	}
}
