package logscan

import (
	"time"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// A kubelet does not log that a manifest has been corrected. It only stops repeating its refusal, by default every 20 seconds. So
// the scanner records for how long each process has written to the log.

// processDay identifies the entries of one process on one day. A long log is divided into days, because a later process can get
// the same ID.
type processDay struct {
	origin, program, processID string
	source                     timeSource
	day                        time.Time
}

// activity has the oldest and the newest entry of a processDay.
type activity struct{ first, last Place }

var journalProcess = lazyregexp.New(`\[(\d+)\]: `)

// processID returns the ID of the process that wrote the record, or "" if the record has none.
func (r *record) processID() string {
	if id := firstGroup(klogProcess(), head(r.text)); id != "" {
		return id
	}
	return firstGroup(journalProcess(), r.prefix)
}

// addActivity records the time of r, if it is an entry of a log. For speed, it skips most lines before the first refusal. It keeps
// the first lines, because they are the newest in a reversed log.
func (s *scanner) addActivity(r *record) {
	if r.severity == noSeverity || (!s.hasRefusedManifest && r.line > linesAtStart) {
		return
	}
	if len(s.activities) >= maxTracked { // forget everything rather than grow without bound
		clear(s.activities)
	}
	p := s.timeline.place(r)
	key := processDay{p.origin, p.program, p.processID, p.source, p.sum.Truncate(day)}
	a, found := s.activities[key]
	if !found || a.first.isAfter(p) {
		a.first = p
	}
	if !found || p.isAfter(a.last) {
		a.last = p
	}
	s.activities[key] = a
}

// goesOnAfter reports whether one kubelet has run for two minutes after the last refusal of a manifest. The time of a single process
// counts, because a kubelet that is down, or that fails at each start, may not read its manifests at all.
func (s *scanner) goesOnAfter(refusal Place) bool {
	for key, a := range s.activities {
		if key.origin != refusal.origin || key.program != refusal.program || key.source != refusal.source {
			continue
		}
		silence, known := a.last.since(refusal)
		if key.processID != refusal.processID {
			runTime, _ := a.last.since(a.first)
			silence = min(silence, runTime)
		}
		if known && silence >= 2*time.Minute && !a.last.mayBeYearBefore(refusal) {
			return true
		}
	}
	return false
}
