// Package logscan finds the known messages of package message (the catalogue) in a text. The text can be the log of a kubelet or a
// DRA driver, a pasted line, or kubectl's output about pods and events.
//
// The scanner first joins lines into records, and removes prefixes, line wrapping and export formats. A record matches a message
// only if it contains all of the message's words, and comes from a program that can log that message. Whether a problem has been
// resolved since is decided by times and hosts, never by the order of lines. A mangled log therefore gives the same answer as the
// clean log, or a less certain one.
//
// The scanner reads a stream in bounded memory and linear time. All text that it returns comes from the input, so it is untrusted
// and may contain secrets.
package logscan

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"strconv"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// Report is what was found in a log or in kubectl's output.
type Report struct {
	Lines int
	// IsLog is set if the text has a known message, or lines as a log or kubectl prints them.
	IsLog bool
	// NoEntries is set if journalctl printed "-- No entries --". Cut is set if the line of an error is truncated.
	NoEntries, Cut bool
	// Findings are the known messages, the newest first. Each is listed once per host.
	Findings []*Finding
	// Harmless are the messages that only look like faults.
	Harmless []*Finding
	// Dropped is set if there were too many findings, so that older ones were left out.
	Dropped bool
	// Unknown is the last failure of rank Unknown or Reasonless, unless the kubelet has started or failed since.
	Unknown *Finding
}

// Finding is a message that occurs in the scanned text, with all its repetitions.
type Finding struct {
	Entry  *message.Entry
	Effect message.Effect
	// Quote is the message as the text has it, and Values are the CPUs, amounts and names in it.
	Quote  string
	Values message.Values
	// Pods are those that it is about, as namespace/name or by name alone. MorePods is set if there are more than these.
	Pods     []string
	MorePods bool
	Count    int
	Newest   Place
	// Resolved is set if the kubelet, or the pods which it held up, are known to have started since.
	Resolved bool
	// Cut is set if the line is truncated, and the complete line would give more information.
	Cut bool
	// Unattributed is set if other programs use its words too, and the text does not say who wrote them.
	Unattributed bool

	// newestFor has the newest place for each of Pods.
	newestFor map[string]Place
	// isVague is set if no line had both the cause and all values.
	isVague bool
	// isSummary is set if systemd only says that the unit has failed, which any other failure in the text explains.
	isSummary bool
	// isUnordered is set if Newest is in doubt, for lack of times.
	isUnordered bool
}

// Limits of a report, and of each map of a scanner.
const maxFindings, maxPods, maxTracked = 100, 10, 10_000

// Read scans a log, a pasted line or kubectl's output to its end, and reports the known messages in it. If reading
// fails, it returns the error together with what it has found so far.
func Read(in io.Reader) (*Report, error) {
	s := scanner{findings: map[string]*Finding{}, starts: newest{}, denials: newest{}}
	var err error
	s.Lines, err = readRecords(in, s.add)
	s.conclude()
	return &s.Report, err
}

// scanner builds a Report from the records of a log, which it takes one at a time.
type scanner struct {
	Report
	subject subject
	// findings maps a key that all repetitions of a message share to its finding.
	findings map[string]*Finding
	// starts records when each pod started, by name, and when the kubelet started, under "". denials records denied admissions, by
	// the kubelet's process ID and the pod's UID.
	starts, denials newest
}

// newest records the latest place of some events, by origin and name. It is cleared if it grows too large.
type newest map[string]Place

// add records an event at p, and returns the latest place of that event so far.
func (n newest) add(name string, p Place) Place {
	if len(n) >= maxTracked {
		clear(n)
	}
	if old, found := n[p.origin+name]; !found || p.compare(old) < 0 {
		n[p.origin+name] = p
	}
	return n[p.origin+name]
}

// hasAfter reports whether the event with this name is known to have happened after p, on the same host or in the same log.
func (n newest) hasAfter(name string, p Place) bool { return n[p.origin+name].isAfter(p) }

var (
	logOrKubectl = regexp.MustCompile(`(?m)^\s*(` + timePattern + `|Events:|QoS Class:|(NAMESPACE +)?(LAST SEEN +TYPE|NAME +READY +STATUS))` +
		`|\b(Warning|Normal) +[A-Z]\w+ +(\d+[smhd]|\w+/)`)
	noEntries    = regexp.MustCompile(`(?m)^-- No entries --`)
	startedEvent = regexp.MustCompile(`\bNormal +Started `)
)

// add notes what one record shows: a start, known messages, or else a failure that the catalogue lacks.
func (s *scanner) add(r *record) {
	if r.level == 0 { // no severity, so it may be kubectl's or journalctl's own output
		s.subject.follow(r)
		s.NoEntries = s.NoEntries || noEntries.Match(r.text)
	}
	s.IsLog = s.IsLog || s.NoEntries || r.level != 0 || len(r.prefix) > 0 || logOrKubectl.Match(r.text)
	s.addStart(r)
	matches := findMatches(r.letters)
	if matches == nil && r.isRoutine() {
		return
	}
	who, isFatal := r.speaker()
	s.Cut = s.Cut || ((r.level == 'E' || isFatal) && r.isCut)
	s.IsLog = s.IsLog || (isFatal && (who == kubelet || matches != nil))
	chosen := r.choose(matches, who, isFatal)
	for _, m := range chosen {
		s.addMessage(r, m, who)
	}
	if chosen == nil {
		s.addFailure(r, who, isFatal)
	}
}

// podOf returns the pod that a record is about, or "".
func (s *scanner) podOf(r *record) string {
	if pod := r.pod(); pod != "" {
		return pod
	}
	return s.subject.podOf(r)
}

// addStart notes the start of a kubelet or of a pod. The plugin manager is the first thing that a kubelet starts once
// its managers have accepted their files; "Started kubelet" comes before they read them.
func (s *scanner) addStart(r *record) {
	switch {
	case r.has("startingkubeletpluginmanager"):
		s.starts.add("", r.place())
	case r.has("observedpodstartupduration"), r.has("typecontainerstarted"), r.level == 0 && startedEvent.Match(head(r.text)):
		if pod := s.podOf(r); pod != "" {
			s.starts.add(pod, r.place())
		}
	}
}

// addMessage records a match as a finding. It adds the pod of the record, unless the message is about the kubelet as a whole.
func (s *scanner) addMessage(r *record, m match, who speaker) {
	f := r.read(m)
	f.Newest = r.place()
	f.Unattributed = m.entry.Rank == message.Common && who != kubelet && r.isOnly(m)
	pod := ""
	if m.effect != message.Stops && m.effect != message.Ignores {
		pod = s.podOf(r)
	}
	if m.effect == message.Rejects {
		s.classifyDenial(r, &f)
	}
	s.IsLog = true
	s.addFinding(f, pod)
}

var (
	resizeSign = regexp.MustCompile(`\boperation"?[=:]"(resize|update)"|Resize cannot be accommodated` +
		`|Pod resize \w+:|Resize(Deferred|Infeasible)|"PodResizePending"|reason"?: "?(Deferred|Infeasible)\b`)
	klogProcess = regexp.MustCompile(`^\S+ \S+ +(\d+) `)
	podUID      = regexp.MustCompile(`\bpodUID"?[=:]"([0-9a-f-]{32,36})"`)
)

// classifyDenial distinguishes a rejected pod from a resize that has to wait. A kubelet sends both through the same admission, and
// its log says which it was only from 1.36 on. A rejection is final, while a resize is retried, so a repeated denial means a resize.
func (s *scanner) classifyDenial(r *record, f *Finding) {
	isResize := resizeSign.Match(r.text)
	isAmbiguous := !r.has("operationadd") && (r.has("podadmissiondenied") || r.has("predicatefailedonpod"))
	if uid := find(podUID, r.text); isAmbiguous && uid != "" {
		name := find(klogProcess, head(r.text)) + uid
		lastDenial := s.denials[f.Newest.origin+name]
		// The same kubelet process has denied this pod at another time too.
		isResize = isResize || f.Newest.isAfter(lastDenial) || lastDenial.isAfter(f.Newest)
		f.Newest = s.denials.add(name, f.Newest)
	}
	if isResize {
		*f = Finding{Entry: &message.ResizeWaits, Effect: message.Harmless, Newest: f.Newest}
	} else if isAmbiguous && (f.Cut || mayBeResize(f.Values)) {
		f.Effect = message.MayReject
	}
}

// mayBeResize reports whether the values of a message about a shortage could come from a resize instead of a new pod. Only CPU and
// memory can be resized. A resize beyond the node's whole capacity is refused with a different message.
func mayBeResize(values message.Values) bool {
	requested, _ := strconv.ParseInt(values["requested"], 10, 64)
	capacity, err := strconv.ParseInt(values["capacity"], 10, 64)
	exceedsNode := err == nil && requested > capacity
	return (values["resource"] == "cpu" || values["resource"] == "memory") && !exceedsNode
}

// fatalText finds a fatal error after klog's header, and before a stack, the usage or the other fields of an export.
var fatalText = regexp.MustCompile(`(?s)^(?:[IWEF]\d{4} [\d:.]+ +\d+ \S+\] (.*?)(?:\n\n|", ?"[\w.@]+":|$)|(.*?)(?:\n\n|\n\[signal|$))`)

// addFailure records a finding if r, which has no known message, still shows that the kubelet has failed: as a notice of its exit,
// as a failed systemd unit, or as a fatal error. who is the program that wrote r, and isFatal is set if r is the error with which
// that program ended.
func (s *scanner) addFailure(r *record, who speaker, isFatal bool) {
	f := Finding{Entry: &message.UnknownFailure, Effect: message.Stops, Unattributed: who != kubelet, isVague: true}
	switch {
	case who != kubectl && r.has("kubelet") && exitNotice.Match(r.text):
		f.Quote = shorten(string(exitNotice.Find(r.text)), maxQuote)
		f.Unattributed = false
		if !r.has("failedatstep") { // with which systemd says why it could not run the kubelet
			f.Entry = &message.NoReason
		}
	case who != kubectl && r.has("kubeletservice") && r.unitFailure() != "":
		f.Entry = &message.NoReason
		f.Quote = r.unitFailure()
		f.Unattributed = false
		f.isSummary = true
		s.IsLog = true
	case isFatal && who != otherProgram:
		m := fatalText.FindStringSubmatch(string(r.text))
		f.Quote = shorten(m[1]+m[2], maxQuote)
		f.Cut = r.isCut && !r.has("goroutine") // a stack trace has "..." for arguments, which is not a cut
	default:
		return
	}
	f.Newest = r.place()
	s.addFinding(f, "")
}

// addFinding records seen, one occurrence of a message, about a pod or about none if pod is "". Occurrences with the same meaning
// on the same host are counted in one finding. The finding quotes the newest occurrence, but prefers any complete occurrence to a
// vague one, which lacks the cause or some of its values.
func (s *scanner) addFinding(seen Finding, pod string) {
	key := fmt.Sprintln(seen.Entry.ID, seen.Effect, seen.Unattributed, seen.isSummary, seen.Newest.Host, seen.Entry.Say(seen.Values))
	f := s.findings[key]
	if f == nil {
		s.makeRoom()
		f = &seen
		f.newestFor = map[string]Place{}
		s.findings[key] = f
	}
	_, isOrdered := seen.Newest.since(f.Newest)
	f.isUnordered = f.isUnordered || !isOrdered || seen.Newest.origin != f.Newest.origin
	isNewer := seen.Newest.compare(f.Newest) < 0
	isMoreComplete := f.isVague && !seen.isVague
	if isMoreComplete || (isNewer && seen.isVague == f.isVague) {
		f.Quote, f.Values, f.Cut, f.isVague = seen.Quote, seen.Values, seen.Cut, seen.isVague
	}
	if isNewer {
		f.Newest = seen.Newest
	}
	f.Count++
	switch old, isListed := f.newestFor[pod]; {
	case pod == "", isListed && old.compare(seen.Newest) < 0: // no pod, or a newer place is known for it
	case isListed || len(f.newestFor) < maxPods:
		f.newestFor[pod] = seen.Newest
	default:
		f.MorePods = true
	}
}

// makeRoom drops one finding if the limit is reached. It drops the oldest one that does not stop the kubelet, or the oldest of all
// if they all do.
func (s *scanner) makeRoom() {
	if len(s.findings) < maxFindings {
		return
	}
	all := s.sorted()
	oldest := all[len(all)-1]
	for _, f := range all {
		if f.Effect != message.Stops {
			oldest = f
		}
	}
	maps.DeleteFunc(s.findings, func(_ string, f *Finding) bool { return f == oldest })
	s.Dropped = true
}
