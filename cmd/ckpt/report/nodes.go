package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Nodes writes the answers for several nodes. Forms for programs are written as the answers come. Text is a summary and
// a table of the nodes that need attention, the worst first; good nodes are only counted.
type Nodes struct {
	w    io.Writer
	form Format
	o    Options
	json jsonArray

	all           int    // the number of nodes
	unseen        int    // the number of nodes for which only /sys is missing
	unseenNext    string // the next step for those nodes
	stateless     int    // the number of good nodes without state files
	unlisted      int    // the number of nodes that do not match the list of pods
	onlySimulated bool   // for some good node, only the simulation shows that its kubelet starts
	sos           bool   // some nodes are sos reports, which lack some state files
	namesOnly     bool   // the list of pods was too large to read their specs
	withSpecs     string // the command that could settle some answers with a list of pods

	// stop, lose and warn are the nodes whose kubelet does not start, whose pods are at risk, and that have warnings.
	stop, lose, warn []nodeRow
	unknown          map[string][]nodeRow // by reason
	// names and paths count how many nodes have each name and path, including the nodes that are not listed.
	names, paths map[string]int
}

// nodeRow is one node in the table that Nodes writes.
type nodeRow struct {
	name       string // as it is shown if no other node has it
	host, path string
	nth        int // its number among the nodes with this path; concatenated archives can have several
	release    string
	// problem is the one reason for the table, which may sum up several problems.
	problem  string
	problems []string
	// steps say what to do, with their labels.
	steps []page.Row
}

// uniqueName returns the node's name. If other nodes share that name, it adds the path.
func (n *Nodes) uniqueName(r nodeRow) string {
	if n.names[r.name] == 1 {
		return r.name
	}
	return r.host + " (" + n.uniquePath(r) + ")"
}

// uniquePath returns the node's path and, if other nodes share that path, the node's number within it.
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
// immediately. For text, the node is only counted and sorted by its outcome; Close prints the summary, and lists the
// nodes that need attention.
func (n *Nodes) Add(a NodeAnswer, path string) error {
	switch n.form {
	case Text: // handled below
	case JSON:
		return n.json.writeElement(a.jsonObject(Options{}))
	default:
		return WriteNode(n.w, n.form, a, n.o)
	}
	n.all++
	if a.result != nil && a.result.IsPartialSOSReport() {
		n.sos = true
	}
	t := a.mainAnswer()
	n.withSpecs = cmp.Or(t.withSpecs, n.withSpecs)
	if a.Node != nil && a.Node.Specs.ListFault != "" && !a.Node.Specs.NamesOnly {
		n.unlisted++
	}
	n.namesOnly = n.namesOnly || (a.Node != nil && a.Node.Specs.NamesOnly)
	if a.OwnUnknown {
		t.Release = "?"
	}
	name, place := a.Name, baseName(path)
	if !strings.Contains(strings.ToLower(place), strings.ToLower(name)) { // host names need not be unique
		name += " (" + place + ")"
	}
	n.names[name]++
	n.paths[path]++
	row := nodeRow{name: name, host: a.Name, path: path, nth: n.paths[path],
		release: t.Release, problem: cmp.Or(t.reason, strings.Join(t.Problems, ", and "), a.Undecided),
		problems: t.Problems, steps: a.stepsForTable(t)}
	switch {
	case a.onlyWarns(), t.Outcome == Good && a.result != nil && len(a.result.Mismatches) > 0:
		n.warn = append(n.warn, a.withWarnings(row))
	case t.Outcome == Good:
		if len(a.Files) == 0 {
			n.stateless++
		}
		if a.result == nil || a.result.Main.Basis != assess.ByRunningKubelet {
			n.onlySimulated = true
		}
	case t.Outcome == Unknown && t.Unseen: // the machine is not known, as in a copy without /sys
		n.unseen++
		n.unseenNext = t.next
	case t.Outcome == Unknown:
		n.unknown[row.problem] = append(n.unknown[row.problem], row)
	case t.Stops:
		n.stop = append(n.stop, row)
	default:
		n.lose = append(n.lose, row)
	}
	return nil
}

// stepsForTable returns what the table of nodes tells the user to do about a node with the answer t. That is the fix,
// if t has one. For an unknown answer without a fix, it is the step that finds out more.
func (a *NodeAnswer) stepsForTable(t Told) []page.Row {
	var steps output.Rows
	switch {
	case len(t.Fix) > 0:
		steps.Add("fix", t.Fix[0])
		steps.Add("then", t.Fix[1:]...)
	case t.Outcome != Unknown: // the answer is known and has no fix
	case a.Denied != "":
		steps.Add("next", "run ckpt with sudo")
	case t.next != "":
		steps.Add("next", t.next)
	case t.withSpecs != "":
		steps.Add("next", "add the specs of pods with the command at the end")
	default:
		steps.Add("next", "check this node alone for details")
	}
	return steps
}

// withWarnings returns row with the node's warnings as its problems, and their hints as its steps.
func (a *NodeAnswer) withWarnings(row nodeRow) nodeRow {
	row.problems = a.warningMessages()
	switch {
	case len(row.problems) == 1:
		row.problem = row.problems[0]
	case len(row.problems) > 1:
		row.problem = "several warnings, such as: " + row.problems[0]
	}
	var steps output.Rows
	steps.Add("fix", a.warningHints()...)
	row.steps = steps
	return row
}

// maxEqualRows is how many nodes are listed that are unknown for the same reason. More are counted.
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
		for _, row := range some {
			row.problem = "unknown: " + row.problem
			rows = append(rows, row)
		}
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

// Close ends the output: for text, it writes the summary and the table of nodes. Unread is why some nodes may be
// missing, or nil.
func (n *Nodes) Close(unread error) error {
	if unread != nil && n.form != Text {
		var rest NodeAnswer
		rest.Partial(unread)
		if err := n.Add(rest, ""); err != nil {
			return err
		}
	}
	switch n.form {
	case Text:
	case JSON:
		return n.json.close()
	default:
		return nil
	}
	p := n.o.newPage()
	p.Prose(n.summary(unread))
	var listed []nodeRow
	unknown, _, _ := n.unknownNodes()
	for _, rows := range [][]nodeRow{n.stop, n.lose, n.warn, unknown} {
		slices.SortStableFunc(rows, func(a, b nodeRow) int { return strings.Compare(a.name, b.name) })
		listed = append(listed, rows...)
	}
	n.writeTable(p, listed)
	if steps := n.stepsForCountedNodes(); len(steps) > 0 {
		p.Line()
		p.Answer(page.Plain, "Some nodes could not be checked.", steps...)
	}
	if n.withSpecs != "" {
		p.Line()
		p.Answer(page.Plain, "Some answers depend on the specs of pods.", page.Row{Label: "next", Text: n.withSpecs})
	}
	return writePage(n.w, p)
}

// stepsForCountedNodes returns the next steps for the nodes that could not be checked and have no row in the table.
// Those are the copies without /sys, and any group of more than maxEqualRows nodes with the same reason.
func (n *Nodes) stepsForCountedNodes() []page.Row {
	var steps output.Rows
	steps.Add("next", n.unseenNext)
	for _, nodes := range sorted.All(n.unknown) {
		if len(nodes) <= maxEqualRows {
			continue
		}
		for _, step := range nodes[0].steps {
			steps = collections.AppendUnique(steps, step)
		}
	}
	return steps
}

// summary returns the text above the table of nodes. It has one sentence with the number of nodes for each kind of
// answer, followed by notes about the input. unread says why part of the input could not be read, or is nil.
func (n *Nodes) summary(unread error) string {
	listed, counted, unknown := n.unknownNodes()
	var sentences []string
	if text := n.mainSentence(unknown, unread == nil); text != "" {
		sentences = append(sentences, text)
	}
	count := func(nodes int, one, many string) {
		if nodes > 0 {
			sentences = append(sentences, page.Count(nodes, one, many))
		}
	}
	count(n.stateless, "node has no state files", "nodes have no state files")
	count(len(n.lose), "node has pods at risk", "nodes have pods at risk")
	count(len(n.warn), "node has warnings", "nodes have warnings")
	count(n.unseen, "node could not be checked fully, because its copy has no /sys", "nodes could not be checked fully, because their copies have no /sys")
	count(len(listed), "node could not be checked fully", "nodes could not be checked fully")
	sentences = append(sentences, counted...)
	if len(n.stop) > 0 { // otherwise the first sentence has counted the good nodes
		count(n.goodNodes(unknown), "node passed the check", "nodes passed the check")
	}
	count(n.unlisted, "node does not fully match the list of pods", "nodes do not fully match the list of pods")
	if n.sos {
		sentences = append(sentences, assess.PartialSOSReportNote)
	}
	if n.namesOnly {
		sentences = append(sentences, assess.NamesOnlyNote)
	}
	if unread != nil {
		sentences = append(sentences, unreadInputClause(unread))
	}
	for i, text := range sentences {
		sentences[i] = strings.ToUpper(text[:1]) + text[1:] + "."
	}
	return strings.Join(sentences, " ")
}

// goodNodes returns the number of nodes on which no problem was found. unknown is the number of nodes that could not
// be checked, without the copies that only lack /sys.
func (n *Nodes) goodNodes(unknown int) int {
	return n.all - len(n.stop) - len(n.lose) - len(n.warn) - unknown - n.unseen
}

// mainSentence says how many kubelets will not start or, if there are none, how many will. Failing that, it speaks of
// the copies without /sys, or returns "". unknown is the number of other nodes that could not be checked. The sentence
// says "all" or "both" only if wholeInputRead is true.
func (n *Nodes) mainSentence(unknown int, wholeInputRead bool) string {
	kubelets := func(some int) string {
		switch {
		case some < n.all || !wholeInputRead:
			return fmt.Sprintf("%d of %d kubelets", some, n.all)
		case some == 2:
			return "both kubelets"
		}
		return fmt.Sprintf("all %d kubelets", some)
	}
	good := n.goodNodes(unknown)
	switch {
	case len(n.stop) > 0:
		return fmt.Sprintf("%d of %d kubelets will not start", len(n.stop), n.all)
	case good > 0 && n.onlySimulated:
		return kubelets(good) + " will start, judging by their state files and resource settings"
	case good > 0:
		return kubelets(good) + " will start"
	case n.unseen > 0 && len(n.lose) == 0:
		return kubelets(n.unseen) + " will accept their files, if the files fit the machine"
	}
	return ""
}
