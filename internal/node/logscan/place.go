package logscan

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Place says where and when a message occurs in a text.
type Place struct {
	Line int
	// Time is the time as the log prints it. Time and Host are "" if the line does not have them.
	Time, Host string

	// at is the parsed time, with the year 0 if the log gives no year. Only times with the same origin can show what happened later.
	// The origin is the host or, if that is unknown, the line's prefix without its times.
	at     time.Time
	origin string
	// source says which part of the line at was read from. prefixAt is the time in the line's prefix, or zero if it has none.
	source   timeSource
	prefixAt time.Time
	// program and processID say who wrote the line. Each is "" if the line does not have it.
	program, processID string
	// position is where at lies on the timeline of the log.
	position
	timeline *timeline
}

// A timeSource is a part of a line that has a time. Two sources may use different time zones without saying so.
type timeSource int

const (
	fromPrefix timeSource = iota // the prefix that the journal or an export has added
	fromKlogHeader
	fromJSONField
	fromEventAge
	fromText // any other time near the start of the program's text
)

// timePattern matches the times of journalctl's formats, of syslog and of most other logs.
const timePattern = `\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d[\d.:Z+-]*|\pL{3,4}\.? +\d\d? \d\d:\d\d:\d\d|\d\d?月 +\d\d? \d\d:\d\d:\d\d`

var (
	anyTime  = lazyregexp.New(timePattern)
	klogTime = lazyregexp.New(`^[IWEF](\d{4} [\d:]{8}(?:\.\d{6})?)`)
	jsonTime = lazyregexp.New(`"ts":(\d{13}|\d{10})`)
	// eventAge finds the age of an event, which kubectl get puts before its type, and kubectl describe after its reason.
	eventAge = lazyregexp.New(`(?:^|\s)((?:\d+[dhms])+)(?: \(x\d+ over \w+\))? +(?:Warning|Normal) |(?:Warning|Normal) +\S+ +((?:\d+[dhms])+) `)

	timeLayouts = []string{time.Stamp, time.RFC3339, "2006-01-02T15:04:05Z0700", time.DateTime, "2006/01/02 15:04:05"}
	// listingTime stands for the moment at which kubectl listed events.
	listingTime = time.Date(1000, 1, 1, 0, 0, 0, 0, time.UTC)
)

// place returns where and when a record was logged.
func (r *record) place() Place {
	p := r.loggedAt()
	p.Line = r.line
	p.Host, p.program = r.process()
	p.processID = r.processID()
	// The origin says whose times can be compared with each other.
	switch {
	case p.Host != "":
		p.origin = p.Host
	case bytes.ContainsRune(r.prefix, '"'):
		// Quotes in the prefix mean an export in an unknown format, in which the host cannot be found. The line gets an
		// origin of its own, so that its time is never compared with that of a line from another host.
		p.origin = strconv.Itoa(r.line)
	default:
		prefixWithoutTimes := anyTime().ReplaceAll(head(r.prefix), nil)
		p.origin = string(bytes.TrimSpace(prefixWithoutTimes))
	}
	return p
}

// loggedAt returns a Place in which only the times of the record are set.
//
// Place.at, which is for comparisons, comes from the first of these that the record has: a klog header, a JSON timestamp, the age
// of an event, the prefix, or any time near the start of the text. The prefix comes late because an export may be less precise.
//
// Place.Time, which is shown to the user, comes from the same source. The exception is a klog header: it has no year or time
// zone, and is shown only if the prefix has no time.
func (r *record) loggedAt() Place {
	inPrefix := string(anyTime().Find(r.prefix))
	var prefixAt time.Time
	if inPrefix != "" {
		prefixAt = parseTime(inPrefix)
	}
	if at, err := time.Parse("0102 15:04:05", firstGroup(klogTime(), r.text)); err == nil {
		shown := inPrefix
		if shown == "" {
			shown = at.Format("Jan 02 15:04:05")
		}
		if hasYear(prefixAt) {
			at = withYearAndZone(at, prefixAt)
		}
		return Place{Time: shown, at: at, source: fromKlogHeader, prefixAt: prefixAt}
	}
	if digits := firstGroup(jsonTime(), head(r.text)); digits != "" {
		at := parseUnixTime(digits)
		return Place{Time: at.Format(time.RFC3339), at: at, source: fromJSONField, prefixAt: prefixAt}
	}
	// kubectl prints only the age of an event. Counting back from an invented moment makes two ages comparable.
	if groups := eventAge().FindStringSubmatch(string(head(r.text))); groups != nil {
		age := groups[1] + groups[2] // as kubectl get or kubectl describe places it; only one is set
		return Place{Time: age + " ago", at: listingTime.Add(-parseAge(age)), source: fromEventAge, prefixAt: prefixAt}
	}
	if inPrefix != "" {
		return Place{Time: inPrefix, at: prefixAt, source: fromPrefix, prefixAt: prefixAt}
	}
	inText := string(anyTime().Find(head(r.text)))
	return Place{Time: inText, at: parseTime(inText), source: fromText}
}

func hasYear(t time.Time) bool { return !t.IsZero() && t.Year() != 0 }

// withYearAndZone completes the time of a klog header so that it is closest to that of the line's prefix. The kubelet may log in
// the prefix's time zone or in UTC, and the two times can lie on either side of New Year.
func withYearAndZone(header, prefix time.Time) (closest time.Time) {
	_, offset := prefix.Zone()
	for year := prefix.Year() - 1; year <= prefix.Year()+1; year++ {
		inUTC := header.AddDate(year, 0, 0)
		for _, at := range []time.Time{inUTC, inUTC.Add(-time.Duration(offset) * time.Second)} {
			if at.Sub(prefix).Abs() < closest.Sub(prefix).Abs() {
				closest = at
			}
		}
	}
	return closest
}

// parseUnixTime parses a Unix time that has 10 digits for seconds, or 13 for milliseconds. The result is in UTC.
func parseUnixTime(digits string) time.Time {
	n, _ := strconv.ParseInt(digits, 10, 64) // 13 digits cannot overflow
	if inSeconds := len(digits) == 10; inSeconds {
		return time.Unix(n, 0).UTC()
	}
	return time.UnixMilli(n).UTC()
}

// parseTime parses a time in any of the layouts that logs use. It returns the zero time if none fits.
func parseTime(text string) time.Time {
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t
		}
	}
	return time.Time{}
}

const (
	day   = 24 * time.Hour
	month = 31 * day
)

// parseAge reads an age as kubectl prints it, such as 2d3h. The only units are d, h, m and s, because eventAge does not
// match an age in years.
func parseAge(text string) time.Duration {
	// time.ParseDuration has no unit for days.
	days := 0
	if number, rest, hasDays := strings.Cut(text, "d"); hasDays {
		days, _ = strconv.Atoi(number)
		text = rest
	}
	withinDay, _ := time.ParseDuration(text) // 0 if nothing is left
	return time.Duration(days)*day + withinDay
}

// since returns how much later p is in time than other, and whether that is known.
func (p Place) since(other Place) (elapsed time.Duration, known bool) {
	// Two sources may use different time zones. For example, a journal's export has UTC, while klog's header has local time. The
	// prefixes of both lines come from the journal, so they can be compared.
	if p.source != other.source && hasYear(p.prefixAt) && hasYear(other.prefixAt) {
		return p.prefixAt.Sub(other.prefixAt), true
	}
	if !p.needsTimeline(other) {
		return timeBetween(other.at, p.at)
	}
	elapsed = p.sum.Sub(other.sum)
	return elapsed, p.stretch == other.stretch || elapsed.Abs() <= month
}

// timeBetween returns how much later end is than start, and whether that is known. It is not known if either time is
// zero. Times without a year can be compared only if they are within a month of each other.
func timeBetween(start, end time.Time) (elapsed time.Duration, known bool) {
	if start.IsZero() || end.IsZero() {
		return 0, false
	}
	if start.Year() != 0 && end.Year() != 0 {
		return end.Sub(start), true
	}
	// Move both times to the year 0, which is a leap year.
	const year = 366 * day
	inYearZero := func(t time.Time) time.Time { return t.AddDate(-t.Year(), 0, 0) }
	elapsed = inYearZero(end).Sub(inYearZero(start))
	elapsed -= elapsed.Round(year) // take the shorter way round, so that 1 January is just after 31 December
	return elapsed, elapsed.Abs() <= month
}

// isAfter reports whether the log proves that p came after other. Both must have a time, and be from the same host or
// source, since the clocks of two hosts may differ.
func (p Place) isAfter(other Place) bool {
	elapsed, known := p.since(other)
	return known && elapsed > 0 && p.origin == other.origin
}

// newerFirst is a comparison for sorting. The result is negative if p is newer than other, and positive if it is older.
// If the times are equal or missing, the later line counts as newer.
func (p Place) newerFirst(other Place) int {
	otherIsLaterBy, known := other.since(p)
	isGuess := !known && p.needsTimeline(other)
	switch {
	case isGuess && p.longGaps != other.longGaps && p.follows(other):
		return -1
	case isGuess && p.longGaps != other.longGaps:
		return 1
	case (known || isGuess) && otherIsLaterBy != 0:
		return cmp.Compare(otherIsLaterBy, 0)
	}
	return cmp.Compare(other.Line, p.Line)
}

// isNewerThan reports whether p has a later time than other or, if the times do not decide, a later line.
func (p Place) isNewerThan(other Place) bool { return p.newerFirst(other) < 0 }

// isNear reports whether two places may belong to one failure, which is logged several times in a row. They must be at
// most two seconds apart, and not on different hosts. For places within ten lines of each other the rule is looser: a
// time may be missing, and a difference in time zone is ignored.
func (p Place) isNear(other Place) bool {
	const maxLines, maxTime = 10, 2 * time.Second
	if !p.mayShareHost(other) {
		return false
	}
	elapsed, known := p.since(other) // 0 if a time is missing
	if lineDistance := max(p.Line-other.Line, other.Line-p.Line); lineDistance > maxLines {
		return known && elapsed.Abs() <= maxTime
	}
	return (elapsed - p.zoneDifference(other)).Abs() <= maxTime
}

// zoneDifference returns how much of the time from other to p may be only a difference in time zone. For example, the
// journal may show UTC for a line of systemd, while klog's header in the next line has the kubelet's local time. The
// result is 0 if both times are from the same source, such as two klog headers.
func (p Place) zoneDifference(other Place) time.Duration {
	elapsed, _ := p.since(other) // 0 if a time is missing
	if p.source == other.source || elapsed == 0 {
		return 0
	}
	// A line can have two times: the program's own, which elapsed is based on, and that of the journal's prefix (prefixAt).
	// The journal uses one time zone for all lines, so its times give the true interval. The rest of elapsed is the zone offset.
	reallyElapsed, _ := timeBetween(other.prefixAt, p.prefixAt) // 0 if either line has no time in a prefix
	const zoneStep = 15 * time.Minute                           // time zones differ by multiples of this
	return (elapsed - reallyElapsed).Round(zoneStep)
}

// mayShareHost reports whether two places have the same host, or the host of either is unknown.
func (p Place) mayShareHost(other Place) bool {
	return p.Host == other.Host || p.Host == "" || other.Host == ""
}
