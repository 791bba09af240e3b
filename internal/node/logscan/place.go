package logscan

import (
	"bytes"
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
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
}

// timePattern matches the times of journalctl's formats, of syslog and of most other logs.
const timePattern = `\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d[\d.:Z+-]*|\pL{3,4}\.? +\d\d? \d\d:\d\d:\d\d|\d\d?月 +\d\d? \d\d:\d\d:\d\d`

var (
	anyTime  = regexp.MustCompile(timePattern)
	klogTime = regexp.MustCompile(`^[IWEF](\d{4} [\d:]{8}(?:\.\d{6})?)`)
	jsonTime = regexp.MustCompile(`"ts":(\d{13}|\d{10})`)
	// eventAge finds the age of an event, which kubectl get puts before its type, and kubectl describe after its reason.
	eventAge = regexp.MustCompile(`(?:^|\s)((?:\d+[dhms])+)(?: \(x\d+ over \w+\))? +(?:Warning|Normal) |(?:Warning|Normal) +\S+ +((?:\d+[dhms])+) `)

	timeLayouts = []string{time.Stamp, time.RFC3339, "2006-01-02T15:04:05Z0700", time.DateTime, "2006/01/02 15:04:05"}
	// listingTime stands for the moment at which kubectl listed events.
	listingTime = time.Date(1000, 1, 1, 0, 0, 0, 0, time.UTC)
)

// place returns where and when a record was logged.
func (r *record) place() Place {
	p := Place{Line: r.line}
	p.Time, p.at = r.loggedAt()
	p.Host, _ = r.process()
	// The origin says whose times can be compared with each other.
	switch {
	case p.Host != "":
		p.origin = p.Host
	case bytes.ContainsRune(r.prefix, '"'):
		// Quotes in the prefix mean an export in an unknown format, in which the host cannot be found. The line gets an
		// origin of its own, so that its time is never compared with that of a line from another host.
		p.origin = strconv.Itoa(r.line)
	default:
		prefixWithoutTimes := anyTime.ReplaceAll(head(r.prefix), nil)
		p.origin = string(bytes.TrimSpace(prefixWithoutTimes))
	}
	return p
}

// loggedAt returns the time of a record twice: shown is for people, and at is for comparisons. Either is zero if it is
// unknown. For at, the program's own klog header or JSON is preferred, because the prefix of an export may be less
// precise.
func (r *record) loggedAt() (shown string, at time.Time) {
	shown = string(anyTime.Find(r.prefix))
	if byKlog, err := time.Parse("0102 15:04:05", firstGroup(klogTime, r.text)); err == nil {
		if shown == "" {
			shown = byKlog.Format("Jan 02 15:04:05")
		}
		if byPrefix := parseTime(shown); !byPrefix.IsZero() { // klog prints no year, so take that of the prefix
			byKlog = byKlog.AddDate(byPrefix.Year(), 0, 0)
		}
		return shown, byKlog
	}
	if digits := firstGroup(jsonTime, head(r.text)); digits != "" {
		const digitsOfMillis = 13 // a time in seconds has 10
		millis, _ := strconv.ParseInt((digits + "000")[:digitsOfMillis], 10, 64)
		at = time.UnixMilli(millis).UTC()
		return at.Format(time.RFC3339), at
	}
	if groups := eventAge.FindStringSubmatch(string(head(r.text))); groups != nil { // kubectl prints only an age
		age := groups[1] + groups[2] // as kubectl get or kubectl describe places it; only one is set
		return age + " ago", listingTime.Add(-parseAge(age))
	}
	if shown == "" {
		shown = string(anyTime.Find(head(r.text)))
	}
	return shown, parseTime(shown)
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

const day = 24 * time.Hour

// parseAge reads an age as kubectl prints it, such as 2d3h.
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

// since returns how much later p is in time than other, and whether that is known. Times without a year can be compared
// only if they are within a month of each other.
func (p Place) since(other Place) (elapsed time.Duration, known bool) {
	if p.at.IsZero() || other.at.IsZero() {
		return 0, false
	}
	if p.at.Year() != 0 && other.at.Year() != 0 {
		return p.at.Sub(other.at), true
	}
	// Move both times to the year 0, which is a leap year.
	const year = 366 * day
	inYearZero := func(t time.Time) time.Time { return t.AddDate(-t.Year(), 0, 0) }
	elapsed = inYearZero(p.at).Sub(inYearZero(other.at))
	elapsed -= elapsed.Round(year) // take the shorter way round, so that 1 January is just after 31 December
	return elapsed, elapsed.Abs() <= 31*day
}

// isAfter reports whether the log proves that p came after other. Both must have a time, and be from the same host or
// source, since the clocks of two hosts may differ.
func (p Place) isAfter(other Place) bool {
	elapsed, known := p.since(other)
	return known && elapsed > 0 && p.origin == other.origin
}

// newerFirst is a comparison for sorting. The result is negative if p is newer than other, and positive if it is older.
// If the times are equal or cannot be compared, the later line counts as newer.
func (p Place) newerFirst(other Place) int {
	if otherIsLaterBy, known := other.since(p); known && otherIsLaterBy != 0 {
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
	// The kubelet and the journal may use different time zones, which differ by a multiple of 15 minutes.
	elapsed -= elapsed.Round(15 * time.Minute)
	return elapsed.Abs() <= maxTime
}

// mayShareHost reports whether two places have the same host, or the host of either is unknown.
func (p Place) mayShareHost(other Place) bool {
	return p.Host == other.Host || p.Host == "" || other.Host == ""
}
