// Package logscan finds the messages of the catalogue in what people have at hand: the log of a kubelet or a DRA
// driver, a pasted line, or what kubectl prints of pods and events.
//
// It reads klog, JSON and logrus behind any prefix, with any depth of quoting, and lines that are wrapped or cut
// short. It reads a stream in bounded memory, and in time in proportion to its length. All text that it returns
// comes from the input, so it is untrusted and may have secrets.
package logscan

import (
	"bytes"
	"cmp"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// Report is the known messages that were found in a log or in kubectl's output, and any fatal error that is not known.
type Report struct {
	Lines int
	// IsLog is set if the text has a known message, or lines as a log or kubectl prints them.
	IsLog bool
	// Findings are the known messages, the newest first and each once.
	Findings []*Finding
	// Harmless are the messages that only look like faults.
	Harmless []*Finding
	// Dropped is set if there were too many, so that older ones are missing.
	Dropped bool
	// Unknown is the last fatal error, if it is not in the catalogue and no kubelet has started since.
	Unknown *UnknownError
}

// Finding is a message of the catalogue that occurs in the scanned text, with all its repetitions.
type Finding struct {
	Entry  *message.Entry
	Effect message.Effect
	// Text is the wording that was found, and Values are the CPUs, amounts and names in it.
	Text   message.Text
	Values message.Values
	// Pods are those that it is about, as namespace/name or by name alone. MorePods is set if there are more than these.
	Pods     []string
	MorePods bool
	Count    int
	Newest   Place
	// Resolved is set if the log shows that the kubelet or the pods which it held up have started since.
	Resolved bool

	first, last Place
	// waiting are those of Pods that have not started after the message.
	waiting []string
	// vague is set if no line had both the cause and all values.
	vague bool
}

// UnknownError is a fatal error that the catalogue does not have.
type UnknownError struct {
	Text string
	// OfKubelet is set if the line shows that it is from a kubelet.
	OfKubelet bool
	Place

	// guessed is set if only systemd says that the kubelet has failed.
	guessed bool
}

// Place is the line and the time of a message in the scanned text.
type Place struct {
	Line int
	// Time is in the words of the log; "" if the line has none.
	Time string

	age time.Duration // of an event
}

// Limits of a report.
const maxFindings, maxPods = 100, 10

// Read scans a log, a pasted line or kubectl's output to its end, and reports the known messages in it. If reading
// fails, it returns the error together with what it has found so far.
func Read(in io.Reader) (*Report, error) {
	s := scanner{findings: map[findingKey]*Finding{}}
	lines, err := readRecords(in, s.add)
	s.report.Lines = lines
	s.endRun()
	s.conclude()
	return &s.report, err
}

// scanner builds a Report from the records of a log, which it takes one at a time.
type scanner struct {
	report   Report
	matcher  matcher
	subject  subject
	run      run
	findings map[findingKey]*Finding
	// resizing has the UIDs of pods that may have a resize pending from an earlier run. The next kubelet tries that
	// at once, and can deny it for any reason, such as a device plugin that has yet to register.
	resizing map[string]bool

	// The first and the last of each are kept, because only the end shows whether the log runs backwards.
	starts  firstAndLast[int] // the lines at which a kubelet has started all its managers
	unknown firstAndLast[*UnknownError]
	// lastError is the last error since a start, fatal or not; its line is 0 if there is none.
	lastError record

	// forwards is how many more records are later than their predecessor than are earlier.
	forwards      int
	previousStamp []byte
}

// findingKey identifies a finding. Messages with the same entry, plain wording and effect count as repetitions of one.
type findingKey struct {
	id, says string
	effect   message.Effect
}

// firstAndLast keeps the first and the last value added. Which of them is the newer depends on whether the log runs
// backwards.
type firstAndLast[T comparable] struct{ first, last T }

func (f *firstAndLast[T]) add(value T) {
	f.first, f.last = cmp.Or(f.first, value), value
}

func (f *firstAndLast[T]) newest(backwards bool) T {
	if backwards {
		return f.first
	}
	return f.last
}

// managersStarted is the first thing that a kubelet logs once its managers have accepted their files. "Started
// kubelet" comes before they read them.
var managersStarted = []byte("Starting Kubelet Plugin Manager")

// podStarted is what a kubelet logs once all containers of a pod run.
var podStarted = []byte("Observed pod startup duration")

// kubectlOutput matches the headings of kubectl's events and pods.
var kubectlOutput = regexp.MustCompile(`(?m)^\s*(Events:|LAST SEEN +TYPE|NAME +READY +STATUS|QoS Class:)|\b(Warning|Normal) +[A-Z]\w+ +(\d+[smhd]|\w+/)`)

// add processes the next record of the log. It updates what is known of the log and the kubelet process, and records
// the known messages in it. If there are none, it looks for the start of a kubelet or pod, or for an unknown failure.
func (s *scanner) add(r *record) {
	s.followDirection(r)
	if r.level == 0 {
		s.subject.follow(r)
	}
	if !s.report.IsLog {
		s.report.IsLog = r.level != 0 || len(r.prefix) > 0 || kubectlOutput.Match(r.text)
	}
	s.followRun(r)
	matches := s.matcher.messagesIn(r)
	for _, m := range matches {
		if m.effect == message.Rejects {
			s.addDenial(r, s.sightingOf(r, m))
		} else {
			s.addFinding(s.sightingOf(r, m))
		}
	}
	switch {
	case len(matches) > 0:
		s.report.IsLog = true
		s.lastError.line = 0
	case bytes.Contains(r.text, managersStarted):
		s.starts.add(r.line)
		s.lastError.line = 0
	case bytes.Contains(r.text, podStarted):
		s.addPodStart(r.pod())
	default:
		s.followFailures(r)
	}
}

// followDirection counts a record's time as a vote on whether the log runs forwards or backwards.
func (s *scanner) followDirection(r *record) {
	if len(r.stamp) == 0 {
		return
	}
	if len(s.previousStamp) > 0 {
		s.forwards += bytes.Compare(r.stamp, s.previousStamp)
	}
	s.previousStamp = append(s.previousStamp[:0], r.stamp...)
}

func placeOf(r *record) Place {
	text, age := r.when()
	return Place{Line: r.line, Time: text, age: age}
}

// sighting is one occurrence of a catalogue message in a record, with its values, its place and its pod.
type sighting struct {
	entry      *message.Entry
	effect     message.Effect
	text       message.Text
	values     message.Values
	isSpecific bool
	place      Place
	pod        string // "" unless the message is about one
}

// sightingOf gathers what a record says about a match: its values and place, and the state file or pod that it is
// about.
func (s *scanner) sightingOf(r *record, m match) sighting {
	seen := sighting{entry: m.entry, effect: m.effect, text: m.text, values: s.matcher.valuesOf(m), isSpecific: m.isSpecific(), place: placeOf(r)}
	if strings.Contains(string(m.entry.Says), "{file}") {
		if file := s.matcher.stateFile(); file != "" {
			seen.values["file"] = file
		}
	}
	if m.effect == message.Rejects || m.effect == message.Blocks {
		seen.pod = cmp.Or(r.pod(), s.subject.pod)
	}
	return seen
}

// addFinding records a sighting as a new finding, or counts it as a repetition of a finding that says the same. A
// finding keeps the values of a complete message rather than those of a truncated or general one.
func (s *scanner) addFinding(seen sighting) {
	key := findingKey{seen.entry.ID, seen.entry.Say(seen.values), seen.effect}
	f := s.findings[key]
	if f == nil {
		s.makeRoom()
		f = &Finding{Entry: seen.entry, Effect: seen.effect, first: seen.place, vague: true}
		s.findings[key] = f
	}
	if f.vague || seen.isSpecific {
		f.Text, f.Values, f.vague = seen.text, seen.values, !seen.isSpecific
	}
	if f.Count == 0 || seen.place.age <= f.last.age {
		f.last = seen.place
	}
	f.Count++
	f.addPod(seen.pod)
}

// addPod lists a pod as affected and as waiting to start, even if it had started before. Beyond maxPods it only sets
// MorePods.
func (f *Finding) addPod(pod string) {
	switch {
	case pod == "" || slices.Contains(f.waiting, pod):
	case slices.Contains(f.Pods, pod):
		f.waiting = append(f.waiting, pod)
	case len(f.Pods) == maxPods:
		f.MorePods = true
	default:
		f.Pods, f.waiting = append(f.Pods, pod), append(f.waiting, pod)
	}
}

// addPodStart notes in all findings that a pod no longer waits.
func (s *scanner) addPodStart(pod string) {
	for _, f := range s.findings {
		f.waiting = slices.DeleteFunc(f.waiting, func(other string) bool { return other == pod })
	}
}

// makeRoom drops the oldest finding if there are too many. One that stops the kubelet goes last.
func (s *scanner) makeRoom() {
	if len(s.findings) < maxFindings {
		return
	}
	var oldest findingKey
	for key, f := range s.findings {
		if other := s.findings[oldest]; other == nil || s.isLessWorthKeeping(f, other) {
			oldest = key
		}
	}
	delete(s.findings, oldest)
	s.report.Dropped = true
}

// isLessWorthKeeping reports whether f should be dropped before the other: findings that stop the kubelet are kept
// longest, and otherwise the newer one.
func (s *scanner) isLessWorthKeeping(f, other *Finding) bool {
	if stops := f.Effect == message.Stops; stops != (other.Effect == message.Stops) {
		return !stops
	}
	return s.compareFindings(f, other) > 0
}
