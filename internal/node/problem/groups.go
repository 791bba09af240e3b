package problem

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// group is the steps of a simulated start that fail or warn for the same cause.
type group struct {
	cause finding.Row
	steps []startup.Step // in the order in which the kubelet takes them
}

// perPathCauses are the causes that make a separate problem for each field or file.
var perPathCauses = []string{
	finding.ConfigRefused.Code, finding.ConfigUnfit.Code, finding.PolicyChanged.Code, finding.FileRefused.Code, finding.StateIgnored.Code,
	finding.PodRejected.Code, finding.CredentialUnusable.Code,
}

// DistinguishingPath returns what distinguishes p from other problems with its code: the path of its field or file. It is
// "" for a code of which a start has at most one problem.
func (p *Problem) DistinguishingPath() string {
	if slices.Contains(perPathCauses, p.Code) {
		return p.Path
	}
	return ""
}

// groupByCause groups the steps of a start that fail or warn, so that each group makes one problem. Steps share a group
// if they have the same cause. For some causes, they must also be about the same field or file. The groups are in the
// order of their first steps.
func groupByCause(result startup.Result) (groups []*group) {
	for _, step := range result.Steps {
		cause := step.Cause
		if cause == (finding.Row{}) { // the step reports no problem
			continue
		}
		pathMatters := slices.Contains(perPathCauses, cause.Code)
		i := slices.IndexFunc(groups, func(g *group) bool {
			samePath := g.steps[0].Path == step.Path
			return g.cause == cause && (samePath || !pathMatters)
		})
		if i < 0 {
			groups = append(groups, &group{cause: cause, steps: []startup.Step{step}})
		} else {
			groups[i].steps = collections.AppendUnique(groups[i].steps, step)
		}
	}
	return groups
}

// message returns the error or warning of the group's first step with its reason, followed by the number of further
// steps.
func (g *group) message() string {
	st := g.steps[0]
	text := cmp.Or(st.Error, st.Warning)
	if because := st.Because(); because != "" {
		text += ": " + because
	}
	if n := len(g.steps) - 1; n > 0 {
		text += fmt.Sprintf(" (and %d more)", n)
	}
	return text
}
