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
	// listed stands for the moment at which kubectl listed events.
	listed = time.Date(1000, 1, 1, 0, 0, 0, 0, time.UTC)
)

// place returns where and when a record was logged. The time for comparisons comes from the program's own klog header or JSON if
// there is one, because the prefix of an export may be less precise. An event of kubectl has only an age, from which a time is
// computed. The origin, which says whose times can be compared, is the host or else the prefix without its times.
func (r *record) place() Place {
	p := Place{Line: r.line, Time: string(anyTime.Find(r.prefix))}
	own, klogErr := time.Parse("0102 15:04:05", find(klogTime, r.text))
	hasKlogTime := klogErr == nil
	if p.Time == "" && hasKlogTime {
		p.Time = own.Format("Jan 02 15:04:05")
	} else if p.Time == "" {
		p.Time = string(anyTime.Find(head(r.text)))
	}
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, p.Time); err == nil {
			p.at = t
			break
		}
	}
	if hasKlogTime {
		if p.at.IsZero() {
			p.at = own
		}
		p.at = own.AddDate(p.at.Year(), 0, 0) // klog has no year, so take that of the other time
	} else if digits := find(jsonTime, head(r.text)); digits != "" {
		millis, _ := strconv.ParseInt((digits + "000")[:13], 10, 64) // digits are seconds or milliseconds
		p.at = time.UnixMilli(millis).UTC()
		p.Time = p.at.Format(time.RFC3339)
	} else if m := eventAge.FindStringSubmatch(string(head(r.text))); m != nil {
		p.Time, p.at = m[1]+m[2]+" ago", listed.Add(-parseAge(m[1]+m[2]))
	}
	p.Host, _ = r.process()
	switch {
	case p.Host != "":
		p.origin = p.Host
	case bytes.ContainsRune(r.prefix, '"'): // a field of an unknown export, whose host is in another
		p.origin = strconv.Itoa(r.line)
	default:
		p.origin = string(bytes.TrimSpace(anyTime.ReplaceAll(head(r.prefix), nil)))
	}
	return p
}

const day = 24 * time.Hour

// parseAge reads an age as kubectl prints it, such as 2d3h.
func parseAge(text string) time.Duration {
	count, rest, hasDays := strings.Cut(text, "d")
	if !hasDays {
		count, rest = "", text
	}
	days, _ := strconv.Atoi(count)
	age, _ := time.ParseDuration(rest)
	return time.Duration(days)*day + age
}

// since returns how much later p is in time than other, and whether that is known. Times without a year can be compared only if
// they are within a month of each other, which may span New Year.
func (p Place) since(other Place) (elapsed time.Duration, known bool) {
	a, b := p.at, other.at
	if a.IsZero() || b.IsZero() {
		return 0, false
	}
	if a.Year() != 0 && b.Year() != 0 {
		return a.Sub(b), true
	}
	const year = 366 * day // as the year 0
	elapsed = a.AddDate(-a.Year(), 0, 0).Sub(b.AddDate(-b.Year(), 0, 0))
	elapsed -= elapsed.Round(year)
	return elapsed, elapsed.Abs() <= 31*day
}

// isAfter reports whether the log proves that p came after other, on the same host.
func (p Place) isAfter(other Place) bool {
	elapsed, known := p.since(other)
	return known && elapsed > 0 && p.origin == other.origin
}

// compare sorts the newer place first: by time, or else by line.
func (p Place) compare(other Place) int {
	if elapsed, known := other.since(p); known && elapsed != 0 {
		return cmp.Compare(elapsed, 0)
	}
	return cmp.Compare(other.Line, p.Line)
}

// isNear reports whether two places may belong to one failure, which is logged several times in a row.
func (p Place) isNear(other Place) bool {
	const maxLines, maxTime = 10, 2 * time.Second
	elapsed, known := p.since(other)
	isNearbyLine := max(p.Line-other.Line, other.Line-p.Line) <= maxLines
	if isNearbyLine { // the kubelet and the journal may be in different time zones
		elapsed -= elapsed.Round(15 * time.Minute)
	}
	return p.mayShareHost(other) && (known || isNearbyLine) && elapsed.Abs() <= maxTime
}

func (p Place) mayShareHost(other Place) bool {
	return p.Host == other.Host || p.Host == "" || other.Host == ""
}
