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

// A verdict says what a denial was for.
type verdict int

const (
	undecided verdict = iota
	ofPod
	ofResize
)

// A denial is a message about admission that is held back until all that may explain it has been read.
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

// A run is what one kubelet process has shown of its pods.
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

// find returns what the first group of a pattern matches in a record, or "".
func (r *record) find(pattern *regexp.Regexp) string {
	if m := pattern.FindSubmatch(r.text); m != nil {
		return string(m[1])
	}
	return ""
}

// followRun notes what a record other than a denial shows about admission: that a resize is pending, that a new kubelet
// has started, what the sync loop does, which UID a pod has, and that a pod has started or is being killed.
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

// followLoop notes which step a SyncLoop line begins, and marks the denials of the pods that it deletes.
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

// setBounded sets an entry unless its key is unknown. A map that is full starts anew, which loses only evidence.
func setBounded[V any](m *map[string]V, key string, value V) {
	if *m == nil || len(*m) >= maxTracked {
		*m = map[string]V{}
	}
	if key != "" {
		(*m)[key] = value
	}
}

// runOf returns the run that a record of the kubelet belongs to. If the record is from another process, it first ends
// the current run, since the line about the new kubelet's start may have been filtered out.
func (s *scanner) runOf(r *record) *run {
	if process := r.find(klogProcess); process != s.run.process {
		s.endRun()
		s.run.process = process
	}
	return &s.run
}

// addDenial holds back a message that would reject a pod, with what is known so far on whether it is about the pod or
// its resize. settleDenials reports it later.
func (s *scanner) addDenial(r *record, seen sighting) {
	d := &denial{sighting: seen, fallback: ofPod, isPreliminary: r.has(predicateFailed)}
	switch {
	case rejectionSign.Match(r.text):
		d.verdict = ofPod
	case resizeSign.Match(r.text):
		d.verdict = ofResize
	}
	if d.isPreliminary || r.has(admissionDenied) {
		s.runOf(r).weigh(r, d)
		if mayBeResize(d.values) || s.resizing[d.uid] {
			d.fallback = undecided
		}
	} else {
		s.run.explainLast(d)
	}
	s.run.denials = append(s.run.denials, d)
	if len(s.run.denials) >= maxTracked {
		s.settleDenials()
	}
}

// weigh handles a line that a kubelet logs for pods and resizes alike. It gives the denial a verdict if the step of the
// sync loop allows one. Unless the line is preliminary, it also drops the pod's preliminary denials, sets d.uid, and
// counts a pod that is denied a second time as admitted.
func (u *run) weigh(r *record, d *denial) {
	switch u.step {
	case addingNewPods:
		// Another pod's resize may be retried meanwhile, so only the pods of the list are new.
		if listsPod(u.added, d.pod) {
			d.verdict = cmp.Or(d.verdict, ofPod)
		}
	case notAdding:
		d.verdict = cmp.Or(d.verdict, ofResize)
	}
	if d.isPreliminary {
		return
	}
	u.denials = slices.DeleteFunc(u.denials, func(other *denial) bool { return other.isPreliminary && other.pod == d.pod })

	// A pod is rejected once and for all, while a resize is tried again. A line that is only repeated has the same time.
	d.uid = r.find(podUID)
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

// explainLast passes the verdict of d, which is an event, a status or a verbose line, to the latest ambiguous denial of
// the same pod, unless that has a verdict already.
func (u *run) explainLast(d *denial) {
	for _, other := range slices.Backward(u.denials) {
		if d.pod != "" && other.pod == d.pod && other.fallback == undecided {
			other.verdict = cmp.Or(other.verdict, d.verdict, d.fallback)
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
