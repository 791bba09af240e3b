// Package logscan finds the known messages of package message (the catalogue) in a text. The text can be the log of a kubelet or a
// DRA driver, a pasted line, or kubectl's output about pods and events.
//
// The scanner first joins lines into records, and removes prefixes, line wrapping and export formats. A record matches a message
// only if it contains all of the message's words, and comes from a program that can log that message. Whether a problem has been
// resolved since is decided by times and hosts. The order of lines only makes up for missing years. A mangled log therefore gives
// the same answer as the clean log, or a less certain one.
//
// The scanner reads a stream in bounded memory and linear time. All text that it returns comes from the input, so it is untrusted
// and may contain secrets.
package logscan

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Report is what was found in a log or in kubectl's output.
type Report struct {
	Lines int
	// IsLog is set if the text has a known message, or lines as a log or kubectl prints them.
	IsLog bool
	// NoEntries is set if journalctl printed "-- No entries --". Cut is set if the line of an error is truncated.
	NoEntries, Cut bool
	// Findings are the known messages, the newest first, but message.NoActuatedRecord last. Each is listed once per host.
	Findings []*Finding
	// Implied are the messages that are left out of Findings only because a line about memory totals explains them.
	// They tell a reader nothing new, but programs rely on their IDs.
	Implied []*Finding
	// Harmless are the messages that only look like faults.
	Harmless []*Finding
	// Dropped is set if there were too many findings, so that older ones were left out.
	Dropped bool
	// Unknown is the newest failure of the kubelet that the catalogue has no text for. It is nil if there is none, or if
	// the kubelet has since started, or failed with a known message.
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
	// Resolved is set if the failure is known to be over: the kubelet that it stopped, or each pod that it blocked, has
	// started since, or the kubelet no longer refuses the manifest.
	Resolved bool
	// Cut is set if the line is truncated, and the complete line would give more information.
	Cut bool
	// Unattributed is set if the message could be from another program, because nothing shows that the kubelet wrote it.
	Unattributed bool

	// first and last are the occurrences with the lowest and the highest line number.
	first, last Place
	// newestFor has the newest place for each of Pods.
	newestFor map[string]Place
	// isVague is set if every occurrence of the message lacks the cause of the failure, or some of the message's values.
	isVague bool
	// isSummary is set if systemd only says that the unit has failed, which any other failure in the text explains.
	isSummary bool
	// isBarePanic is set for the dereference of a nil pointer if no stack shows where that happened.
	isBarePanic bool
	// isUnordered is set if it is uncertain which occurrence is the newest, because their times cannot be compared.
	isUnordered bool
}

// These limits bound the scanner's memory.
const (
	maxFindings = 100    // in a report
	maxPods     = 10     // that one finding lists
	maxTracked  = 10_000 // starts, denials or activities
)

// Read scans a log, a pasted line or kubectl's output to its end, and reports the known messages in it. If reading
// fails, it returns the error together with what it has found so far.
func Read(in io.Reader) (*Report, error) {
	s := scanner{findings: map[string]*Finding{}, denials: latestEvents{}, activities: map[processDay]activity{}}
	var err error
	s.Lines, err = readRecords(in, s.add)
	s.conclude()
	return &s.Report, err
}

// scanner builds a Report from the records of a log, which it takes one at a time.
type scanner struct {
	Report
	subject  subject
	timeline timeline
	// findings maps a key that all repetitions of a message share to its finding.
	findings map[string]*Finding
	// The starts of pods are kept apart, because the many pods of a long log must not crowd out the kubelet.
	kubeletStarts, podStarts starts
	// denials records denied admissions, by the kubelet's process ID and the pod's UID.
	denials latestEvents
	// activities show whether a kubelet has stopped refusing a manifest.
	activities         map[processDay]activity
	hasRefusedManifest bool
}

// latestEvents records the latest place of some events, by origin and name. It is cleared if it grows too large.
type latestEvents map[string]Place

// add records that the event with this name happened at p. It returns the latest known place of that event, which is p
// unless a newer one was recorded before.
func (events latestEvents) add(name string, p Place) Place {
	if len(events) >= maxTracked { // forget everything rather than grow without bound
		clear(events)
	}
	key := p.origin + name
	if old, found := events[key]; !found || p.isNewerThan(old) {
		events[key] = p
	}
	return events[key]
}

// latest returns the latest known place of the event with this name, on the same host or in the same log as p. It
// returns the zero Place if there is none.
func (events latestEvents) latest(name string, p Place) Place { return events[p.origin+name] }

var (
	logOrKubectl = lazyregexp.New(`(?m)^\s*(` + timePattern + `|Events:|QoS Class:|(NAMESPACE +)?(LAST SEEN +TYPE|NAME +READY +STATUS))` +
		`|\b(Warning|Normal) +[A-Z]\w+ +(\d+[smhd]|\w+/)`)
	noEntries    = lazyregexp.New(`(?m)^-- No entries --`)
	startedEvent = lazyregexp.New(`\bNormal +Started `)
)

// add notes what one record shows: a start, known messages, or else a failure that the catalogue lacks.
func (s *scanner) add(r *record) {
	if r.severity == noSeverity { // it may be kubectl's or journalctl's own output
		s.subject.follow(r)
		s.NoEntries = s.NoEntries || noEntries().Match(r.text)
	}
	if !s.IsLog {
		s.IsLog = s.NoEntries || r.looksLikeLog()
	}
	s.timeline.follow(r)
	s.addStart(r)
	s.addActivity(r)
	matches := r.findMatches()
	if matches == nil && r.isRoutine() {
		return
	}
	who, isFatal := r.speaker()
	if isError := r.severity == 'E' || isFatal; isError && r.isTruncated {
		// The report notes that the log has a truncated error, whether or not that error is a known message.
		s.Cut = true
	}
	if isFatal && (who == kubelet || matches != nil) { // a pasted fatal error counts as a log, even without a header
		s.IsLog = true
	}
	chosen := r.choose(matches, who, isFatal)
	for _, m := range chosen {
		s.addMessage(r, m, who)
	}
	if chosen == nil {
		s.addFailure(r, who, isFatal)
	}
}

// looksLikeLog reports whether the record has the form in which a log or kubectl prints its lines.
func (r *record) looksLikeLog() bool {
	return r.severity != noSeverity || len(r.prefix) > 0 || logOrKubectl().Match(r.text)
}

// podOf returns the pod that a record is about: the one that it names, or else the one that kubectl is describing at
// this point. It returns "" if there is neither.
func (s *scanner) podOf(r *record) string {
	if pod := r.pod(); pod != "" {
		return pod
	}
	return s.subject.podOf(r)
}

// addStart records the time if r shows that the kubelet or a pod has started. A start resolves earlier failures.
func (s *scanner) addStart(r *record) {
	// A kubelet starts its plugin manager once its managers have accepted their files. "Started kubelet" proves less,
	// because it is logged before they read them.
	if r.hasWords("startingkubeletpluginmanager") {
		s.kubeletStarts.add(kubeletStart, s.timeline.place(r))
		return
	}
	if r.showsPodStart() {
		if pod := s.podOf(r); pod != "" {
			s.podStarts.add(pod, s.timeline.place(r))
		}
	}
}

// showsPodStart reports whether the record says that a pod has started, as an entry of the kubelet's log or as an event
// that kubectl prints.
func (r *record) showsPodStart() bool {
	if r.hasWords("observedpodstartupduration") || r.hasWords("typecontainerstarted") {
		return true
	}
	return r.severity == noSeverity && startedEvent().Match(head(r.text))
}

// addMessage records m, a known message in the record r, as a finding. who is the program that wrote the record.
func (s *scanner) addMessage(r *record, m match, who speaker) {
	f := r.read(m)
	f.Newest = s.timeline.place(r)
	// Other programs print a Common message too, and a line that was pasted alone may not show who wrote it.
	f.Unattributed = m.entry.Rank == message.Common && who != kubelet && r.isPastedAlone(m)
	pod := ""
	if isAboutKubelet := m.effect == message.Stops || m.effect == message.Ignores; !isAboutKubelet && !isAboutManifest(m) {
		pod = s.podOf(r)
	}
	// The device manager also allocates when the kubelet creates a container whose devices it does not know. The pod then waits.
	if f.Effect == message.Rejects && r.isErrorOfContainer(m) {
		f.Effect = message.Blocks
	}
	if f.Effect == message.Rejects {
		s.classifyDenial(r, &f)
	}
	s.IsLog = true
	s.hasRefusedManifest = s.hasRefusedManifest || isAboutManifest(m)
	s.addFinding(f, pod)
}

// isErrorOfContainer reports whether the words before m show that the kubelet could not create a container, in a log or an event.
func (r *record) isErrorOfContainer(m match) bool {
	comesAfter := func(letters string) bool { return bytes.HasSuffix(r.letters[:m.starts[0]], []byte(letters)) }
	return comesAfter("createcontainerconfigerror") || comesAfter("messageerror") || (comesAfter("error") && r.hasWords("warningfailed"))
}

var (
	resizeSign = lazyregexp.New(`\boperation"?[=:]"(resize|update)"|Resize cannot be accommodated` +
		`|Pod resize \w+:|Resize(Deferred|Infeasible)|"PodResizePending"|reason"?: "?(Deferred|Infeasible)\b`)
	klogProcess = lazyregexp.New(`^\S+ \S+ +(\d+) `)
	podUID      = lazyregexp.New(`\bpodUID"?[=:]"([0-9a-f-]{32,36})"`)
)

// classifyDenial corrects f, a finding that says a pod was rejected, if the record r may instead be about a resize that
// has to wait. A kubelet sends new pods and resizes through the same admission. Only from 1.36 on does its log say
// which of the two was denied.
//
// If the denial is certainly about a resize, f is replaced by a harmless finding. If it may be about either, the effect
// of f becomes MayReject.
func (s *scanner) classifyDenial(r *record, f *Finding) {
	saysResize := resizeSign().Match(r.text)
	saysNewPod := r.hasWords("operationadd")
	isAmbiguous := !saysNewPod && (r.hasWords("podadmissiondenied") || r.hasWords("predicatefailedonpod"))
	isRepeated := false
	if uid := firstGroup(podUID(), r.text); isAmbiguous && uid != "" {
		// Record the denial, and give f the time of the pod's newest denial. If f turns out to be about a resize,
		// keepUndecidedPods later drops the pod's denials that are not newer than f. With the newest time, it drops all of
		// them, even if the log has its newest line first.
		f.Newest, isRepeated = s.addDenial(r, uid, f.Newest)
	}
	if saysResize || isRepeated { // a rejection is final, while a resize is retried
		*f = Finding{Entry: &message.ResizeWaits, Effect: message.Harmless, Newest: f.Newest}
	} else if isAmbiguous && (f.Cut || mayBeResize(f.Values)) { // a truncated line may lack the values that mayBeResize needs
		f.Effect = message.MayReject
	}
}

// addDenial records that the kubelet process that wrote r denied the pod with this UID at place. It returns the newest
// known denial of that pod by that process. isRepeated is set if the denial that was recorded before has another time.
func (s *scanner) addDenial(r *record, uid string, place Place) (newest Place, isRepeated bool) {
	processAndPod := firstGroup(klogProcess(), head(r.text)) + uid
	recorded := s.denials.latest(processAndPod, place)
	// Compare in both directions, because a log may be sorted either way. Two lines with the same time are one denial.
	isRepeated = place.isAfter(recorded) || recorded.isAfter(place)
	return s.denials.add(processAndPod, place), isRepeated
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
var fatalText = lazyregexp.New(`(?s)^(?:[IWEF]\d{4} [\d:.]+ +\d+ \S+\] (.*?)(?:\n\n|", ?"[\w.@]+":|$)|(.*?)(?:\n\n|\n\[signal|$))`)

// survivablePanic is reported only if conclude replaces it by message.ResizeCrash.
var survivablePanic = message.Entry{ID: "panic", Rank: message.Unknown}

// addFailure records a finding if r, which has no known message, still shows that the kubelet has failed. The record
// may be a supervisor's notice that the kubelet has exited, systemd's notice that the unit has failed, or a fatal
// error. who is the program that wrote r, and isFatal is set if that program ended with it.
func (s *scanner) addFailure(r *record, who speaker, isFatal bool) {
	f := Finding{Entry: &message.UnknownFailure, Effect: message.Stops, isVague: true}
	f.isBarePanic = r.hasWords("nilpointerdereference") && !r.hasWords("goroutine")
	mayBeSupervisor := who != kubectl // such as systemd
	switch {
	case mayBeSupervisor && r.saysKubeletExited():
		f.Quote = shorten(string(exitNotice().Find(r.text)), maxQuote)
		if !r.hasWords("failedatstep") { // only systemd's "Failed at step" gives a reason
			f.Entry = &message.NoReason
		}
	case mayBeSupervisor && r.saysUnitFailed():
		f.Entry = &message.NoReason
		f.Quote = r.unitFailure()
		f.isSummary = true
		s.IsLog = true
	case isFatal && who != otherProgram: // the fatal error of a program that is, or may be, the kubelet
		f.Quote = shorten(r.fatalError(), maxQuote)
		f.Unattributed = who != kubelet
		f.Cut = r.isTruncated && !r.hasWords("goroutine") // a stack trace has "..." for arguments, which is not a cut
	case f.isBarePanic && who != otherProgram: // such as "Observed a panic", which a program may survive
		f.Quote = shorten(r.fatalError(), maxQuote)
		f.Entry = &survivablePanic
	default:
		return
	}
	f.Newest = s.timeline.place(r)
	const noPod = ""
	s.addFinding(f, noPod)
}

// saysKubeletExited reports whether the record is a notice from systemd or another supervisor that the kubelet has ended.
func (r *record) saysKubeletExited() bool { return r.hasWords("kubelet") && exitNotice().Match(r.text) }

// saysUnitFailed reports whether systemd says in the record that the kubelet's unit has failed or waits to be restarted.
func (r *record) saysUnitFailed() bool { return r.hasWords("kubeletservice") && r.unitFailure() != "" }

// fatalError returns the text of a record that is a fatal error, without klog's header before it or a stack trace after it.
func (r *record) fatalError() string {
	groups := fatalText().FindStringSubmatch(string(r.text)) // never nil, because the pattern matches any text
	afterKlogHeader, withoutHeader := groups[1], groups[2]   // at most one is set
	return afterKlogHeader + withoutHeader
}

// addFinding records seen, one occurrence of a message. pod is the pod that it is about, or "". Occurrences with the
// same meaning on the same host are counted in one finding.
func (s *scanner) addFinding(seen Finding, pod string) {
	host := seen.Newest.Host
	if isRoutine := seen.Effect == message.Harmless && seen.Entry.ID != message.ResizeWaits.ID; isRoutine {
		host = "" // every host logs such lines, and they must not crowd out the faults
	}
	key := fmt.Sprintln(seen.Entry.ID, seen.Effect, seen.Unattributed, seen.isSummary, host, seen.Entry.Say(seen.Values))
	f := s.findings[key]
	if f == nil {
		s.makeRoom()
		f = &seen // the first occurrence becomes the finding, and is counted below like any other
		f.first, f.newestFor = seen.Newest, map[string]Place{}
		s.findings[key] = f
	}
	f.addOccurrence(&seen)
	if pod != "" {
		f.addPod(pod, seen.Newest)
	}
}

// addOccurrence counts seen as one more occurrence of the message of f. The finding quotes the newest occurrence, but
// prefers any complete occurrence to a vague one, which lacks the cause or some values.
func (f *Finding) addOccurrence(seen *Finding) {
	_, timesAreComparable := seen.Newest.since(f.Newest)
	// Lines of another origin, such as another host, may have their times from another clock.
	if !timesAreComparable || seen.Newest.origin != f.Newest.origin {
		f.isUnordered = true // it is uncertain which occurrence is the newest
	}
	isNewer := seen.Newest.isNewerThan(f.Newest)
	isMoreComplete := f.isVague && !seen.isVague
	isAsComplete := f.isVague == seen.isVague
	if isMoreComplete || (isNewer && isAsComplete) {
		f.Quote, f.Values, f.Cut, f.isVague = seen.Quote, seen.Values, seen.Cut, seen.isVague
	}
	if isNewer {
		f.Newest = seen.Newest
	}
	f.last = seen.Newest
	f.Count++
}

// finalPlace returns the last occurrence of f in the direction of the log. Normally that is f.Newest. It is another one if rotated
// files are given newest first, or if an occurrence of last year looks newer.
func (f *Finding) finalPlace() Place {
	if f.first.follows(f.last) {
		return f.first
	}
	return f.last
}

// addPod records that the message of f was logged about a pod at place, and keeps the newest place for each pod. Once
// maxPods pods are listed, a further pod only sets MorePods.
func (f *Finding) addPod(pod string, place Place) {
	old, isListed := f.newestFor[pod]
	if isListed && old.isNewerThan(place) {
		return
	}
	if !isListed && len(f.newestFor) >= maxPods {
		f.MorePods = true
		return
	}
	f.newestFor[pod] = place
}

// makeRoom drops one finding if there are maxFindings already.
func (s *scanner) makeRoom() {
	if len(s.findings) < maxFindings {
		return
	}
	victim := s.leastImportantFinding()
	maps.DeleteFunc(s.findings, func(_ string, f *Finding) bool { return f == victim })
	s.Dropped = true
}

// leastImportantFinding returns the oldest finding that does not stop the kubelet, or the oldest of all if they all do.
// There must be at least one finding.
func (s *scanner) leastImportantFinding() *Finding {
	all := s.newestFirst()
	for _, f := range slices.Backward(all) {
		if f.Effect != message.Stops {
			return f
		}
	}
	return all[len(all)-1]
}
