package logscan

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// An entry is a line of a made-up journal.
type entry struct {
	at       time.Time
	severity string // "" for a line of systemd
	text     string
}

var (
	routine        = entry{severity: "I", text: `"Pod status updated"`}
	kubeletStarts  = entry{severity: "I", text: `"Starting Kubelet Plugin Manager"`}
	knownFailure   = entry{severity: "E", text: `"Failed to start ContainerManager" err=` + strconv.Quote(corruptError)}
	otherFailure   = entry{severity: "E", text: `"Failed to start ContainerManager" err=` + strconv.Quote(reservedError)}
	unknownFailure = entry{severity: "E", text: runtimeError}
	kubeletExits   = entry{text: "kubelet.service: Main process exited, code=exited, status=1/FAILURE"}
	refusal        = entry{severity: "E", text: `"Could not process manifest file" err="no name" path="/m/db.yaml"`}
	podWaits       = entry{severity: "E", text: `"Failed to prepare dynamic resources" err="DRA driver d is not registered" pod="lab/a"`}
	podStarts      = entry{severity: "I", text: `"Observed pod startup duration" pod="lab/a"`}

	endOfJournal = time.Date(2029, 3, 9, 14, 0, 0, 0, time.UTC)
)

const (
	shortFormat, isoFormat = "Jan 02 15:04:05", "2006-01-02T15:04:05Z0700"

	unknownSays = "unknown: " + runtimeError
	refusalSays = "the kubelet refused the static pod manifest /m/db.yaml: no name"
	podSays     = "lab/a: DRA driver d is not registered with the kubelet"
	resolved    = " (resolved)"
)

// journalOf prints entries as journalctl does with this format for times. Without a format, it prints the kubelet's own log.
func journalOf(entries []entry, format string) string {
	var log strings.Builder
	for _, e := range entries {
		switch {
		case e.severity == "" && format != "":
			fmt.Fprintf(&log, "%s node-a systemd[1]: %s\n", e.at.Format(format), e.text)
		case e.severity != "":
			if format != "" {
				fmt.Fprintf(&log, "%s node-a kubelet[900]: ", e.at.Format(format))
			}
			fmt.Fprintf(&log, "%s%s     900 kubelet.go:1] %s\n", e.severity, e.at.Format("0102 15:04:05.000000"), e.text)
		}
	}
	return log.String()
}

func reversed(entries []entry) []entry {
	entries = slices.Clone(entries)
	slices.Reverse(entries)
	return entries
}

// randomJournal returns a sorted journal of up to three years, in any time zone and without a gap of over a month.
func randomJournal(random *rand.Rand) (entries []entry) {
	zone := time.FixedZone("", (random.IntN(47)-22)*30*60)
	at := endOfJournal.Add(-time.Duration(random.Int64N(int64(3 * 365 * day)))).In(zone)
	events := []entry{kubeletStarts, kubeletStarts, knownFailure, otherFailure, unknownFailure, refusal, podWaits, podStarts}
	routinePerEvent := 1 + random.IntN(40)
	for ; at.Before(endOfJournal); at = at.Add(5*time.Second + time.Duration(random.Int64N(int64(30*day)))>>random.IntN(16)) {
		e := routine
		if random.IntN(routinePerEvent) == 0 {
			e = events[random.IntN(len(events))]
		}
		entries = append(entries, entry{at, e.severity, e.text})
		if e == knownFailure || e == unknownFailure {
			entries = append(entries, entry{at: at.Add(time.Second), text: kubeletExits.text})
		}
	}
	return entries
}

func TestLawOfLogsWithoutYears(t *testing.T) {
	for seed := range uint64(effort.Times(40)) {
		entries := randomJournal(rand.New(rand.NewPCG(2, seed)))
		want := summary(scan(t, journalOf(entries, isoFormat)))
		for direction, lines := range map[string][]entry{"forward": entries, "reversed": reversed(entries)} {
			for _, format := range []string{isoFormat, shortFormat, ""} {
				if got := summary(scan(t, journalOf(lines, format))); got != want {
					t.Errorf("seed %d, %s, with the format %q: got\n%s\nwant\n%s", seed, direction, format, got, want)
				}
			}
		}
	}
}

// daysAgo returns the entries with times that are a minute apart, from so many days before the end of the journal.
func daysAgo(days float64, entries ...entry) (timed []entry) {
	start := endOfJournal.Add(-time.Duration(days * float64(day)))
	for i, e := range entries {
		timed = append(timed, entry{start.Add(time.Duration(i) * time.Minute), e.severity, e.text})
	}
	return timed
}

// running returns routine entries from one number of days ago to another.
func running(from, to float64) (entries []entry) {
	for days := from; days > to; days -= 0.4 {
		entries = append(entries, daysAgo(days, routine)...)
	}
	return entries
}

func TestLongLogs(t *testing.T) {
	start := []entry{routine, routine, kubeletStarts}
	repair := []entry{knownFailure, knownFailure, kubeletStarts}
	crashes := []entry{unknownFailure, unknownFailure, unknownFailure}
	for name, c := range map[string]struct {
		parts [][]entry
		want  string
	}{
		"a repair long before the last start": {[][]entry{daysAgo(50, repair...), running(49, 0), daysAgo(0, start...)}, corruptSays + resolved},
		"a repair in a quiet log":             {[][]entry{daysAgo(50, repair...), daysAgo(0, start...)}, corruptSays + resolved},
		"a start of last year":                {[][]entry{daysAgo(360, start...), running(359, 0), daysAgo(0, crashes...)}, unknownSays},
		"a refusal after a year":              {[][]entry{running(340, 0), daysAgo(0, refusal, refusal)}, refusalSays},
		"a pod in a quiet log":                {[][]entry{daysAgo(50, podWaits, podStarts), daysAgo(0, routine, podStarts)}, podSays + resolved},

		"an old repair and a new failure": {[][]entry{daysAgo(45, repair...), running(44, 0), daysAgo(0, crashes...)},
			unknownSays + "\n" + corruptSays + resolved},
		"failures that are 200 days apart": {[][]entry{daysAgo(200, knownFailure, knownFailure), daysAgo(0, crashes...)},
			unknownSays + "\n" + corruptSays},
		"a start of last year before a later one": {[][]entry{daysAgo(362, start...), daysAgo(100, start...), daysAgo(0, crashes...)}, unknownSays},

		"off for a year":                    {[][]entry{daysAgo(352, start...), daysAgo(0, crashes...)}, unknownSays},
		"off for a year after many starts":  {[][]entry{daysAgo(362, start...), daysAgo(352, start...), daysAgo(0, crashes...)}, unknownSays},
		"off for a year, then a refusal":    {[][]entry{daysAgo(352, routine, routine, routine, routine), daysAgo(0, refusal)}, refusalSays},
		"off for a year, then a pod waits":  {[][]entry{daysAgo(352, routine, routine, podStarts), daysAgo(0, podWaits)}, podSays},
		"off for a year, then failed again": {[][]entry{daysAgo(352, repair...), daysAgo(0, knownFailure)}, corruptSays},
		"off for a year after a repair": {[][]entry{daysAgo(352, repair...), daysAgo(0, crashes...)},
			unknownSays + "\n" + corruptSays + resolved},
	} {
		entries := slices.Concat(c.parts...)
		for direction, lines := range map[string][]entry{"forward": entries, "reversed": reversed(entries)} {
			if got := summary(scan(t, journalOf(lines, shortFormat))); got != c.want {
				t.Errorf("%s, %s: got\n%s\nwant\n%s", name, direction, got, c.want)
			}
		}
	}
}

// zcat -f syslog* prints the newest file first.
func TestRotatedFilesNewestFirst(t *testing.T) {
	const justBefore = 0.01
	for _, period := range []float64{1, 7, 30} {
		// file returns the nth newest file. It has the given entries at its start and at its end.
		file := func(n float64, first, last []entry) []entry {
			from, to := (n+1)*period, n*period+justBefore
			return slices.Concat(daysAgo(from, first...), running(from-justBefore, to), daysAgo(to, last...))
		}
		start, failure := []entry{routine, kubeletStarts}, []entry{knownFailure, knownFailure}
		repair, crashes := slices.Concat(failure, start), []entry{unknownFailure, unknownFailure}
		for name, c := range map[string]struct {
			files [][]entry
			want  string
		}{
			"a repair at the boundary": {[][]entry{file(0, start, nil), file(1, start, failure)}, corruptSays + resolved},
			"a repair at an older boundary": {[][]entry{file(0, nil, start), file(1, start, nil), file(2, nil, failure)},
				corruptSays + resolved},
			"a failure across the boundary": {[][]entry{file(0, failure, failure), file(1, start, failure)}, corruptSays},
			"an old repair behind a current failure": {[][]entry{file(0, nil, crashes), file(1, nil, nil), file(2, repair, nil)},
				unknownSays + "\n" + corruptSays + resolved},
			"the same failure, repaired twice": {[][]entry{file(0, repair, nil), file(1, nil, repair)}, corruptSays + resolved},
		} {
			if got := summary(scan(t, journalOf(slices.Concat(c.files...), shortFormat))); got != c.want {
				t.Errorf("%s, with files of %v days: got\n%s\nwant\n%s", name, period, got, c.want)
			}
		}
	}
}

func TestKlogHeaderGetsYearAndZoneOfPrefix(t *testing.T) {
	exit := func(at string) string { return at + " node-a systemd[1]: " + kubeletExits.text + "\n" }
	start := func(at, header string) string {
		return at + " node-a kubelet[9]: I" + header + ".000000 9 a.go:1] " + kubeletStarts.text + "\n"
	}
	for name, c := range map[string]struct {
		log       string
		isCurrent bool
	}{
		"east of UTC":         {start("2027-03-03T09:00:00+0900", "0303 09:00:00") + exit("2027-03-03T09:10:00+0900"), true},
		"west of UTC":         {exit("2027-03-03T09:00:00-05:00") + start("2027-03-03T09:10:00-05:00", "0303 09:10:00"), false},
		"the kubelet has UTC": {exit("2027-03-03T09:00:00+0900") + start("2027-03-03T09:10:00+0900", "0303 00:10:00"), false},
		"at New Year":         {start("2027-01-01T00:30:00+0100", "1231 23:30:00") + exit("2027-03-03T09:00:00+0100"), true},
	} {
		if r := scan(t, c.log); (r.Unknown != nil) != c.isCurrent {
			t.Errorf("%s: got %q, want a current failure: %v", name, summary(r), c.isCurrent)
		}
	}
}

// journalctl -o json has its times in UTC, while klog's header has the kubelet's local time.
func TestJournalAsJSONOutsideUTC(t *testing.T) {
	for _, hours := range []float64{0, 5.5, 8, 14, -5, -11} {
		zone := time.FixedZone("", int(hours*3600))
		for name, c := range map[string]struct {
			entries   []entry
			isCurrent bool
		}{
			"a failure after a start": {daysAgo(0, routine, kubeletStarts, kubeletExits), true},
			"a start after a failure": {daysAgo(0, kubeletExits, routine, kubeletStarts), false},
		} {
			for _, entries := range [][]entry{c.entries, reversed(c.entries)} {
				var log strings.Builder
				for _, e := range entries {
					program, text := "systemd", e.text
					if e.severity != "" {
						program, text = "kubelet", strings.TrimSpace(journalOf([]entry{{e.at.In(zone), e.severity, e.text}}, ""))
					}
					fmt.Fprintf(&log, `{"__REALTIME_TIMESTAMP":"%d","_HOSTNAME":"a","SYSLOG_IDENTIFIER":%q,"MESSAGE":%q}`+"\n",
						e.at.UnixMicro(), program, text)
				}
				if r := scan(t, log.String()); (r.Unknown != nil) != c.isCurrent {
					t.Errorf("%s, %v hours from UTC: got %q, want a current failure: %v", name, hours, summary(r), c.isCurrent)
				}
			}
		}
	}
}

// systemd 239 and older put spaces into the output of journalctl -o json.
func TestJournalAsJSONOfOldSystemd(t *testing.T) {
	const form = `{ "__CURSOR" : "s=1;i=2", "__REALTIME_TIMESTAMP" : "%d", "_HOSTNAME" : %q, "SYSLOG_IDENTIFIER" : "kubelet", "MESSAGE" : %q }` + "\n"
	failedAt := time.Date(2026, 3, 3, 9, 0, 0, 0, time.UTC)
	failure := fmt.Sprintf(form, failedAt.UnixMicro(), "a", failedStart(0, corruptError))
	for host, isResolved := range map[string]bool{"a": true, "b": false} {
		log := failure + fmt.Sprintf(form, failedAt.Add(time.Second).UnixMicro(), host, started(1))
		r := scan(t, log)
		if len(r.Findings) != 1 || r.Findings[0].Resolved != isResolved || r.Findings[0].Newest.Host != "a" {
			t.Errorf("after a start on %s: got %q, want a failure on host a that is resolved: %v", host, summary(r), isResolved)
		}
		compact := strings.NewReplacer(`{ "`, `{"`, `" : "`, `":"`, `", "`, `","`, `" }`, `"}`).Replace(log)
		if want := scan(t, compact); !reflect.DeepEqual(r, want) {
			t.Errorf("after a start on %s: got %+v, want %+v as without the spaces", host, r, want)
		}
	}
}

func TestPodsDoNotCrowdOutTheKubeletsStart(t *testing.T) {
	var log strings.Builder
	log.WriteString(failedStart(0, corruptError) + started(1))
	for i := range maxTracked + 1 {
		log.WriteString(klog("I", 2, fmt.Sprintf(`"Observed pod startup duration" pod="lab/job-%d"`, i)))
	}
	if got := summary(scan(t, log.String())); got != corruptSays+resolved {
		t.Errorf("got %q, want the failure to be resolved", got)
	}
}
