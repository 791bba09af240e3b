package laws

import (
	"archive/tar"
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

var (
	firstSeed = flag.Int("first", 0, "the first seed")
	cases     = flag.Int("cases", 0, "the number of seeds for each kind; by default, it depends on the effort")
	onlyKind  = flag.String("kind", "", "test only this kind of file, such as cpu")
)

func TestLaws(t *testing.T) {
	kinds := sorted.Keys(fileNames)
	if *onlyKind != "" {
		kinds = []kubelet.Kind{kubelet.Kind(*onlyKind)}
	}
	count := cmp.Or(*cases, effort.Cases(120, 2))
	total := map[string]int{}
	for _, kind := range kinds {
		samples := samplesByFormat(kind)
		if len(samples) == 0 {
			t.Fatalf("there are no files of kind %q", kind)
		}
		for format := range samples {
			if len(writers()[format]) == 0 {
				t.Fatalf("no kubelet is known to write %s, so law 2 cannot be checked", format)
			}
		}
		counts := map[string]int{"collisions": 0}
		for seed := *firstSeed; seed < *firstSeed+count; seed++ {
			t.Run(fmt.Sprint(kind, "-", seed), func(t *testing.T) {
				r := rand.New(rand.NewPCG(uint64(seed), 1))
				c := newTrial(t, kind, generate(r, kind, samples))
				c.r, c.counts = r, counts
				if r.IntN(3) == 0 {
					c.release = pick(r, startup.Releases())
				}
				total["trials"]++
				c.checkLaws()
			})
		}
		t.Logf("%d cases of %s: %v", count, sorted.Keys(samples), counts)
		for event, n := range counts {
			total[event] += n
		}
	}
	if total["trials"] >= len(fileNames)*fewestCases && *onlyKind == "" { // flags and the quick run can select too few cases
		requireAllEvents(t, total)
	}
}

// fewestCases is the number of seeds for each kind that is enough for every event.
const fewestCases = 40

// requireAllEvents fails if a law was never put to the test. For law 3, a reworded answer can cause that.
func requireAllEvents(t *testing.T, counts map[string]int) {
	events := []string{"good", "bad", "fixed", "restored", "resealed", "undone"}
	for _, claim := range []claim{saysReads, saysLoses, saysRefuses, saysNobody} {
		events = append(events, claim.name)
	}
	for _, event := range events {
		if counts[event] == 0 {
			t.Errorf("no case had the event %q, so a part of the laws was not checked", event)
		}
	}
}

// checkLaws compares the other commands with the JSON of ckpt verify FILE. Each command repeats the search for damage, so a
// trial asks in only one of the other ways.
func (c *trial) checkLaws() {
	a := c.askJSON("verify", c.file)
	c.counts[a.Outcome]++
	c.checkGoodMeansAccepted(a)
	c.checkThreeResults(a)
	pick(c.r, []func(answer){c.checkText, c.checkText, c.checkJSON, c.checkArchive, c.checkDiff})(a)
	c.checkFix(a)
	if c.advises(a, true /* reseal */) || c.r.IntN(5) == 0 {
		c.checkReseal(a)
	}
}

func (c *trial) checkText(want answer) {
	got := c.ask(pick(c.r, []string{"verify", "explain"}), pick(c.r, []string{c.file, c.dir}))
	c.require(got.code == want.code, 1, "text and JSON have the same exit code", got, want)
	sentences := append([]string{want.Answer}, want.Causes...)
	for _, step := range want.Fix {
		sentences = append(sentences, strings.Split(step, "; or, ")...) // the text has a row for each alternative
	}
	for _, sentence := range sentences {
		isEscaped := strings.ContainsFunc(sentence, func(r rune) bool { return r < ' ' || (r > '~' && r != '–') })
		c.require(isEscaped || strings.Contains(got.stdout, sentence), 1, "the text has each sentence of the JSON", sentence, got)
	}
}

func (c *trial) checkJSON(want answer) {
	got := c.askJSON(pick(c.r, [][]string{{"explain", c.file}, {"explain", c.dir}, {"verify", c.dir}})...)
	c.require(got.code == want.code && got.Answer == want.Answer && slices.Equal(got.Fix, want.Fix), 1, "the answers are the same", got, want)
	for _, cause := range want.Causes { // explain adds evidence and further candidates
		hasCause := slices.ContainsFunc(got.Causes, func(longer string) bool { return strings.HasPrefix(longer, cause) })
		c.require(hasCause, 1, "the causes are the same", got, want)
	}
}

// checkArchive packs the file. ckpt takes an archive for a copy of a node, so only the verdict on the file is comparable.
func (c *trial) checkArchive(want answer) {
	dir := "node/var/lib/kubelet/"
	if c.kind == kubelet.Device {
		dir += "device-plugins/"
	}
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	if w.AddFS(fstest.MapFS{dir + fileNames[c.kind]: {Data: c.blob, Mode: 0o600}}) != nil || w.Close() != nil {
		c.t.Fatal("cannot pack the file")
	}
	archive := filepath.Join(c.t.TempDir(), "node.tar")
	c.write(archive, packed.Bytes())
	r := c.ask("verify", "-o", "jsonl", archive)
	var node struct{ FileVerdicts []answer }
	err := json.Unmarshal([]byte(r.stdout), &node)
	c.require(err == nil && len(node.FileVerdicts) == 1, 1, "the archive has one file", err, r)
	got := node.FileVerdicts[0]
	c.require(got.Format == want.Format && slices.Equal(got.Checksums, want.Checksums), 1, "an archived file has the same checksums", got, want)
	c.require(c.release == "" || got.State == want.State, 1, "an archived file has the same state", got, want)
	c.require(r.code != 0 || want.code == 0, 1, "an archive with a bad file is not good", r, want)
}

func (c *trial) checkDiff(a answer) {
	other := filepath.Join(c.t.TempDir(), fileNames[c.kind])
	c.write(other, c.sample)
	forth, back := c.run("diff", other, c.file), c.run("diff", "-o", "json", c.file, other)
	c.require(forth.code == back.code, 1, "diff is symmetric", forth, back)
	before, after := judge(c.sample, c.kind).Content, judge(c.blob, c.kind).Content
	if after != nil && forth.code == 0 {
		c.require(len(kubelet.Changes(before, after)) == 0, 1, "diff sees the content that verify judges", forth, a)
	}
}

// checkGoodMeansAccepted relies on the answers for each release. TestRecordedAnswers checks the same law with real kubelets.
func (c *trial) checkGoodMeansAccepted(a answer) {
	if a.code != 0 {
		return
	}
	for _, k := range a.Kubelets {
		if c.decides(label(k.Release, k.Gates), a.Format) {
			c.require(k.Verdict != kubelet.Refused, 2, "the deciding kubelets accept a good file", k.Release, k.Gates, a)
		}
	}
	// This part uses none of ckpt's code, so it also notices a file that is taken for an older format.
	var halves struct {
		Data         string
		DataChecksum uint32
	}
	if json.Unmarshal(c.blob, &halves) == nil && halves.Data != "" && halves.DataChecksum != 0 {
		sum := fnv.New32a()
		fmt.Fprint(sum, "(string)", halves.Data)
		c.require(sum.Sum32() == halves.DataChecksum, 2, "a good file has the right dataChecksum", a)
	}
}

const releaseList = `((?:1\.\d+(?:–|, | and )?)+)`

// A claim is a phrase in the first sentence of an answer.
type claim struct {
	name    string
	pattern *regexp.Regexp
}

var (
	releaseRange = regexp.MustCompile(`(1\.\d+)(?:–(1\.\d+))?`)
	saysReads    = claim{"says reads", regexp.MustCompile(releaseList + ` can read it(?:[,.]| \()`)}
	saysLoses    = claim{"says loses", regexp.MustCompile(releaseList + ` would lose`)}
	saysRefuses  = claim{"says refuses", regexp.MustCompile(releaseList + ` (?:cannot|will not start)`)}
	saysNobody   = claim{"says nobody", regexp.MustCompile(`no kubelet (?:can read it|starts)`)}
)

// says reports whether the answer makes a claim about a release, and counts it.
func (c *trial) says(a answer, claim claim, release string) bool {
	phrase := claim.pattern.FindString(a.Answer)
	isAboutAll := phrase != "" && !releaseRange.MatchString(phrase)
	if !isAboutAll && !listsRelease(phrase, release) {
		return false
	}
	c.counts[claim.name]++
	return true
}

// checkThreeResults compares the answer's first sentence with its table of releases.
func (c *trial) checkThreeResults(a answer) {
	for _, k := range a.Kubelets {
		reads, loses, refuses := k.Verdict == kubelet.Accepted, k.Verdict == kubelet.Lossy, k.Verdict == kubelet.Refused
		c.require(reads || loses || refuses, 3, "there are three results", k)
		c.require(loses == (len(k.Lost) > 0) && refuses == (k.Error != ""), 3, "a result has its reason", k)
		if len(k.Gates) > 0 || !slices.Contains(startup.Releases(), k.Release) {
			continue // the sentence is about supported releases with their default feature gates
		}
		says := func(claim claim) bool { return c.says(a, claim, k.Release) }
		c.require(!says(saysReads) || reads, 3, "a release that can read the file loses nothing", k.Release, k.Verdict, a)
		c.require(!says(saysLoses) || loses, 3, "a release that would lose something does", k.Release, k.Verdict, a)
		isSaidToFail := says(saysRefuses) || says(saysNobody)
		c.require(!isSaidToFail || refuses || k.Stops != "", 3, "a release that is said to fail does", k.Release, k.Verdict, a)
	}
}

// listsRelease reports whether a text such as "1.29 and 1.31–1.33" includes a release.
func listsRelease(text, release string) bool {
	return slices.ContainsFunc(releaseRange.FindAllStringSubmatch(text, -1), func(m []string) bool {
		first, last := m[1], max(m[1], m[2])
		return first <= release && release <= last
	})
}
