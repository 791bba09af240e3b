package message

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite the tables of docs/errors.md")

// wrapper is what kubelets put before each error in reading a state file or the kubeconfig. The page spells it out only once.
var wrapper = regexp.MustCompile(`^(could not restore state from checkpoint|failed to get checkpoint dra_manager_state|` +
	`unable to load kubeconfig|invalid kubeconfig): (… )?([^…])`)

// The messages of plainTopics are in plain words, so their meaning would only repeat them. crypticEntries are the exceptions.
var (
	plainTopics = []string{
		changedMachine.Title, changedConfig.Title, wrongConfig.Title, wrongFlag.Title, rejectedPod.Title, uncheckedRejection.Title,
		refusedManifest.Title, unscheduledPod.Title, waitingPod.Title,
	}
	crypticEntries = []string{
		"memory-amounts-changed", "hugepage-size-gone", "reserved-memory-inexact", "topology-affinity", "status-topology-affinity",
		"too-little-numa-memory", "numa-node-in-other-group", "driver-checkpoint-corrupt", "driver-checkpoint-unreadable", "claim-not-unprepared",
	}
)

func tableOf(topic Topic) string {
	table := "| Message | Explanation |\n|---|---|\n"
	var explanations []string
	messages := map[string][]string{} // entries with the same explanation share a row
	for _, e := range topic.Entries {
		values := namedValues(e)
		explanation := asSentence(e.Cause)
		if !slices.Contains(plainTopics, topic.Title) || slices.Contains(crypticEntries, e.ID) {
			explanation = asSentence(e.Say(values)) + " " + explanation
		}
		texts, seen := messages[explanation]
		if !seen {
			explanations = append(explanations, explanation)
		}
		for _, text := range e.Texts {
			code := "`" + wrapper.ReplaceAllString(text.Fill(values), "… $3") + "`"
			if !slices.ContainsFunc(texts, func(t string) bool { return strings.EqualFold(t, code) }) {
				texts = append(texts, code)
			}
		}
		messages[explanation] = texts
	}
	for _, explanation := range explanations {
		table += fmt.Sprintf("| %s | %s |\n", strings.Join(messages[explanation], "<br>"), explanation)
	}
	return table
}

var wordStart = regexp.MustCompile(`[A-Z]`)

// namedValues gives a name such as OTHER_GATE to each value that the meaning of an entry mentions.
func namedValues(e Entry) Values {
	all := Values{}
	for _, text := range e.Texts {
		_, names := text.Split()
		for _, name := range names {
			if name != "" && name != FreeText && name != List {
				all[name] = strings.ToUpper(wordStart.ReplaceAllString(name, "_$0"))
			}
		}
	}
	meaning := e.Say(all)
	maps.DeleteFunc(all, func(_, value string) bool { return !regexp.MustCompile(`\b` + value).MatchString(meaning) })
	return all
}

// plainWord matches a first word that may get a capital letter, unlike the name of a setting or a file.
var plainWord = regexp.MustCompile(`^[a-z]+[ ,]`)

// asSentence turns a clause of an answer into a sentence. In an answer, a clause that begins with "it" follows
// words about the kubelet, so here it has to name the kubelet.
func asSentence(clause string) string {
	if rest, found := strings.CutPrefix(clause, "it "); found {
		clause = "the kubelet " + rest
	} else if rest, found := strings.CutPrefix(clause, "its "); found {
		clause = "the kubelet's " + rest
	}
	if plainWord.MatchString(clause) {
		clause = strings.ToUpper(clause[:1]) + clause[1:]
	}
	return clause + "."
}

// Each topic is a section of docs/errors.md, with the table of its entries.
func TestDocument(t *testing.T) {
	const path = "../../../docs/errors.md"
	doc, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want := string(doc)
	for _, topic := range Topics() {
		section := regexp.MustCompile(`(?m)^## ` + regexp.QuoteMeta(topic.Title) + `\n(?:[^|#\n].*\n|\n)*((?:\|.*\n)+)`)
		at := section.FindStringSubmatchIndex(want)
		if at == nil {
			t.Fatalf("docs/errors.md needs a section %q with a table", topic.Title)
		}
		want = want[:at[2]] + tableOf(topic) + want[at[3]:]
	}
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(want, string(doc)); diff != "" {
		t.Errorf("docs/errors.md differs from the catalogue; run this test with -update (-want +got):\n%s", diff)
	}
}

func TestEntries(t *testing.T) {
	seen := map[string]bool{}
	for _, topic := range Topics() {
		for _, e := range topic.Entries {
			if seen[e.ID] || e.ID == "" || e.Cause == "" || e.Next == "" || e.Texts == nil {
				t.Errorf("%q: want a unique ID, a cause, a next command and texts", e.ID)
			}
			seen[e.ID] = true
			isAboutKubelet := topic.Effect == Stops || topic.Effect == Ignores
			if first, _, _ := strings.Cut(string(e.Says), " "); !isAboutKubelet && (first == "it" || first == "its") {
				t.Errorf("%s says %q, want it to name the pod", e.ID, e.Says)
			}
			values := Values{}
			for _, text := range e.Texts {
				_, names := text.Split()
				for _, name := range names {
					values[name] = "1"
				}
			}
			if says := e.Say(values); says == "" || strings.Contains(says, Omitted) {
				t.Errorf("%s says %q, want all its values to come from its texts", e.ID, says)
			}
		}
	}
}

func TestWith(t *testing.T) {
	for got, want := range map[string]string{
		UnknownPolicy.With(`a"{b}`):         `unknown policy: "a\"{b}"`,
		UnknownPolicy.With(Verbatim(`a"b`)): `unknown policy: "a"b"`,
		ReservedOffline.With("0-9", 3):      "reserved-cpus: 0-9 is not a subset of online-cpus: 3",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
