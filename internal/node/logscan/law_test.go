package logscan

import (
	"cmp"
	"compress/gzip"
	"encoding/csv"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// recorded are the logs of real programs in testdata, and the IDs of their findings. A + marks one that is resolved.
var recorded = map[string]string{
	"kubelet-healthy":        "",
	"containerd":             "",
	"etcd":                   "",
	"other-programs":         "",
	"kubelet-rejection":      "part-of-a-core node-affinity",
	"kubelet-late-driver":    "driver-not-registered",
	"kubelet-policy-changed": "cpu-policy-changed",
	"kubelet-truncated":      "file-truncated",
	"kubelet-recovered":      "cpu-policy-changed+",
	"kubelet-unknown-flag":   "unknown-flag",
	"kubelet-unknown-gate":   "unknown-gate",
	"kubelet-config-missing": "config-unreadable",
	"kubelet-config-invalid": "config-invalid config-field-ignored",
	"kubelet-config-type":    "config-wrong-type",
}

func readLog(t testing.TB, name string) []string {
	t.Helper()
	file, err := os.Open(filepath.Join("testdata", name+".log.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	plain, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(plain)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

func eachLine(lines []string, change func(string) string) (changed []string) {
	for _, line := range lines {
		changed = append(changed, change(line))
	}
	return changed
}

// onHost returns a log as the journal of a host has it.
func onHost(host, name string, lines []string) []string {
	program, _, _ := strings.Cut(name, "-")
	return eachLine(lines, func(line string) string {
		line = line[len(journalPrefix().FindString(line)):]
		return fmt.Sprintf("Dec 26 11:00:00 %s %s[9]: %s", host, program, line)
	})
}

func csvRow(columns ...string) string {
	var out strings.Builder
	_ = csv.NewWriter(&out).WriteAll([][]string{columns}) // which cannot fail
	return strings.TrimSpace(out.String())
}

// A mangling is something that happens to a log on its way. All but the lossy ones keep the answer.
type mangling struct {
	name    string
	isLossy bool
	apply   func(lines []string) []string
}

func manglings(random *rand.Rand, otherHost []string) []mangling {
	perLine := func(change func(string) string) func([]string) []string {
		return func(lines []string) []string { return eachLine(lines, change) }
	}
	asObject := func(line string) string { return toJSON(map[string]string{"line": line}) }
	column, width, mark := 20+random.IntN(400), 70+random.IntN(130), []string{"", ">", "..."}[random.IntN(3)]
	return []mangling{
		{"mixed", false, func(lines []string) []string {
			at := random.IntN(2) * len(lines)
			return slices.Concat(lines[:at], otherHost, lines[at:])
		}},
		{"reversed", false, func(lines []string) []string {
			lines = slices.Clone(lines)
			slices.Reverse(lines)
			return lines
		}},
		{fmt.Sprintf("cut at %d with %q", column, mark), true, perLine(func(line string) string {
			if len(line) <= column {
				return line
			}
			if !strings.Contains(line[:column], `"`) { // outside quotes, only a mark shows that a value is cut
				return line[:column] + cmp.Or(mark, ">")
			}
			return line[:column] + mark
		})},
		{fmt.Sprint("wrapped at ", width), false, perLine(func(line string) string { return wrapAt(width, line) })},
		{"CSV", false, perLine(func(line string) string { return csvRow("2026-12-26 11:00:00", line) })},
		{"JSON lines", false, perLine(asObject)},
		{"JSON array", false, func(lines []string) []string {
			return []string{"[" + strings.Join(eachLine(lines, asObject), ",") + "]"}
		}},
	}
}

func ids(r *Report) string {
	var all []string
	for _, f := range r.Findings {
		all = append(all, f.Entry.ID+map[bool]string{true: "+"}[f.Resolved])
	}
	return strings.Join(all, " ")
}

// claimsNoMore reports whether all that f says follows from a finding of the clean log.
func claimsNoMore(f, clean *Finding) bool {
	isSameEffect := f.Effect == clean.Effect || (f.Effect == message.MayReject && clean.Effect == message.Rejects)
	if !isSameEffect || (f.Resolved && !clean.Resolved) {
		return false
	}
	for name, value := range f.Values {
		if f.Entry.ID == clean.Entry.ID && name != message.FreeText && value != clean.Values[name] {
			return false
		}
	}
	hasOtherPod := slices.ContainsFunc(f.Pods, func(pod string) bool { return !slices.Contains(clean.Pods, pod) })
	return !hasOtherPod && (f.Entry.ID == clean.Entry.ID || f.Entry.Rank >= message.Wrapper)
}

// checkQuote checks that the letters of each piece of a quote are in the log, in that order.
func checkQuote(t *testing.T, f *Finding, log string) {
	t.Helper()
	letters := func(text string) string {
		var s skeleton
		s.reset([]byte(strings.NewReplacer(`\u003c`, "", `\u003e`, "", `\u0026`, "").Replace(text)))
		return string(s.letters)
	}
	rest := letters(log)
	for piece := range strings.SplitSeq(f.Quote, message.Omitted) {
		var found bool
		if _, rest, found = strings.Cut(rest, letters(piece)); !found {
			t.Errorf("the quote %q is not in the log", f.Quote)
		}
	}
}

// A mangled log gives the answer of the clean one. If it was cut, or mangled twice, that may be less certain.
func TestLawOfMangledLogs(t *testing.T) {
	laterStart := onHost("node-b", "kubelet", []string{"I1226 23:00:00.000000       9 plugin_manager.go:118] \"Starting Kubelet Plugin Manager\""})
	for name, want := range effort.FewOf(3, recorded) {
		t.Run(name, func(t *testing.T) {
			raw := readLog(t, name)
			clean := scan(t, strings.Join(raw, "\n"))
			if got := ids(clean); got != want || !clean.IsLog {
				t.Fatalf("got %q, a log: %v; want %q", got, clean.IsLog, want)
			}
			random := rand.New(rand.NewPCG(1, uint64(len(name))))
			rounds := effort.Times(min(8, 1+8_000/len(strings.Join(raw, ""))))
			for round := range rounds {
				lines := raw
				if round%2 == 0 {
					lines = onHost("node-a", name, raw)
				}
				all := manglings(random, laterStart)
				for i, m := range all {
					checkMangled(t, clean, m, lines)
					if first := all[random.IntN(len(all))]; i > 1 && first.name != "JSON array" && first.name != m.name {
						checkMangled(t, clean, mangling{first.name + ", then " + m.name, true, m.apply}, first.apply(lines))
					}
				}
			}
		})
	}
}

func checkMangled(t *testing.T, clean *Report, m mangling, lines []string) {
	t.Helper()
	log := strings.Join(m.apply(lines), "\n")
	got := scan(t, log)
	isSame := func(a, b *Finding) bool { return claimsNoMore(a, b) && claimsNoMore(b, a) && a.Entry.ID == b.Entry.ID }
	if !m.isLossy && !slices.EqualFunc(got.Findings, clean.Findings, isSame) {
		t.Errorf("%s: got\n%s\nwant\n%s", m.name, summary(got), summary(clean))
	}
	for _, f := range got.Findings {
		if !slices.ContainsFunc(clean.Findings, func(other *Finding) bool { return claimsNoMore(f, other) }) {
			t.Errorf("%s: got %s with %v in line %d, which does not follow from\n%s", m.name, f.Entry.ID, f.Values, f.Newest.Line, summary(clean))
		}
		if !strings.Contains(m.name, ", then") { // two manglings may put their own letters into a word
			checkQuote(t, f, log)
		}
	}
	hasFailed := slices.ContainsFunc(clean.Findings, func(f *Finding) bool { return f.Effect == message.Stops })
	if got.Unknown != nil && !got.Unknown.Unattributed && !hasFailed {
		t.Errorf("%s: the kubelet is said to have failed: %s", m.name, got.Unknown.Quote)
	}
}
