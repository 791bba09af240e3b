package preflight

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// Unknown is what is there on a node and could not be read, so that some of what
// is asked has no answer.
type Unknown struct {
	// Files are state files by base name, and why each cannot be read. They are
	// not in the Files of a Question.
	Files map[string]string
	// Config is the configuration that was looked for in vain, so that the default
	// one stands in for it; empty: it was found, or is known not to be there.
	Config string
	// Unread says why the configuration, which is there, cannot be read.
	Unread string
}

// Limit takes back what the answers cannot know. A kubelet that certainly
// fails before it comes to a file fails, whatever is in that file.
func (u Unknown) Limit(answers []Answer) []Answer {
	limited := slices.Clone(answers)
	for i := range limited {
		if why := u.foreign(limited[i]); why != "" {
			limited[i] = limited[i].unjudged(why)
			continue
		}
		for _, f := range StateFiles {
			why := u.Files[f.Name]
			if why == "" || f.Stage == StageAllocated && !usesFile(limited[i].Release, f.Name) {
				continue
			}
			limited[i] = limited[i].without(f, why)
		}
	}
	return limited
}

// foreign says why the default configuration is not that of the node; "" if it may
// be: a file of another policy was written by a kubelet with another one.
func (u Unknown) foreign(a Answer) string {
	if u.Unread != "" {
		// A broken file stops every kubelet that reads it.
		if slices.ContainsFunc(a.Steps, func(st Step) bool { return st.cause == finding.FileRefused }) {
			return ""
		}
		return u.Unread
	}
	if u.Config == "" {
		return ""
	}
	for _, st := range a.Steps {
		if st.cause == finding.PolicyChanged {
			_, differs, _ := strings.Cut(st.Error, "configured policy ")
			differs, _, _ = strings.Cut(differs, ", ")
			return fmt.Sprintf("%s does not exist, and the default configuration is not that of %s (policy %s)", u.Config, st.Path, differs)
		}
	}
	return ""
}

// unjudged is an answer by a configuration that is not that of the node.
func (a Answer) unjudged(why string) Answer {
	steps := []Step{{Stage: StageConfig, Reached: true, Warning: why}}
	for _, st := range a.Steps {
		if st.Stage != steps[len(steps)-1].Stage {
			steps = append(steps, Step{Stage: st.Stage})
		}
	}
	return Answer{Release: a.Release, Gates: a.Gates, Stage: StageConfig, Undecided: why, Steps: steps}
}

// without is the answer of a kubelet of which one file, taken for missing, cannot
// be read.
func (a Answer) without(f StateFile, why string) Answer {
	stage := f.Stage
	at := slices.IndexFunc(a.Steps, func(st Step) bool { return st.Stage == stage })
	if at < 0 || !a.Steps[at].Reached {
		return a
	}
	unread := Step{Stage: stage, Reached: true, Path: f.Name, Warning: why}
	var steps []Step
	for i, st := range a.Steps {
		if i == at {
			steps = append(steps, unread)
		}
		if st.Stage != stage || !st.OK || st.Warning != "" { // what passed was another file
			steps = append(steps, st)
		}
	}
	a.Steps = steps
	switch f.Name {
	case CPUManagerState:
		a.CPU, a.CPUWritten = nil, false
	case MemoryManagerState:
		a.Memory, a.MemoryWritten = nil, false
	}
	if (a.Error != "" || a.Undecided != "") && stageOrder(a.Stage) <= stageOrder(stage) {
		return a
	}
	a.Starts, a.Random, a.Panics, a.Error, a.Possible = false, false, false, "", nil
	a.Undecided, a.Stage = why, stage
	return a
}
