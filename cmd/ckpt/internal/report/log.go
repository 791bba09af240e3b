package report

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/logscan"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// LogOutcome returns the outcome of a log alone: bad if it shows a fault that no later line resolves, and otherwise
// unknown, since no log proves that all is well.
func LogOutcome(log *logscan.Report) assess.Outcome {
	if slices.ContainsFunc(log.Findings, isFault) {
		return assess.Bad
	}
	return assess.Unknown
}

// LogOutcomeOn returns the outcome for a log that was checked together with its node, whose outcome is node.
//
// If every fault in the log is resolved or harmless, the node's outcome decides. Otherwise a good node is not enough to
// say that all is well, and the result is the worse of the node's outcome and the log's own. That is the case if a
// message may still show a fault, if the log has an error that ckpt does not know, or if the text is empty or
// does not look like a log.
func LogOutcomeOn(log *logscan.Report, node assess.Outcome) assess.Outcome {
	showsNothing := !log.IsLog || log.Lines == 0 || log.NoEntries
	mayShowFault := log.Unknown != nil || slices.ContainsFunc(log.Findings, mayBeFault)
	if showsNothing || mayShowFault {
		return assess.Worse(LogOutcome(log), node)
	}
	return node
}

// mayBeFault reports whether a log message may show a fault that still exists. That is not so if a later line shows the
// fault resolved, or if the message is about something that the kubelet merely ignores.
func mayBeFault(f *logscan.Finding) bool { return !f.Resolved && f.Effect != message.Ignores }

// isFault reports whether a message certainly shows a fault that is not resolved. Unlike mayBeFault, it is false for a
// message that may also mean a harmless deferred resize.
func isFault(f *logscan.Finding) bool { return mayBeFault(f) && f.Effect != message.MayReject }

// isAboutPods reports whether a message is about a pod that is or may be rejected, or cannot start.
func isAboutPods(f *logscan.Finding) bool {
	return f.Effect == message.Rejects || f.Effect == message.MayReject || f.Effect == message.Blocks
}

// logObject is the JSON of a log. The text output is built from it too. All text in it is masked.
type logObject struct {
	Lines    int             `json:"lines"`
	Messages []messageObject `json:"messages"`
	// Dropped is set if the log has too many messages, so that older ones are left out.
	Dropped      bool         `json:"dropped,omitempty"`
	UnknownError *errorObject `json:"unknownError,omitempty"`
}

// messageObject is the JSON of one known message in a log: what it means, and how often and where it appears.
type messageObject struct {
	ID       string         `json:"id"`
	Effect   message.Effect `json:"effect"`
	Answer   string         `json:"answer"` // a sentence that says what the message means
	Cause    string         `json:"cause"`
	Next     string         `json:"next,omitempty"`
	Text     string         `json:"text"`   // the message as it is in the log
	Values   message.Values `json:"values"` // its variable parts, such as paths and amounts
	Pods     []string       `json:"pods"`
	Codes    []string       `json:"codes"` // the codes of the findings that can cause the message
	Count    int            `json:"count"`
	Line     int            `json:"line"` // Line, Time and Host are those of its last occurrence
	Time     string         `json:"time,omitempty"`
	Host     string         `json:"host,omitempty"`
	Cut      bool           `json:"cut,omitempty"` // the line is truncated
	Resolved bool           `json:"resolved"`      // later lines show that the fault is over
}

// errorObject is the JSON of a fatal error in a log that is not a known message.
type errorObject struct {
	Answer string `json:"answer"`
	Text   string `json:"text"`
	Line   int    `json:"line"`
	Time   string `json:"time,omitempty"`
	Host   string `json:"host,omitempty"`
	Cut    bool   `json:"cut,omitempty"`
}

// logObjectOf converts what was found in a log to the form that is printed as text or JSON: the known messages, and any
// fatal error that ckpt does not know.
func logObjectOf(log *logscan.Report, o Options) *logObject {
	obj := &logObject{Lines: log.Lines, Messages: []messageObject{}, Dropped: log.Dropped}
	for _, f := range log.Findings {
		obj.Messages = append(obj.Messages, messageObjectOf(f, o))
	}
	if e := log.Unknown; e != nil {
		obj.UnknownError = &errorObject{Answer: failureSentence(e), Text: o.maskText(e.Quote),
			Line: e.Newest.Line, Time: e.Newest.Time, Host: e.Newest.Host, Cut: e.Cut}
	}
	return obj
}

// messageObjectOf converts a known message in a log to the form that is printed as text or JSON. Possible secrets are
// masked unless o shows them. A message that a later line shows to be resolved gets no next step.
func messageObjectOf(f *logscan.Finding, o Options) messageObject {
	values := o.maskValues(f)
	m := messageObject{ID: f.Entry.ID, Effect: f.Effect, Cause: f.Entry.CauseFor(values), Text: o.maskQuote(f, values), Values: values,
		Pods: notNil(f.Pods), Codes: []string{}, Count: f.Count, Line: f.Newest.Line, Time: f.Newest.Time,
		Host: f.Newest.Host, Cut: f.Cut, Resolved: f.Resolved}
	m.Answer = answerSentence(f, values)
	if !f.Resolved {
		m.Next = nextCommand(f, values)
	}
	for _, row := range f.Entry.Codes {
		m.Codes = append(m.Codes, row.Code)
	}
	return m
}

// answerSentence says what a log message means, given its masked values.
func answerSentence(f *logscan.Finding, values message.Values) string {
	return strings.TrimSuffix(sentenceStart(f)+f.Entry.Say(values), ".") + "."
}

// splitAnswer splits m.Answer, the sentence that explains the log message f, into a headline and an error. Some of
// these sentences end with an error that is quoted from the log. Such an error can be long, so it is printed in a row
// of its own. errorText is "" if the sentence quotes no error.
func splitAnswer(f *logscan.Finding, m messageObject) (headline, errorText string) {
	// Build the sentence again without the quoted error, which is the value FreeText.
	values := maps.Clone(m.Values)
	delete(values, message.FreeText)
	headline = answerSentence(f, values)
	if headline == m.Answer {
		return headline, ""
	}
	return headline, m.Values[message.FreeText]
}

// maskText returns text with each word masked that may be secret, unless o shows secrets. The words in known, such as
// the names of pods, are never masked.
func (o Options) maskText(text string, known ...string) string {
	if o.ShowSecrets {
		return text
	}
	return secret.Text(text, secret.WordsOf(known...))
}

// maskValues returns the variable parts of a log message, such as a path or an amount, with possible secrets masked. A
// value that is a number, name or ID is kept, except in the part of a message that may be any text. A path that may contain
// a token is treated as such text too.
func (o Options) maskValues(f *logscan.Finding) message.Values {
	values := maps.Clone(f.Values)
	isManifest := f.Effect == message.Skips
	mayHaveToken := func(path string) bool {
		// The backup of a manifest often ends with a date, which looks like the end of a token.
		return secret.HasToken(path) || (!isManifest && secret.EndsLikeToken(path))
	}
	for name, value := range values {
		switch {
		case name == message.FreeText && isManifest && !o.ShowSecrets:
			values[name] = secret.ManifestError(value)
		case name == message.FreeText, !secret.IsValue(value), name == "path" && mayHaveToken(value):
			values[name] = o.maskText(value, f.Pods...)
		}
	}
	return values
}

// maskQuote returns the original text of the log message f, with possible secrets masked. masked are the variable parts
// of the message, such as paths and amounts, after masking.
//
// The rest of a known message is the kubelet's fixed wording. So if no variable part needed a mask, the text has no
// secret and is returned as it is.
func (o Options) maskQuote(f *logscan.Finding, masked message.Values) string {
	if maps.Equal(masked, f.Values) {
		return f.Quote
	}
	return o.maskText(f.Quote, f.Pods...)
}

// sentenceStart returns the words that begin the sentence about a log message, such as "the kubelet did not start: ".
// They depend on the effect of the message, and on whether a later line shows it resolved. They are in the past tense,
// because a log does not show the present state.
func sentenceStart(f *logscan.Finding) string {
	pods := "a pod"
	if len(f.Pods) > 0 {
		pods = words.Plural(len(f.Pods), "pod ", "pods ") + listPods(f)
	}
	switch {
	case f.Resolved && f.Effect == message.Blocks:
		return pods + " had to wait, but started later: "
	case f.Resolved && f.Effect == message.Skips:
		return "the kubelet has stopped repeating this earlier error: "
	case f.Resolved:
		return "the kubelet has started since this earlier error: "
	case f.Effect == message.Stops && f.Unattributed:
		return "if this error comes from the kubelet, the kubelet did not start: "
	case f.Effect == message.Stops:
		return "the kubelet did not start: "
	case f.Effect == message.Ignores:
		return "the kubelet reported a problem that does not stop it: "
	case f.Entry.MayBeEviction:
		return "the kubelet rejected or evicted " + pods + ": "
	case f.Effect == message.Rejects:
		return "the kubelet did not admit " + pods + ": "
	case f.Effect == message.MayReject:
		return "the kubelet either rejected " + pods + " or only deferred a resize: "
	case f.Effect == message.Blocks && len(f.Pods) > 0:
		return pods + " had to wait: "
	}
	return "" // the log does not show which pod had to wait, so the sentence only says what the message means
}

// listPods names the pods of a message in a sentence: the first three, "and others" if there are more.
func listPods(f *logscan.Finding) string {
	const maxNamed = 3
	if len(f.Pods) <= maxNamed {
		return words.And(f.Pods...)
	}
	return strings.Join(f.Pods[:maxNamed], ", ") + " and others"
}

// nextCommand returns the command to run next for a log message. If the command is about a pod, it names the last pod
// of the message, or has the placeholder POD. The names of pods need no shell quotes. values are those of the message,
// after masking.
func nextCommand(f *logscan.Finding, values message.Values) string {
	podArguments := "POD"
	if len(f.Pods) > 0 {
		name, namespaceFlag := lastPodForKubectl(f)
		podArguments = name + namespaceFlag
	}
	if f.Effect == message.MayReject {
		return "kubectl get pod " + podArguments + "    # shows Running if only a resize was deferred"
	}
	return f.Entry.Next.Fill(message.Values{"pod": podArguments, "path": cmp.Or(values["path"], "the manifest")})
}

// lastPodForKubectl returns the name of the last pod of a log message, and " -n NAMESPACE" if the log gives that pod's
// namespace. Both are "" if the message names no pod.
func lastPodForKubectl(f *logscan.Finding) (name, namespaceFlag string) {
	if len(f.Pods) == 0 {
		return "", ""
	}
	pod := f.Pods[len(f.Pods)-1]
	namespace, name, hasNamespace := strings.Cut(pod, "/")
	if !hasNamespace {
		return pod, ""
	}
	return name, " -n " + namespace
}

// commandToDeleteRejectedPods returns a kubectl command for a log message that reports rejected pods, or "" for any
// other message. The command selects only failed pods, because a healthy pod may since have taken the name of a
// rejected one. Unless the message names exactly one pod, the command deletes all failed pods of a namespace. With
// several pods, that is the namespace of the last.
func commandToDeleteRejectedPods(f *logscan.Finding) string {
	if f.Effect != message.Rejects {
		return ""
	}
	name, namespaceFlag := lastPodForKubectl(f)
	command := "kubectl delete pods" + namespaceFlag + " --field-selector status.phase=Failed"
	if len(f.Pods) == 1 {
		return command + ",metadata.name=" + name + "    # removes the rejected pod"
	}
	return command + "    # removes the namespace's failed pods, rejected or not"
}

// maxMessages bounds the messages on a page.
const maxMessages = 8

// writeLog explains the log f: first any fatal error that ckpt does not know, and then the newest known messages, each
// with its cause and next step. If the log's node was checked too, the answer for that node follows.
func (f File) writeLog(p *page.Page, o Options) {
	log := logObjectOf(f.Log, o)
	if log.UnknownError != nil {
		f.writeUnknownError(p, log.UnknownError)
	} else if len(log.Messages) == 0 {
		f.writeNoMessage(p)
	}
	for i, m := range log.Messages[:min(len(log.Messages), maxMessages)] {
		if i > 0 || log.UnknownError != nil {
			p.Line()
		}
		f.writeKnownMessage(p, f.Log.Findings[i], m, o) // logObjectOf makes one message of each finding, in order
	}
	if more := len(log.Messages) - maxMessages; more > 0 {
		p.Line()
		p.Prose(words.Count(more, "older message is", "older messages are") + " left out; -o json lists up to 100.")
	}
	if f.LogNode != nil {
		f.writeNodeOfLog(p)
	}
}

// writeKnownMessage explains one message of the log f. m is the printable form of found, with secrets masked.
func (f File) writeKnownMessage(p *page.Page, found *logscan.Finding, m messageObject, o Options) {
	style := page.Caution
	if isFault(found) {
		style = page.Bad
	}
	var next string
	if found.Resolved && f.LogNode == nil { // a log cannot show that all is well now
		next = "to confirm that the problem is gone, run on the node: sudo ckpt verify"
	} else {
		next = f.commandForLogNode(m.Next, o)
	}
	headline, errorText := splitAnswer(found, m)
	p.Answer(style, headline,
		page.Row{Label: "error", Text: errorText},
		page.Row{Label: "cause", Text: m.Cause},
		page.Row{Label: "next", Text: next},
		page.Row{Label: "then", Text: commandToDeleteRejectedPods(found)},
		page.Row{Label: "log", Text: m.Text},
		f.seenRow(found), noteIf(m.Cut, truncatedNote), maskNote(m.Text+errorText))
}

// ckptCommand matches "sudo ckpt" and the name of the subcommand, at the start of a suggested command.
var ckptCommand = regexp.MustCompile(`^sudo ckpt \w+`)

// commandForLogNode adapts a suggested ckpt command, such as "sudo ckpt verify", to the node that the log f is from.
// Commands of other programs are returned unchanged.
//
// If that node was not checked, the user may be reading the log elsewhere, so the command gets the comment "# on the
// node". If the node was checked, the command gets the flags that locate it. In that case, a bare command such as
// "sudo ckpt verify" gives "", because ckpt explain prints the node's answer below the log's messages anyway.
func (f File) commandForLogNode(command string, o Options) string {
	ckptPrefix := ckptCommand.FindString(command)
	switch {
	case ckptPrefix == "":
		return command
	case f.LogNode == nil:
		return command + "    # on the node"
	case ckptPrefix == command: // it has no arguments
		return ""
	}
	return command + o.rootFlag() + o.Asked.Flags
}

// verifyCommandForLogNode returns the command that checks the node that the log f is from. It returns "" if that node
// was already checked.
func (f File) verifyCommandForLogNode() string {
	return f.commandForLogNode("sudo ckpt verify", Options{}) // a command without arguments never gets flags from Options
}

// failureSentence returns the first line of the answer for a fatal error in a log that ckpt has no explanation for.
func failureSentence(e *logscan.Finding) string {
	switch {
	case e.Entry.Rank == message.Reasonless: // the log only says that the kubelet exited
		return "the kubelet exited, and ckpt finds no reason in this text."
	case e.Unattributed:
		return "the text has a fatal error, but the error may not come from the kubelet."
	case e.Cut:
		return "the kubelet failed, and the line with the reason is truncated."
	}
	return "the kubelet failed with an error that ckpt does not know."
}

const truncatedNote = "the text is truncated; journalctl --no-pager and systemctl status --full print whole lines"

// noteIf returns a "note" row with text if applies is true. Otherwise it returns an empty row, which is not printed.
func noteIf(applies bool, text string) page.Row {
	if !applies {
		return page.Row{}
	}
	return page.Row{Label: "note", Text: text}
}

// maskNote returns a note about --show-secrets if quote has masked words. Otherwise it returns an empty row, which is
// not printed.
func maskNote(quote string) page.Row {
	return noteIf(strings.Contains(quote, secret.Hidden), "words that may be secret are masked; --show-secrets shows them")
}

// whereKubeletLogsNote says where to find the kubelet's log. It is for input that lacks the kubelet's own lines.
const whereKubeletLogsNote = "journalctl -u kubelet shows the kubelet's log. With k3s, use -u k3s or -u k3s-agent. " +
	"With RKE2, read /var/lib/rancher/rke2/agent/logs/kubelet.log"

// writeUnknownError writes e, a fatal error in the log f that is not among the messages that ckpt knows. It suggests
// ckpt verify, unless the error may come from a program other than the kubelet, or the node's answer follows anyway.
func (f File) writeUnknownError(p *page.Page, e *errorObject) {
	found := f.Log.Unknown
	next := ""
	// Unattributed says that the log does not show whether the kubelet or another program wrote the error.
	if !found.Unattributed {
		next = f.verifyCommandForLogNode()
	}
	lacksReason := found.Entry.Rank == message.Reasonless // the log only says that the kubelet exited
	p.Answer(page.Caution, e.Answer,
		page.Row{Label: "next", Text: next},
		page.Row{Label: "log", Text: e.Text},
		f.seenRow(found),
		noteIf(lacksReason, whereKubeletLogsNote),
		noteIf(e.Cut || f.Log.Cut, truncatedNote),
		maskNote(e.Text))
}

// writeNoMessage writes that the log has no known error. For a short paste it also explains the harmless messages in
// it.
func (f File) writeNoMessage(p *page.Page) {
	var sentence string
	switch {
	case f.Log.Lines == 0 && !pipename.Is(f.Name):
		sentence = "the file is empty."
	case f.Log.Lines == 0:
		sentence = "empty; the command before the pipe printed nothing."
	case f.Log.NoEntries:
		sentence = "the journal has no entries for that unit or time."
	case !f.Log.IsLog:
		sentence = "the text does not look like a log, and has no known error, so ckpt cannot tell what happened."
	default:
		lines := words.Count(f.Log.Lines, "line", "lines")
		sentence = "no known error about state files, CPUs, memory, devices or claims in " + lines + "."
	}
	p.Answer(page.Caution, DisplayName(f.Name)+": "+sentence,
		page.Row{Label: "next", Text: f.verifyCommandForLogNode()},
		noteIf(f.Log.NoEntries, whereKubeletLogsNote), noteIf(f.Log.Cut, truncatedNote))
	const maxPastedLines = 50 // in a longer log, harmless messages are just noise
	if f.Log.Lines <= maxPastedLines {
		for _, m := range f.Log.Harmless {
			p.Rows(page.Row{Label: "note", Text: m.Entry.Say(nil) + "; " + m.Entry.Cause})
		}
	}
}

// seenRow returns a "seen" row with how often a message appears in the log, and where and when it last does. The row
// is empty for a single message without a time in a log of a few lines.
func (f File) seenRow(m *logscan.Finding) page.Row {
	const fewLines = 5
	if f.Log.Lines <= fewLines && m.Count == 1 && m.Newest.Time == "" {
		return page.Row{}
	}
	text := fmt.Sprint("in line ", m.Newest.Line)
	if m.Newest.Time != "" {
		text += ", " + m.Newest.Time
	}
	if m.Newest.Host != "" {
		text += " on " + m.Newest.Host
	}
	if m.Count > 1 {
		text = words.Count(m.Count, "time", "times") + ", last " + text
	}
	return page.Row{Label: "seen", Text: text}
}
