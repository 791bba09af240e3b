package preflight

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// group is the steps of a start that have one cause.
type group struct {
	cause finding.Row
	stops bool
	steps []Step // the first comes first in a start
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

func groups(a Answer) (all []*group) {
	type id struct {
		cause finding.Row
		path  string
	}
	known := map[id]*group{}
	for _, st := range a.Steps {
		if st.cause == (finding.Row{}) {
			continue
		}
		key := id{cause: st.cause}
		if slices.Contains(ownPath, st.cause) {
			key.path = st.Path
		}
		g := known[key]
		if g == nil {
			g = &group{cause: st.cause, stops: !st.OK}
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
func FileWarnings(q Question, answers []Answer, only string) []kubelet.Finding {
	if blob, found := q.Files[only]; found {
		q.Files = Files{only: blob}
	}
	return (&adviser{q: &q, answers: answers}).inFiles()
}

// Because says which values do not go together; "" if that is not known.
func (st Step) Because() string {
	what := st.Path
	written := "the configuration"
	if st.Stage == StageCPUStart || st.Stage == StageMemoryStart || st.Stage == StageDRA || st.Stage == StageAllocated {
		written = "the file"
	}
	switch {
	case st.cause == finding.ReservedCPUs:
		return fmt.Sprintf("%s is %s in the file, and %s reserved", what, cmp.Or(st.File, "empty"), isAre(mustList(st.Machine)))
	case st.cause == finding.SharedEmpty:
		return fmt.Sprintf("%s is empty in the file, and pods are listed", what)
	case st.cause == finding.CPUsChanged:
		return fmt.Sprintf("all sets of the file together are %s, but %s is expected", st.File, st.Machine)
	case st.File != "" && (strings.HasSuffix(st.Machine, " NUMA nodes") || strings.HasSuffix(st.Machine, " CPUs")):
		return fmt.Sprintf("%s is %s in %s, and the machine has %s", what, st.File, written, inWords(st.Machine))
	case st.File != "" && st.Machine != "":
		return fmt.Sprintf("%s is %s in %s, but %s is expected", what, st.File, written, st.Machine)
	case st.File != "":
		return fmt.Sprintf("%s is %s in %s", what, st.File, written)
	case st.Machine != "":
		return fmt.Sprintf("%s: the machine has %s", what, st.Machine)
	}
	return ""
}

// Ranges joins neighbouring releases: 1.29–1.31, 1.34.
func Ranges(releases []string) (out []string) {
	minor := func(name string) int {
		n, _ := strconv.Atoi(strings.TrimPrefix(name, "1."))
		return n
	}
	for i := 0; i < len(releases); {
		j := i
		for j+1 < len(releases) && minor(releases[j+1]) == minor(releases[j])+1 {
			j++
		}
		if i == j {
			out = append(out, releases[i])
		} else {
			out = append(out, releases[i]+"–"+releases[j])
		}
		i = j + 1
	}
	return out
}

// Releases are those whose start is known, the oldest first.
func Releases() (names []string) {
	for _, r := range kubelet.Releases() {
		if (kubelet.Span{From: oldest}).Has(r.Name) {
			names = append(names, r.Name)
		}
	}
	return names
}
