package report

import (
	"cmp"
	"io"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/fileanswer"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Explain writes the page of ckpt explain for one file: whether it is good, what happened to it, and what it assigns
// to each pod. The messages of a log in it come first, and state files that were pasted into it follow with a page
// each.
func Explain(w io.Writer, f File, o Options) error {
	p := o.newPage()
	f.writeExplanation(p, o)
	return writePage(w, p)
}

// writeExplanation writes what ckpt explain shows for one file: the messages of any log in it, the answer for the file,
// its assignments, and then the same for each state file that was pasted into it. If the file has no error of its own
// but its node's outcome is not good, the node's answer replaces the file's.
func (f File) writeExplanation(p *page.Page, o Options) {
	if f.isOnlyALog() {
		f.writeLog(p, o)
		return
	}
	if f.OnNode != nil && f.isUnreadable() { // the file is missing, so only its node has something to say
		f.writeNodeAnswer(p)
		return
	}
	if f.Log != nil && len(f.Log.Findings) > 0 { // they were pasted together
		f.writeLog(p, o)
		p.Line()
	}
	a := f.answer(o, detailed)
	faultOnlyOnNode := f.OnNode != nil && f.OnNode.Outcome != assess.Good && !f.hasErrors()
	if faultOnlyOnNode {
		f.writeNodeAnswer(p)
		rows := f.formatRows(&a)
		rows.Add("checksum", a.Checksums...)
		p.Line()
		p.Rows(rows...)
	} else {
		if f.OnNode != nil && len(f.OnNode.Main.Fix) > 0 { // only the node shows which steps work, and what they cost
			ofNode := f.OnNode.Main
			a.Fix, a.Costs, a.Notes, a.Choices, a.KeepEdit = ofNode.Fix, ofNode.Costs, ofNode.Notes, nil, f.OnNode.KeepEdit
		}
		p.Answer(styleOf(&a), f.firstLine(&a), f.explanationRows(&a, o)...)
	}
	if f.Driver != nil {
		writeDriverClaims(p, f.Driver)
	}
	if !f.isUnreadable() && f.Verdict.Content != nil {
		if f.Verdict.State == kubelet.StateCorrupt {
			p.Line()
			p.Prose("What follows is read from the corrupt file, so it may be wrong and may not add up.")
		}
		HoldingsOf([]any{f.Verdict.Content}, o.podName, nil /* machine */, "" /* reserved */).writeHoldings(p)
	}
	// Readable is the part that is left of a truncated file.
	if f.Readable != nil {
		f.writeReadablePart(p, o)
	}
	for _, inner := range f.Pasted {
		p.Line()
		inner.writeExplanation(p, o)
	}
}

// podName returns the name of a pod, or its UID.
func (o Options) podName(uid string) string {
	if o.Pod != nil {
		return cmp.Or(o.Pod(uid), uid)
	}
	return uid
}

// explanationRows returns the rows that explain shows below a file's first line: the facts about the file, the rows
// of its answer, and what kubelets do with it.
func (f File) explanationRows(a *fileanswer.Answer, o Options) output.Rows {
	rows := f.formatRows(a)
	rows = append(rows, f.StateFile.versionRows()...)
	rows = append(rows, answerRows(a)...)
	if f.Verdict.Kind == kubelet.Unknown { // the answer has said all that is known
		return rows
	}
	rows.Add("intact", f.intactEntries(o))
	readers := fileanswer.ReadersOf(f.Verdict.Kubelets)
	if logged := readers.LoggedError(); logged != "" {
		rows.Add("log", "the kubelet would log: "+words.InOneLine(logged))
	}
	if f.Verdict.State != kubelet.StateCorrupt {
		rows.Add("note", readers.Losses()...) // such as the fields that older kubelets ignore
	}
	// If the file is damaged or the cause is known, the findings are only consequences, and would distract from the cause.
	if f.Verdict.Damage == nil && !f.causeIsKnown() {
		f.addFindings(&rows)
	}
	return rows
}

// formatRows returns the rows that say what kind of file this is. a is the file's answer.
func (f File) formatRows(a *fileanswer.Answer) (rows output.Rows) {
	rows.Add("format", fileanswer.Format(&f.Verdict))
	rows.Add("type", a.OldTypeNames...)
	rows.Add("policy", f.Verdict.Policy)
	return rows
}

// intactEntries returns a phrase such as "the entries of pods a and b" for the pods whose entries are still complete in
// a truncated file. It returns "" if there are none, or if the file is not truncated.
func (f File) intactEntries(o Options) string {
	if len(f.Explanations) == 0 {
		return ""
	}
	var pods []string
	// The first explanation is the best one.
	for _, path := range f.Explanations[0].Whole { // the paths of the entries that end before the cut
		if uid := edits.PodOf(path); uid != "" {
			pods = collections.AppendUnique(pods, o.podName(uid))
		}
	}
	if len(pods) == 0 {
		return ""
	}
	return words.Plural(len(pods), "the entry of pod ", "the entries of pods ") + words.And(pods...)
}

// causeIsKnown reports whether the diagnosis has found a likely or certain cause for the file's damage. A cause that is
// merely possible does not count.
func (f File) causeIsKnown() bool {
	return slices.ContainsFunc(f.Explanations, func(e kubelet.Explanation) bool {
		return e.Kind != kubelet.KindUnknown && e.Confidence != kubelet.Possible
	})
}

// maxAlike is the largest number of findings with the same code that a page lists. The rest are only counted.
const maxAlike = 5

// addFindings adds a row for each of the file's findings, the worst first, followed by its hint. If consecutive
// findings have the same hint, it is printed once, after the last of them. Findings that the file's answer already
// mentions are left out. Of many findings with one code, only the first few are listed, and the rest are counted.
func (f File) addFindings(rows *output.Rows) {
	inAnswer := []string{finding.Mismatch.Code, finding.LegacyMismatch.Code, finding.NoChecksum.Code, finding.Unverifiable.Code,
		finding.Refused.Code, finding.NeedsContainers.Code, finding.NeedsNode.Code, finding.StartsEmpty.Code}
	isInAnswer := func(item kubelet.Finding) bool { return slices.Contains(inAnswer, item.Code) }
	worstFirst := slices.SortedStableFunc(slices.Values(f.Verdict.Findings), finding.WorstFirst)
	shown, rest := firstOfEachCode(slices.DeleteFunc(worstFirst, isInAnswer))
	for i, item := range shown {
		text := item.Message + " (" + item.Code + ")"
		if item.Path != "" {
			text = item.Path + ": " + text
		}
		rows.Add(string(item.Severity), text)
		nextHasSameHint := i+1 < len(shown) && hintToShow(shown[i+1]) == hintToShow(item)
		if !nextHasSameHint {
			rows.Add("" /* label */, hintToShow(item))
		}
	}
	rows.Add("" /* label */, rest...)
}

// hintToShow returns the advice to print below a finding. An error gets none, because the file's answer has the fix.
func hintToShow(item kubelet.Finding) string {
	if item.Severity == kubelet.SeverityError {
		return ""
	}
	return item.Hint
}
