package report

import (
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/fileanswer"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// NodeAnswer is the answer for a node, for one kubelet or several.
type NodeAnswer struct {
	simulation
	Node *node.Snapshot
	Name string
	// Told has the answer for each release in words. Told[i] belongs to the simulated start Answers[i].
	Told []releaseAnswer
	// FileVerdicts has the verdict on each state file by itself, without the node. Only JSON shows them.
	FileVerdicts []File
	// OwnUnknown is set if the node's kubelet release is unknown. There is then an answer for each release.
	OwnUnknown bool
	// Denied is set if permission to read the files was denied. It is the command to run instead.
	Denied string
	// Steps adds each check of the kubelet's start to the text output.
	Steps bool

	main   releaseAnswer  // the answer that decides the outcome, if there are answers
	result *assess.Result // the assessment behind this answer, or nil
	prefix string         // printed before the first line
}

// WriteNode writes the answer for a node in the given format. An unknown format is treated as Text. The options o affect
// only the format Text.
func WriteNode(w io.Writer, form Format, a NodeAnswer, o Options) error {
	switch form {
	case JSON:
		return output.WriteJSON(w, a.jsonObject(Options{}))
	case JSONL:
		return writeJSONLine(w, a.jsonObject(Options{}))
	case NPD:
		return writeASCIILine(w, a.line())
	case TSV:
		_, err := io.WriteString(w, a.tsvLines())
		return err
	case Prom:
		return a.writeMetrics(w)
	}
	p := o.newPage()
	a.writeText(p)
	return writePage(w, p)
}

// writeMetrics writes the answer for the node as gauges in Prometheus' text format. A release whose outcome is unknown
// gets no sample of ckpt_kubelet_good or ckpt_kubelet_start_fails.
func (a *NodeAnswer) writeMetrics(w io.Writer) error {
	good := newGaugeFamily("ckpt_kubelet_good",
		"Whether a kubelet will start and running pods keep their assignments. The installed release has current=true.")
	startFails := newGaugeFamily("ckpt_kubelet_start_fails",
		"1 if a kubelet will not start; 0 if its answer is good, or is bad only because a restart would harm running pods.")
	devicesUnchecked := newGaugeFamily("ckpt_kubelet_devices_unchecked",
		"A kubelet whose answer is unknown only because the devices of running pods could not be checked; always 1.")
	for _, t := range a.Told {
		isInstalled := a.Node != nil && t.Release == a.Node.Kubelet.Release
		labels := []string{"release", t.Release, "current", strconv.FormatBool(isInstalled)}
		if t.onlyDevicesAreUnknown {
			devicesUnchecked.addInt(1, labels...)
		}
		if t.Outcome != assess.Unknown {
			good.addBool(t.Outcome == assess.Good, labels...)
			startFails.addBool(t.Stops, labels...)
		}
	}
	if !slices.ContainsFunc(a.Told, func(t releaseAnswer) bool { return t.onlyDevicesAreUnknown }) {
		devicesUnchecked = nil
	}
	outcome := newGaugeFamily("ckpt_outcome", "The answer for the node, as in the exit code: good, bad or unknown; always 1.")
	outcome.addInt(1, "outcome", a.overallOutcome().String())
	if err := writeFamilies(w, good, startFails, devicesUnchecked, outcome, a.mismatchMetrics()); err != nil {
		return err
	}
	return preflightProm(w, a.simulation)
}

// writeText writes the node's answer for people. Releases with the same answer share a sentence, and the node's
// warnings and notes follow the first one. With a.Steps, every check of the start is listed at the end.
func (a *NodeAnswer) writeText(p *page.Page) {
	if a.Denied != "" {
		p.Answer(page.Caution, "The kubelet's files cannot be read: permission denied.", page.Row{Label: "next", Text: a.Denied})
		return
	}
	var nodeRows output.Rows
	if a.result != nil {
		nodeRows.Add("note", a.result.KeepEdit)
	}
	nodeRows.Add("warning", a.warningMessages()...)
	nodeRows.Add("note", a.warningHints()...)
	if a.result != nil {
		nodeRows.Add("note", a.result.Notes...)
	}
	var manifestNotes []string // of the groups so far
	for i, group := range a.groupReleases() {
		rows := slices.DeleteFunc(slices.Clone(group.Rows), func(r page.Row) bool { return slices.Contains(manifestNotes, r.Text) })
		manifestNotes = append(manifestNotes, group.manifestNotes...)
		if i == 0 { // what holds for all releases is printed only once
			rows = slices.Concat(a.askedFileRows(), rows, nodeRows)
		} else {
			p.Line()
		}
		p.Answer(group.outcomeStyle(), a.prefix+group.subject+group.Sentence, rows...)
	}
	if a.Steps {
		a.writeSteps(p)
	}
}

func (t releaseAnswer) outcomeStyle() page.Style {
	return map[assess.Outcome]page.Style{assess.Good: page.Good, assess.Bad: page.Bad, assess.Unknown: page.Caution}[t.Outcome]
}

// releaseGroup is an answer that is the same for one or more releases. It has the wording for the newest of them.
type releaseGroup struct {
	releaseAnswer
	subject  string   // the words before Sentence, such as "kubelets 1.36–1.37"
	releases []string // oldest first
}

// groupReleases groups the kubelet releases that have the same answer, so that each answer is printed only once. The
// group with the newest release normally comes first. If the node's own release is unknown, all releases were checked,
// and the group that decides the node's outcome comes first.
func (a *NodeAnswer) groupReleases() []releaseGroup {
	groups := groupsNewestFirst(a.Told)
	if !a.OwnUnknown {
		return groups
	}
	first := a.decidingGroup(groups)
	// The newest release of a group, which is in its field Release, identifies the group.
	others := slices.DeleteFunc(groups, func(group releaseGroup) bool { return group.Release == first.Release })
	return append([]releaseGroup{first}, others...)
}

// groupsNewestFirst joins the answers that are alike into groups. answers must have the oldest release first.
func groupsNewestFirst(answers []releaseAnswer) (groups []releaseGroup) {
	for _, t := range slices.Backward(answers) {
		i := slices.IndexFunc(groups, func(group releaseGroup) bool { return group.group == t.group })
		if i < 0 {
			groups = append(groups, releaseGroup{releaseAnswer: t, releases: []string{t.Release}})
		} else {
			groups[i].releases = slices.Insert(groups[i].releases, 0, t.Release) // oldest first, although the loop runs backwards
		}
	}
	for i, group := range groups {
		groups[i].subject = fileanswer.Kubelets(group.releases)
	}
	return groups
}

// decidingGroup returns the group that has the main answer, which is the one that decides the node's outcome. A group
// is a set of kubelet releases with the same answer. If no group has the main answer's release, the result is a new
// group with only that answer, whose sentence starts with "this node" instead of a release.
func (a *NodeAnswer) decidingGroup(groups []releaseGroup) releaseGroup {
	main := a.mainAnswer()
	for _, group := range groups {
		if slices.Contains(group.releases, main.Release) {
			return group
		}
	}
	return releaseGroup{releaseAnswer: main, subject: "this node"}
}

// line returns the answer that decides the node's outcome in one line, for output such as -o npd. The problems normally
// come first, as in "cpu_manager_state is corrupt: kubelet 1.36 will not start".
func (a *NodeAnswer) line() string {
	if a.Denied != "" {
		return "the kubelet's files cannot be read: permission denied"
	}
	if len(a.Told) == 0 {
		return "it is unknown whether the kubelet will start: " + a.Undecided
	}
	group := a.decidingGroup(a.groupReleases())
	switch {
	case a.isBadOnlyByWarnings(): // "FIRST WARNING: kubelet 1.36 will start"
		return a.warningMessages()[0] + ": " + group.subject + a.startPredicate(group.releaseAnswer)
	case len(group.Problems) == 0: // "kubelet 1.36 will start, and running pods keep …"
		return group.subject + strings.TrimSuffix(group.Sentence, ".")
	case group.Stops, group.Outcome == assess.Unknown: // "PROBLEM, and PROBLEM: kubelet 1.36 will not start", or "cannot be judged"
		return strings.Join(group.Problems, ", and ") + ": " + group.subject + a.startPredicate(group.releaseAnswer)
	}
	// The kubelet starts, but pods are harmed. Here the problems come last: "kubelet 1.36 will start, but PROBLEM".
	// "PROBLEM: kubelet 1.36 will start" would sound as if the problem made the kubelet start.
	return group.subject + strings.TrimSuffix(group.fullSentence, ".") // it names all problems, whereas Sentence gives only one
}

// startPredicate returns the words after "kubelet 1.36" that say whether it starts, and how certain that is. told is the
// answer that decides the node's outcome.
func (a *NodeAnswer) startPredicate(told releaseAnswer) string {
	switch {
	case told.Outcome == assess.Unknown && !told.onlyDevicesAreUnknown:
		return " cannot be judged"
	case told.Stops:
		return " " + assess.NotStarting(told.stopsByChance)
	case told.startIsUnknown:
		return " may start"
	case a.result.Main.Basis == assess.BySimulation: // no running kubelet confirms it
		return " should start"
	}
	return " will start"
}

// nodeObject is the JSON of a node. The names of the fields are a contract.
type nodeObject struct {
	SchemaVersion int    `json:"schemaVersion"`
	Outcome       string `json:"outcome"`
	preflightObject
	Node         string       `json:"node"`
	FileVerdicts []fileObject `json:"fileVerdicts"`
	Answers      []answerJSON `json:"answers"`
	Gaps         []gapObject  `json:"gaps"`
	// UncheckedRejections are the reasons for which a kubelet can reject a pod, and which ckpt does not simulate.
	UncheckedRejections []string `json:"uncheckedRejections,omitempty"`
	// Notes are those that apply to the node with any kubelet release, and those on the manifests of static pods.
	Notes []string `json:"notes,omitempty"`
}

// gapObject is the JSON of missing evidence.
type gapObject struct {
	Part   gap.Part `json:"part"`
	Path   string   `json:"path"`
	Reason string   `json:"reason"`
}

// answerJSON is the JSON of one release's answer in words.
type answerJSON struct {
	Release string          `json:"release"`
	Good    bool            `json:"good"` // it starts, and pods keep their assignments
	Answer  string          `json:"answer"`
	Causes  []string        `json:"causes"`
	Fix     []string        `json:"fix"` // in order
	Actions []assess.Action `json:"actions"`
	Costs   []string        `json:"costs,omitempty"` // the impact of the actions on running pods
	// Simulated is set if a simulation has shown that the actions solve all problems, with only the impact in Costs.
	Simulated bool `json:"simulated,omitempty"`
	// UncheckedSettings are the values of --set and --gates that were not simulated.
	UncheckedSettings []string `json:"uncheckedSettings,omitempty"`
	// Basis is the evidence that the kubelet starts.
	Basis assess.Basis `json:"basis,omitempty"`
}

// jsonObject returns the JSON form of the answer. It has the content of each state file if o.Content is set.
func (a *NodeAnswer) jsonObject(o Options) nodeObject {
	obj := nodeObject{SchemaVersion: schemaVersion, Outcome: a.overallOutcome().String(), preflightObject: a.simulation.jsonObject(),
		Node: a.Name, FileVerdicts: []fileObject{}, Answers: []answerJSON{}, Gaps: []gapObject{}}
	if a.Node != nil {
		for _, g := range a.Node.Gaps {
			obj.Gaps = append(obj.Gaps, gapObject{g.Part, g.Path, g.Err.Error()})
		}
	}
	if a.result != nil {
		obj.UncheckedRejections, obj.Notes = a.result.UncheckedRejections(), slices.Clone(a.result.Notes)
	}
	for _, f := range a.FileVerdicts {
		obj.FileVerdicts = append(obj.FileVerdicts, verdictObjectOf(f, o))
	}
	for i, t := range a.Told {
		for _, note := range t.manifestNotes {
			obj.Notes = collections.AppendUnique(obj.Notes, note)
		}
		entry := answerJSON{Release: t.Release, Good: t.Outcome == assess.Good, Answer: "kubelet " + t.Release + t.fullSentence,
			Causes: notNil(t.causes), Fix: notNil(t.Fix), Actions: []assess.Action{}}
		if a.result != nil {
			answer := &a.result.Answers[i] // the assessment from which t was made
			entry.Actions, entry.Costs, entry.Simulated = notNil(answer.Actions), answer.Costs, answer.Simulated
			entry.UncheckedSettings, entry.Basis = answer.UncheckedSettings, answer.Basis
		}
		obj.Answers = append(obj.Answers, entry)
	}
	return obj
}
