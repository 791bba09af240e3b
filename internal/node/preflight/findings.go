package preflight

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// Report is what there is to say about the answers.
type Report struct {
	Findings []kubelet.Finding `json:"findings"`
	Advice   []Advice          `json:"advice"`
}

// Explain words the answers of Start to q as findings, one for each cause, and
// says what can be done about each and what that costs.
//
// A cause is an error if it stops a kubelet that q names, or each that is known;
// one that stops only some of those is a warning.
func Explain(q Question, answers []Answer) Report {
	r := Report{Findings: []kubelet.Finding{}, Advice: []Advice{}}
	stops := kubelet.SeverityWarning
	if len(q.Releases) > 0 || !slices.ContainsFunc(answers, func(a Answer) bool { return a.Starts }) {
		stops = kubelet.SeverityError
	}
	adviser := &adviser{q: &q, answers: answers, groups: groups(answers)}
	for _, g := range adviser.groups {
		if adviser.interrupted(g) {
			g.cause.Code = finding.Interrupted.Code
		}
	}
	for _, g := range adviser.groups {
		f := g.cause.At(g.steps[0].Path, g.message(answers))
		if g.stops {
			f.Severity = stops
		}
		switch {
		case g.cause.Code == finding.NoCPUs.Code && q.Machine.TopologyError != "":
			f.Message += ": " + q.Machine.TopologyError
		case g.cause.Code == finding.Interrupted.Code:
			f.Message = "the kubelet was killed between two writes of " + fileOf(g.steps[0]) + ": " + f.Message
		}
		advice := adviser.advise(g)
		advice.Path, advice.Releases = g.path, g.releases
		r.Advice = append(r.Advice, advice)
		r.Findings = append(r.Findings, f)
	}
	for _, p := range adviser.unlisted() {
		r.Findings = append(r.Findings, p.finding())
	}
	r.Findings = append(r.Findings, adviser.inFiles()...)
	if len(answers) == 1 {
		for _, p := range adviser.podLevel(answers[0].Release) {
			r.Findings = append(r.Findings, p.finding())
		}
		r.Findings = append(r.Findings, q.Announced(answers[0].Release)...)
	}
	var random []string
	undecided := map[string][]string{} // releases by why
	for _, a := range answers {
		if a.Random {
			random = append(random, a.Release)
		}
		if a.Undecided != "" {
			undecided[a.Undecided] = append(undecided[a.Undecided], a.Release)
		}
	}
	for _, why := range sortedKeys(undecided) {
		f := finding.Undecided.At("", strings.Join(Ranges(undecided[why]), ", "), why)
		if q.Gaps.Has(gap.Config) {
			f.Hint = "name the kubelet's configuration with --config, or its command line with --kubelet-flags; --config= says that it has none"
		}
		r.Findings = append(r.Findings, f)
	}
	if random != nil {
		f := finding.ByChance.At("", strings.Join(Ranges(random), ", "))
		f.Severity = stops
		r.Findings = append(r.Findings, f)
	}
	return r
}

// group is the steps of all answers that have one cause.
type group struct {
	cause    finding.Row
	path     string // set only for causes in ownPath
	stops    bool
	steps    []Step // the first comes first in a start
	releases []string
}

// ownPath are the causes of which there is one for each path, a field or a file.
var ownPath = []finding.Row{finding.ConfigRefused, finding.ConfigUnfit, finding.PolicyChanged, finding.FileRefused, finding.StateIgnored}

func groups(answers []Answer) (all []*group) {
	type id struct {
		cause finding.Row
		path  string
	}
	known := map[id]*group{}
	for _, a := range answers {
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
				g = &group{cause: st.cause, path: key.path, stops: !st.OK}
				known[key] = g
				all = append(all, g)
			}
			if !slices.Contains(g.steps, st) {
				g.steps = append(g.steps, st)
			}
			if !slices.Contains(g.releases, a.Release) {
				g.releases = append(g.releases, a.Release)
			}
		}
	}
	sort.SliceStable(all, func(i, j int) bool { return stageOrder(all[i].steps[0].Stage) < stageOrder(all[j].steps[0].Stage) })
	return all
}

func stageOrder(stage string) int { return slices.Index(stages, stage) }

// message is the sentence of the first step, and how many more there are.
func (g *group) message(answers []Answer) string {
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
	if len(g.releases) < len(answers) {
		text = "kubelet " + strings.Join(Ranges(g.releases), ", ") + ": " + text
	}
	return text
}

// Because says which values do not go together; "" if that is not known.
func (st Step) Because() string {
	what := st.Path
	written := "the configuration"
	if st.Stage == StageCPUStart || st.Stage == StageMemoryStart || st.Stage == StageDRA || st.Stage == StageAllocated {
		written = "the file"
	}
	switch {
	case strings.Contains(st.Error, "reserved cpus: "):
		return fmt.Sprintf("%s is %s in the file, and %s reserved", what, cmp.Or(st.File, "empty"), isAre(mustList(st.Machine)))
	case st.Error == "default cpuset cannot be empty":
		return fmt.Sprintf("%s is empty in the file, and pods are listed", what)
	case strings.HasPrefix(st.Error, "current set of available CPUs "):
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
