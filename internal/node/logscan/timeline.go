package logscan

import (
	"bytes"
	"cmp"
	"time"
)

// A timeline makes up for the year that klog, syslog and journalctl's default format leave out. It follows the times of a log from
// line to line, and adds up the steps between them.
type timeline struct {
	// lastTime is the time that was added last, and position is where it lies.
	lastTime time.Time
	position position
	// lastDate is the text of the last date that follow has seen.
	lastDate []byte
	// trend is the number of steps forward in time, minus those back. Only steps between times of one source count.
	trend      int
	lastTimeOf [fromText + 1]time.Time
}

// A position says where a time lies on the timeline of its log. It is zero if the time is not on the timeline.
type position struct {
	// sum is the log's first time plus all steps since. A gap of over half a year makes it wrong by a year.
	sum time.Time
	// stretch numbers the parts of the log in which the sum can be trusted, from 1. A new stretch begins after a gap of over a
	// month, or after a step of over a day against the log's direction. Such a step may lead to an older file, or to the next year.
	stretch int
	// longGaps counts the steps so far that are too long to come from rotated files. The sum does not show which way they go.
	longGaps int
}

// linesAtStart is the number of lines at the start of a log whose times are all parsed. Parsing the time of every line would
// make a scan more than twice as slow.
const linesAtStart = 1000

// follow adds the time of r if its date is new, or if r is one of the first lines, which show the log's direction.
func (t *timeline) follow(r *record) {
	date := r.dateWithoutYear()
	if date != nil && (r.line <= linesAtStart || !bytes.Equal(date, t.lastDate)) {
		t.lastDate = append(t.lastDate[:0], date...)
		t.add(r.loggedAt())
	}
}

// dateWithoutYear returns the text of the date in the record's prefix, or else in klog's header. It returns nil if there is none.
// The prefix comes first, because k3s mixes lines with and without that header.
func (r *record) dateWithoutYear() []byte {
	hasClockAfter := func(text []byte, dateLength int) bool {
		clock := text[min(len(text), dateLength):]
		return len(clock) >= len(" 09:00:00") && clock[len(" 09")] == ':' && clock[len(" 09:00")] == ':'
	}
	const inPrefix, inKlogHeader = len("Mar 03"), len("I0303")
	switch {
	case hasClockAfter(r.prefix, inPrefix):
		return r.prefix[:inPrefix]
	case hasClockAfter(r.text, inKlogHeader):
		return r.text[len("I"):inKlogHeader]
	}
	return nil
}

// place returns where and when r was logged, and adds that time to the timeline.
func (t *timeline) place(r *record) Place {
	p := r.place()
	p.timeline, p.position = t, t.add(p)
	return p
}

// add extends the timeline to the time of p, and returns its position.
func (t *timeline) add(p Place) position {
	if p.at.IsZero() || p.source == fromEventAge {
		return position{}
	}
	if t.lastTime.IsZero() {
		t.lastTime, t.position = p.at, position{sum: p.at, stretch: 1}
	}
	step, _ := timeBetween(t.lastTime, p.at)
	isAgainstDirection := (t.trend > 0 && step < -day) || (t.trend < 0 && step > day)
	if isAgainstDirection || step.Abs() > month {
		t.position.stretch++
	}
	if step.Abs() > 2*month { // from the end of a monthly file to the start of the one before
		t.position.longGaps++
	}
	t.lastTime, t.position.sum = p.at, t.position.sum.Add(step)

	if stepOfSource, known := timeBetween(t.lastTimeOf[p.source], p.at); known {
		t.trend += cmp.Compare(stepOfSource, 0)
	}
	t.lastTimeOf[p.source] = p.at
	return t.position
}

// follows reports whether p comes after other in the direction of the log. In a reversed log, that means an earlier line.
func (p Place) follows(other Place) bool {
	if isReversed := p.timeline != nil && p.timeline.trend < 0; isReversed {
		return p.Line < other.Line
	}
	return p.Line > other.Line
}

// needsTimeline reports whether only the timeline can compare p and other, because either lacks a year.
func (p Place) needsTimeline(other Place) bool {
	return p.stretch > 0 && other.stretch > 0 && (p.at.Year() == 0 || other.at.Year() == 0)
}

// mayBeYearBefore reports whether p may only look later than other, because the machine was off for almost a year between them.
// A week or less does not count, since rotated files are often given newest first.
func (p Place) mayBeYearBefore(other Place) bool {
	elapsed, _ := p.since(other)
	return p.needsTimeline(other) && other.follows(p) && elapsed > 7*day
}
