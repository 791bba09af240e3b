package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Nodes writes the answers for several nodes. Forms for programs are written as the answers come. Text is a summary and
// a table of the nodes that need attention, the worst first; good nodes are only counted.
type Nodes struct {
	w    io.Writer
	form Format
	o    Options
	json jsonArray

	total             int    // the number of nodes
	withoutSys        int    // the number of nodes for which only /sys is missing
	nextWithoutSys    string // the next step for those nodes
	stoppingByChance  int    // the number of nodes in notStarting on which only some starts fail
	withoutStateFiles int    // the number of good nodes without state files
	skippedRelease    string // the note for the nodes whose next release ckpt does not know
	podListMismatches int    // the number of nodes that do not match the list of pods
	onlySimulated     bool   // for some good node, only the simulation shows that its kubelet starts
	hasSOSReport      bool   // some nodes are sos reports, which lack some state files
	namesOnly         bool   // the list of pods was too large to read their specs
	podListCommand    string // the command that could settle some answers with a list of pods

	notStarting []nodeRow // the nodes whose kubelet does not start
	podsAtRisk  []nodeRow // the nodes whose kubelet starts, but whose pods may lose something
	warned      []nodeRow // the nodes that only have warnings
	// initializing are the good nodes on which a restart may end the work of an init container.
	initializing []nodeRow
	unknown      map[string][]nodeRow // the nodes whose answer is unknown, by the reason; without those in withoutSys
	// names and paths count how many nodes have each name and path, including the nodes that are not listed.
	names, paths map[string]int
}

// nodeRow is one node in the table that Nodes writes.
type nodeRow struct {
	name    string // the host name, followed by the name of the node's directory or archive unless that contains it
	host    string // only the host name
	path    string // the path of the node's directory or archive
	nth     int    // its number among the nodes with this path; concatenated archives can have several
	release string
	// problem is the node's only problem, or a summary of its problems. problems lists them.
	problem  string
	problems []string
	// prefix marks a problem in the table as a warning, or as the reason for an unknown answer.
	prefix string
	// impact says what pods may lose if the user takes the steps.
	impact []string
	// steps say what to do, with their labels.
	steps []page.Row
	// fixSummary stands for the steps if the table has no room for them. It may be empty.
	fixSummary string
}

// uniqueName returns the node's name. If other nodes share that name, it returns the host name and the path instead, as
// in "node1 (bundle.tgz)".
func (n *Nodes) uniqueName(r nodeRow) string {
	if n.names[r.name] == 1 {
		return r.name
	}
	// In an archive, a node's directory is called after the node, and need not be shown twice.
	return r.host + " (" + strings.TrimSuffix(n.uniquePath(r), "/"+r.host) + ")"
}

// uniquePath returns a path that identifies the node. Several nodes can have the same path, as in archives that were
// concatenated. Each of those gets a number, as in "PATH #2".
func (n *Nodes) uniquePath(r nodeRow) string {
	if n.paths[r.path] == 1 {
		return r.path
	}
	return fmt.Sprintf("%s #%d", r.path, r.nth)
}

// NewNodes returns a writer of the answers for several nodes. form must be Text, JSON, JSONL or TSV.
func NewNodes(w io.Writer, form Format, o Options) *Nodes {
	return &Nodes{w: w, form: form, o: o, json: jsonArray{w: w},
		unknown: map[string][]nodeRow{}, names: map[string]int{}, paths: map[string]int{}}
}

// Add takes the answer for one node, and the path of its directory or archive. JSON, JSONL and TSV are written
// immediately. For text, the node is only recorded, and Close prints the summary.
func (n *Nodes) Add(a NodeAnswer, path string) error {
	if n.form == Text {
		n.record(&a, path)
		return nil
	}
	if n.form == JSON {
		// Each element is the object that WriteNode writes for a single node. WriteNode too applies options only to text.
		return n.json.writeElement(a.jsonObject(Options{}))
	}
	return WriteNode(n.w, n.form, a, n.o)
}

func (n *Nodes) record(a *NodeAnswer, path string) {
	n.total++
	told := a.mainAnswer()
	n.recordInputNotes(a, told)
	row := n.newRow(a, told, path)
	hasMismatches := a.result != nil && len(a.result.Mismatches) > 0 // containers differ from their assignments
	runningInit := a.runningInitWarning()
	if runningInit != nil && told.Outcome != assess.Good {
		row.impact = append(slices.Clip(row.impact), runningInit.Message)
	}
	// The summary qualifies its "will start" if any good answer is not confirmed by a running kubelet.
	isConfirmed := a.result != nil && a.result.Main.Basis == assess.ByRunningKubelet
	if !isConfirmed && (told.Outcome == assess.Good || a.isBadOnlyByWarnings()) {
		n.onlySimulated = true
	}
	switch {
	case a.isBadOnlyByWarnings(), told.Outcome == assess.Good && hasMismatches:
		n.warned = append(n.warned, row.withWarnings(a.warningMessages(), a.warningHints()))
	case told.Outcome == assess.Good:
		if runningInit != nil {
			n.initializing = append(n.initializing, row.withWarnings([]string{runningInit.Message}, []string{runningInit.Hint}))
		}
		if len(a.Files) == 0 {
			n.withoutStateFiles++
		}
	case told.Outcome == assess.Unknown && told.Unseen: // the machine is not known, as in a copy without /sys
		n.withoutSys++
		n.nextWithoutSys = told.next
	case told.Outcome == assess.Unknown:
		row.prefix = "unknown: "
		n.unknown[row.problem] = append(n.unknown[row.problem], row)
	case told.Stops:
		n.notStarting = append(n.notStarting, row)
		if told.stopsByChance {
			n.stoppingByChance++
		}
	default:
		n.podsAtRisk = append(n.podsAtRisk, row)
	}
}

// recordInputNotes records what was missing from the input for one node, such as the specs of its pods. Many nodes tend
// to lack the same thing, so the summary mentions it once, instead of in the row of each node. told is the node's main
// answer.
func (n *Nodes) recordInputNotes(a *NodeAnswer, told releaseAnswer) {
	if a.result != nil && a.result.IsPartialSOSReport() {
		n.hasSOSReport = true
	}
	if told.podListCommand != "" { // a list of pods could settle this node's answer
		n.podListCommand = told.podListCommand
	}
	n.skippedRelease = cmp.Or(n.skippedRelease, assess.SkippedReleaseNote(a.Node))
	if a.Node == nil {
		return
	}
	if a.Node.Specs.NamesOnly { // the list of pods was too large to read their specs
		n.namesOnly = true
	} else if a.Node.Specs.ListFault != "" { // the list does not fully match the node
		n.podListMismatches++
	}
}

// newRow returns the table row for the node at path, whose main answer is told. It also counts the node's name and
// path, so that nodes that share one can be told apart later.
func (n *Nodes) newRow(a *NodeAnswer, told releaseAnswer, path string) nodeRow {
	name, source := a.Name, baseName(path)
	// Host names need not be unique, so the name of the node's directory or archive is added, unless it has the host name in it.
	if !strings.Contains(strings.ToLower(source), strings.ToLower(name)) {
		name += " (" + source + ")"
	}
	n.names[name]++
	n.paths[path]++
	release := told.Release
	if a.OwnUnknown { // it is not known which release the node runs
		release = "?"
	}
	return nodeRow{
		name: name, host: a.Name, path: path, nth: n.paths[path],
		release:    release,
		problem:    cmp.Or(told.reason, strings.Join(told.Problems, ", and "), a.Undecided),
		problems:   told.Problems,
		impact:     told.impact,
		steps:      a.stepsForTable(told),
		fixSummary: told.fixSummary,
	}
}

// stepsForTable returns what the table of nodes tells the user to do about a node with the answer t. That is the fix,
// if t has one. For an unknown answer without a fix, it is the step that finds out more.
func (a *NodeAnswer) stepsForTable(t releaseAnswer) []page.Row {
	var steps output.Rows
	switch {
	case len(t.Fix) > 0:
		steps.Add("fix", t.Fix[0])
		steps.Add("then", t.Fix[1:]...)
		steps.Add("note", t.noteOnFix)
	case t.Outcome != assess.Unknown: // the answer is known and has no fix
	case a.Denied != "":
		steps.Add("next", "run ckpt with sudo")
	case t.next != "":
		steps.Add("next", t.next)
	case t.podListCommand != "": // the summary ends with that command
		steps.Add("next", "add --pods, as below")
	default:
		steps.Add("next", "check this node alone for details")
	}
	if a.Node != nil {
		steps.Add("note", assess.NoteOnSubstituteName(a.Node, collections.MapSlice(steps, func(r page.Row) string { return r.Text })...))
	}
	return steps
}

func (r nodeRow) withWarnings(messages, hints []string) nodeRow {
	r.prefix, r.problems = "warning: ", messages
	if len(messages) > 0 {
		r.problem = messages[0]
	}
	var steps output.Rows
	steps.Add("fix", hints...)
	r.steps, r.fixSummary = steps, ""
	return r
}

// maxEqualRows limits the table rows for nodes whose answer is unknown for the same reason. If there are more such
// nodes, none of them gets a row, and the summary only counts them.
const maxEqualRows = 3

// unknownNodes describes the nodes whose answer is unknown. Each normally gets a table row in rows. If more than
// maxEqualRows nodes have the same reason, they get one clause in counted instead, such as "7 nodes could not be
// checked: REASON". total is the number of nodes in both.
func (n *Nodes) unknownNodes() (rows []nodeRow, counted []string, total int) {
	for why, some := range sorted.All(n.unknown) {
		total += len(some)
		if len(some) > maxEqualRows {
			counted = append(counted, fmt.Sprintf("%d nodes could not be checked: %s", len(some), why))
			continue
		}
		rows = append(rows, some...)
	}
	return rows, counted, total
}

// unreadInputClause returns the clause "not all of the input could be read". If the error why stands for several
// unreadable parts, their number is added.
func unreadInputClause(why error) string {
	const text = "not all of the input could be read"
	if several, ok := why.(interface{ Parts() int }); ok {
		return fmt.Sprintf("%s (%d parts)", text, several.Parts())
	}
	return text
}

// Partial marks the answer as incomplete because some of the input could not be read: it extends each sentence, sets
// Undecided and adds a warning. It does nothing if why is nil.
func (a *NodeAnswer) Partial(why error) {
	if why == nil {
		return
	}
	for i, t := range a.Told {
		a.Told[i].Sentence = strings.TrimSuffix(t.Sentence, ".") + "; " + unreadInputClause(why) + "."
	}
	a.Undecided = why.Error()
	a.Report.Findings = append(a.Report.Findings,
		kubelet.Finding{Code: finding.Undecided.Code, Severity: kubelet.SeverityWarning, Message: a.Undecided})
}

// Close ends the output. For text, it writes the summary and the table of nodes. unread says why a part of the input
// could not be read, or is nil. In the formats for programs, that part becomes one more node with an unknown answer.
func (n *Nodes) Close(unread error) error {
	if n.form == Text {
		return n.writeSummary(unread)
	}
	if unread != nil {
		var rest NodeAnswer
		rest.Partial(unread)
		if err := n.Add(rest, "" /* path */); err != nil {
			return err
		}
	}
	if n.form == JSON {
		return n.json.close()
	}
	return nil
}

// writeSummary writes the text for several nodes: the counts, a table of the nodes that need attention with the worst
// first, and next steps. unread says why a part of the input could not be read, or is nil.
func (n *Nodes) writeSummary(unread error) error {
	p := n.o.newPage()
	p.Prose(n.summary(unread))
	var listed []nodeRow
	unknown, _, _ := n.unknownNodes()
	for _, rows := range [][]nodeRow{n.notStarting, n.podsAtRisk, n.warned, n.initializing, unknown} {
		slices.SortStableFunc(rows, func(a, b nodeRow) int { return strings.Compare(a.name, b.name) })
		listed = append(listed, rows...)
	}
	n.writeTable(p, listed)
	if steps := n.stepsForCountedNodes(); len(steps) > 0 {
		p.Line()
		p.Answer(page.Plain, "Some nodes could not be checked.", steps...)
	}
	if n.podListCommand != "" {
		p.Line()
		p.Answer(page.Plain, "To finish checking some nodes, ckpt needs the specs of their pods.", page.Row{Label: "next", Text: n.podListCommand})
	}
	return writePage(n.w, p)
}

// stepsForCountedNodes returns the next steps for the nodes that could not be checked and have no row in the table.
// Those are the copies without /sys, and any group of more than maxEqualRows nodes with the same reason.
func (n *Nodes) stepsForCountedNodes() []page.Row {
	var steps output.Rows
	steps.Add("next", n.nextWithoutSys)
	for _, nodes := range sorted.All(n.unknown) {
		if len(nodes) <= maxEqualRows { // these have rows of their own
			continue
		}
		for _, step := range nodes[0].steps { // the first node stands for its group
			steps = collections.AppendUnique(steps, step)
		}
	}
	return steps
}

// summary returns the text above the table of nodes. It has one sentence with the number of nodes for each kind of
// answer, followed by notes about the input. unread says why part of the input could not be read, or is nil.
func (n *Nodes) summary(unread error) string {
	unknownRows, unknownClauses, unknownTotal := n.unknownNodes()
	var sentences []string
	if text := n.mainSentence(unknownTotal, unread == nil /* wholeInputRead */); text != "" {
		sentences = append(sentences, text)
	}
	addCount := func(nodes int, one, many string) {
		if nodes > 0 {
			sentences = append(sentences, page.Count(nodes, one, many))
		}
	}
	addCount(n.withoutStateFiles, "node has no state files", "nodes have no state files")
	addCount(len(n.podsAtRisk), "node has pods at risk", "nodes have pods at risk")
	addCount(len(n.warned)+len(n.initializing), "node has warnings", "nodes have warnings")
	addCount(n.withoutSys, "node could not be checked fully, because its copy has no /sys",
		"nodes could not be checked fully, because their copies have no /sys")
	addCount(len(unknownRows), "node could not be checked fully", "nodes could not be checked fully")
	sentences = append(sentences, unknownClauses...)
	if len(n.notStarting) > 0 { // otherwise the first sentence has counted the good nodes
		addCount(n.goodNodes(unknownTotal)-len(n.initializing), "node passed the check", "nodes passed the check")
	}
	addCount(n.podListMismatches, "node does not fully match the list of pods", "nodes do not fully match the list of pods")
	if n.skippedRelease != "" {
		sentences = append(sentences, n.skippedRelease)
	}
	if n.hasSOSReport {
		sentences = append(sentences, assess.PartialSOSReportNote)
	}
	if n.namesOnly {
		sentences = append(sentences, assess.NamesOnlyNote)
	}
	if unread != nil {
		sentences = append(sentences, unreadInputClause(unread))
	}
	for i, text := range sentences {
		sentences[i] = words.Capitalise(text) + "."
	}
	return strings.Join(sentences, " ")
}

// goodNodes returns the number of nodes on which no problem was found. unknown is the number of nodes that could not
// be checked, without the copies that only lack /sys.
func (n *Nodes) goodNodes(unknown int) int {
	return n.total - len(n.notStarting) - len(n.podsAtRisk) - len(n.warned) - unknown - n.withoutSys
}

// mainSentence returns the first sentence of the summary, which says how many kubelets will or will not start, or how
// many nodes are good. Bad news comes first. It returns "" if there is nothing to say about that.
//
// unknown is the number of nodes that could not be checked, without the copies that only lack /sys.
func (n *Nodes) mainSentence(unknown int, wholeInputRead bool) string {
	good := n.goodNodes(unknown) + len(n.warned) // the kubelet of a node with warnings starts too
	stopping := len(n.notStarting) - n.stoppingByChance
	switch {
	case stopping > 0 && n.stoppingByChance > 0:
		return fmt.Sprintf("%d of %d kubelets will not start, and %d more may not", stopping, n.total, n.stoppingByChance)
	case len(n.notStarting) > 0:
		return fmt.Sprintf("%d of %d kubelets %s", len(n.notStarting), n.total, assess.NotStarting(stopping == 0))
	case good > 0 && good < n.total: // the other kubelets may start too, so a count of those that start would be too low
		return fmt.Sprintf("%d of %d nodes passed the check", n.goodNodes(unknown), n.total)
	case good > 0 && n.onlySimulated:
		return n.someKubelets(good, wholeInputRead) + " will start, judging by their state files and resource settings"
	case good > 0:
		return n.someKubelets(good, wholeInputRead) + " will start"
	case n.withoutSys > 0 && len(n.podsAtRisk) == 0: // if pods are at risk, the summary starts with their count instead
		return n.someKubelets(n.withoutSys, wholeInputRead) + " will accept their files, if the files fit the machine"
	}
	return ""
}

// someKubelets returns a subject such as "3 of 5 kubelets". It says "all" or "both" only if the whole input was read,
// because the unread part may have more nodes.
func (n *Nodes) someKubelets(count int, wholeInputRead bool) string {
	switch {
	case count < n.total || !wholeInputRead:
		return fmt.Sprintf("%d of %d kubelets", count, n.total)
	case count == 2:
		return "both kubelets"
	}
	return fmt.Sprintf("all %d kubelets", count)
}
