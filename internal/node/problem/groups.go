package problem

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// group is the steps of a simulated start that fail or warn for the same cause.
type group struct {
	cause finding.Row
	stops bool
	steps []startup.Step // the first comes first in a start
}

// perPathCauses are the causes that make a separate problem for each field or file.
var perPathCauses = []finding.Row{
	finding.ConfigRefused, finding.ConfigUnfit, finding.PolicyChanged, finding.FileRefused, finding.StateIgnored, finding.PodRejected,
}

// DistinguishingPath returns what tells p apart from other problems with its code: the path of its field or file. It is
// "" for a code of which a start has at most one problem.
func (p *Problem) DistinguishingPath() string {
	if slices.ContainsFunc(perPathCauses, func(row finding.Row) bool { return row.Code == p.Code }) {
		return p.Path
	}
	return ""
}

// groupByCause groups the errors and warnings of a start, in the order of their first steps.
func groupByCause(result startup.Result) (all []*group) {
	type id struct {
		cause finding.Row
		path  string
	}
	known := map[id]*group{}
	for _, st := range result.Steps {
		cause := startup.DetailsOf(st).Cause
		if cause == (finding.Row{}) {
			continue
		}
		key := id{cause: cause}
		if slices.Contains(perPathCauses, cause) {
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

// message returns the error or warning of the group's first step with its reason, followed by the number of further
// steps.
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
