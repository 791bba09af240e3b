package logscan

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// This file tells a rejected pod from a resize that has to wait. A kubelet puts both through the same admission, and
// only from 1.36 does "Pod admission denied" say which it was. For older ones the rest of the kubelet's run decides.

// verdict says whether the kubelet denied a whole pod or only its resize, or that the log does not show which.
type verdict int

const (
	undecided verdict = iota
	ofPod
	ofResize
)

// denial is a log message that denies admission to a pod or to its resize. It is kept until later lines have had the
// chance to show which of the two it was.
type denial struct {
	sighting
	verdict verdict
	// fallback applies if nothing else does.
	fallback verdict
	uid      string
	// isPreliminary is set for the line that comes before "Pod admission denied" and gives the same cause.
	isPreliminary bool
	// isDeleted is set once the pod has been deleted, which explains why its containers are killed.
	isDeleted bool
	isKilled  bool
}

// A loopStep is what the kubelet's sync loop does, as it logs from -v=2. It admits a pod only while it adds it.
type loopStep int

const (
	stepUnknown loopStep = iota
	// addingKnownPods is a source's first list. Its pods may run already, with a resize pending.
	addingKnownPods
	addingNewPods
	notAdding
)

// run is what the log of one kubelet process has shown so far about the admission of its pods.
type run struct {
	process string
	denials []*denial
	step    loopStep
	// added is the last line with which pods were added.
	added []byte
	// hasAPIPods is set once the first list of the API server has been added.
	hasAPIPods bool
	// uids are by namespace/name. The line about a pod's start has only its name, which a later pod may have too.
	uids map[string]string
	// admitted has the UIDs of pods that were admitted in this run, and firstDenials the header of each one's first denial.
	admitted     map[string]bool
	firstDenials map[string]string
}

// maxTracked bounds each collection of a run.
const maxTracked = 2000

var (
	admissionDenied = []byte("Pod admission denied")
	predicateFailed = []byte(`Predicate failed on Pod"`)
	runStarted      = []byte(`"Started kubelet"`)
	syncLoop        = []byte(`"SyncLoop `)
	volumeOfPod     = []byte("VerifyControllerAttachedVolume started")
	containerKilled = []byte("Killing container with a grace period")

	rejectionSign = regexp.MustCompile(`\boperation"?[=:]"add"|Pod was rejected`)
	resizeSign    = regexp.MustCompile(`\boperation"?[=:]"(resize|update)"|Resize cannot be accommodated` +
		`|Pod resize \w+:|Resize(Deferred|Infeasible)|"PodResizePending"`)
	// pendingReason is the field that follows the message of a pod's condition PodResizePending.
	pendingReason = regexp.MustCompile(`^\s*"?reason"?: "?(Deferred|Infeasible)\b`)
	apiSource     = regexp.MustCompile(`\bsource"?[=:]"api"`)
	podUID        = regexp.MustCompile(`(?:\bpodUID"?[=:]|\(UID: )"([0-9a-f-]{32,36})"`)
	klogProcess   = regexp.MustCompile(`[IWEF]\d{4} [\d:.]+ +(\d+) `)
)

func (r *record) has(text []byte) bool { return bytes.Contains(r.text, text) }

// find returns the text of the first capture group of a regular expression in the record, or "" if it does not match.
func (r *record) find(pattern *regexp.Regexp) string {
	if m := pattern.FindSubmatch(r.text); m != nil {
		return string(m[1])
	}
	return ""
}

// followRun updates what is known of the current kubelet process from a record: a pending resize, the start of a new
// kubelet, the step of the sync loop, a pod's UID, or a pod that has started or is being killed. These facts later tell
// a rejected pod from a denied resize.
func (s *scanner) followRun(r *record) {
	switch {
	case r.level == 0 && len(s.run.denials) > 0 && pendingReason.Match(r.text):
		if last := s.run.denials[len(s.run.denials)-1]; areNear(last.place.Line, r.line) {
			last.verdict = cmp.Or(last.verdict, ofResize)
		}
	case r.level != 'I': // the lines below are all of level info
	case r.has(runStarted):
		s.endRun()
	case r.has(syncLoop) && !s.isBackwards():
		s.runOf(r).followLoop(r)
	case r.has(volumeOfPod):
		setBounded(&s.runOf(r).uids, r.pod(), r.find(podUID))
	case r.has(podStarted) && !s.isBackwards():
		run := s.runOf(r)
		setBounded(&run.admitted, run.uids[r.pod()], true)
	case r.has(containerKilled) && !s.isBackwards():
		uid := r.find(podUID)
		for _, d := range s.runOf(r).denials {
			if uid != "" && d.uid == uid && !d.isDeleted {
				d.isKilled = true
			}
		}
	}
}

// followLoop reads a "SyncLoop" line of the kubelet. It notes whether the kubelet is now adding pods, and which ones,
// and marks the denials of any pods that the line deletes.
func (u *run) followLoop(r *record) {
	switch {
	case r.has([]byte("SyncLoop ADD")):
		isFromAPI := apiSource.Match(r.text)
		u.step, u.added = addingKnownPods, append(u.added[:0], r.text...)
		if isFromAPI && u.hasAPIPods {
			u.step = addingNewPods
		}
		u.hasAPIPods = u.hasAPIPods || isFromAPI
	case u.step != stepUnknown: // without any ADD, the log may have been filtered
		u.step = notAdding
	}
	if r.has([]byte("SyncLoop DELETE")) || r.has([]byte("SyncLoop REMOVE")) {
		for _, d := range u.denials {
			d.isDeleted = d.isDeleted || listsPod(r.text, d.pod)
		}
	}
}

// setBounded sets an entry in a map, which it creates if needed, unless key is empty. A map that has reached maxTracked
// entries is emptied first, to bound memory.
func setBounded[V any](m *map[string]V, key string, value V) {
	if *m == nil || len(*m) >= maxTracked {
		*m = map[string]V{}
	}
	if key != "" {
		(*m)[key] = value
	}
}

// runOf returns the state of the kubelet process that logged a record. If that is a new process, it first ends the
// previous one's run, since the line about the new kubelet's start may have been filtered out.
func (s *scanner) runOf(r *record) *run {
	if process := r.find(klogProcess); process != s.run.process {
		s.endRun()
		s.run.process = process
	}
	return &s.run
}

// addDenial stores a sighting of a message that denies admission, with what is known so far on whether it is about the
// pod or its resize. settleDenials turns it into a finding later.
func (s *scanner) addDenial(r *record, seen sighting) {
	d := &denial{sighting: seen, fallback: ofPod, isPreliminary: r.has(predicateFailed)}
	switch {
	case rejectionSign.Match(r.text):
		d.verdict = ofPod
	case resizeSign.Match(r.text):
		d.verdict = ofResize
	}
	if d.isPreliminary || r.has(admissionDenied) {
		run := s.runOf(r)
		d.verdict = cmp.Or(d.verdict, run.verdictByLoopStep(d.pod))
		if !d.isPreliminary {
			run.noteFinalDenial(r, d)
		}
		if mayBeResize(d.values) || s.resizing[d.uid] {
			d.fallback = undecided
		}
	} else {
		s.run.decideEarlierDenial(d)
	}
	s.run.denials = append(s.run.denials, d)
	if len(s.run.denials) >= maxTracked {
		s.settleDenials()
	}
}

// verdictByLoopStep tells by what the sync loop is doing whether a denial is of the pod or of its resize. A kubelet
// admits a pod only while it adds it.
func (u *run) verdictByLoopStep(pod string) verdict {
	switch {
	case u.step == addingNewPods && listsPod(u.added, pod): // another pod's resize may be retried meanwhile
		return ofPod
	case u.step == notAdding:
		return ofResize
	}
	return undecided
}

// noteFinalDenial handles the line "Pod admission denied". It drops the pod's earlier lines that gave the same cause,
// and sets the denial's pod UID. A pod that is denied a second time counts as admitted: a rejection is final, while a
// resize is tried again.
func (u *run) noteFinalDenial(r *record, d *denial) {
	u.denials = slices.DeleteFunc(u.denials, func(other *denial) bool { return other.isPreliminary && other.pod == d.pod })
	d.uid = r.find(podUID)
	// A line that is only repeated has the same time in its header.
	header, _, _ := bytes.Cut(r.text[max(0, findKlogHeader(r.text)):], admissionDenied)
	header = header[:min(len(header), maxPrefix)]
	if first, found := u.firstDenials[d.uid]; !found {
		setBounded(&u.firstDenials, d.uid, string(header))
	} else if first != string(header) {
		setBounded(&u.admitted, d.uid, true)
	}
}

// mayBeResize reports whether a shortage can be that of a resize: it is of CPU or memory, and within the node's
// capacity. A resize that exceeds the whole node is refused in other words.
func mayBeResize(values message.Values) bool {
	requested, _ := strconv.ParseInt(values["requested"], 10, 64)
	capacity, err := strconv.ParseInt(values["capacity"], 10, 64)
	exceedsNode := err == nil && requested > capacity
	return (values["resource"] == "cpu" || values["resource"] == "memory") && !exceedsNode
}

// decideEarlierDenial gives the pod's most recent ambiguous denial the verdict of a later one, unless it has a verdict
// already. The later denial comes from an event, a status or a verbose line, which shows whether the pod or its resize
// was denied.
func (u *run) decideEarlierDenial(later *denial) {
	for _, other := range slices.Backward(u.denials) {
		if later.pod != "" && other.pod == later.pod && other.fallback == undecided {
			other.verdict = cmp.Or(other.verdict, later.verdict, later.fallback)
			return
		}
	}
}

// verdictOn returns a denial's own verdict, or else infers one: an admitted pod can only have been denied a resize, and
// a pod whose containers were then killed was rejected.
func (u *run) verdictOn(d *denial) verdict {
	switch {
	case d.verdict != undecided:
		return d.verdict
	case u.admitted[d.uid]:
		return ofResize
	case d.isKilled:
		return ofPod
	}
	return d.fallback
}

// settleDenials turns the denials that were held back into findings: a denied resize is harmless, and an undecided
// denial is MayReject. It remembers for later runs which pods may have a resize pending.
func (s *scanner) settleDenials() {
	for _, d := range s.run.denials {
		outcome := s.run.verdictOn(d)
		setBounded(&s.resizing, d.uid, outcome != ofPod)
		switch outcome {
		case ofResize:
			d.sighting = sighting{entry: &resizeWaits, effect: message.Harmless, place: d.place, isSpecific: true}
		case undecided:
			d.effect = message.MayReject
		}
		s.addFinding(d.sighting)
	}
	s.run.denials = nil
}

var resizeWaits = message.ResizeWaits()

// endRun reports the denials of the current run, and begins an empty one.
func (s *scanner) endRun() {
	s.settleDenials()
	s.run = run{}
}
