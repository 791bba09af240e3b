package problem

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// group is the steps of a start that have one cause.
type group struct {
	cause finding.Row
	stops bool
	steps []startup.Step // the first comes first in a start
}

// ownPath are the causes of which there is one for each path, a field or a file.
var ownPath = []finding.Row{finding.ConfigRefused, finding.ConfigUnfit, finding.PolicyChanged, finding.FileRefused, finding.StateIgnored, finding.PodRejected}

// OwnPath is the problem's path if several problems can have its code, and otherwise empty.
func (p *Problem) OwnPath() string {
	if slices.ContainsFunc(ownPath, func(row finding.Row) bool { return row.Code == p.Code }) {
		return p.Path
	}
	return ""
}

func groups(a startup.Result) (all []*group) {
	type id struct {
		cause finding.Row
		path  string
	}
	known := map[id]*group{}
	for _, st := range a.Steps {
		cause := startup.DetailsOf(st).Cause
		if cause == (finding.Row{}) {
			continue
		}
		key := id{cause: cause}
		if slices.Contains(ownPath, cause) {
			key.path = st.Path
		}
		g := known[key]
		if g == nil {
			g = &group{cause: cause, stops: !st.OK}
			known[key] = g
			all = append(all, g)
		}
		if !slices.Contains(g.steps, st) {
			g.steps = append(g.steps, st)
		}
	}
	return all
}

// message is the sentence of the first step, and how many more there are.
func (g *group) message() string {
	st := g.steps[0]
	text := st.Error
	if st.OK {
		text = st.Warning
	}
	if because := st.Because(); because != "" {
		text += ": " + because
	}
	if n := len(g.steps) - 1; n > 0 {
		text += fmt.Sprintf(" (and %d more)", n)
	}
	return text
}

// FileWarnings are the faults in files that the kubelets accept all the same; of one file only,
// unless that is empty.
func FileWarnings(q startup.Input, answers []startup.Result, only string) []kubelet.Finding {
	if blob, found := q.Files[only]; found {
		q.Files = startup.Files{only: blob}
	}
	return (&finder{q: &q, answers: answers}).inFiles()
}
