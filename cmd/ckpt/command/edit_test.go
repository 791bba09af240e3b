package command

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const twoHalves = "cpu/1.37/static-3pods"

// These edits remove a container from one half of twoHalves, and append its CPU to the shared pool.
var (
	editOfOlderHalf = []string{`,"sidecar":"4"`, "", `13-15"`, `13-15,4"`}
	editOfNewerHalf = []string{`,\"sidecar\":\"4\"`, "", `13-15\"`, `13-15,4\"`}
)

// indentAndSort formats JSON as jq -S does.
func indentAndSort(t *testing.T, text string) string {
	t.Helper()
	var members map[string]json.RawMessage
	if err := json.Unmarshal([]byte(text), &members); err != nil {
		t.Fatal(err)
	}
	blob, err := json.MarshalIndent(members, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	return string(blob)
}

func TestPlanNamesTheEditThatItDrops(t *testing.T) {
	file := editedCopy(t, twoHalves, editOfOlderHalf...)
	edited := contentOf(t, file)
	for name, text := range effort.FewOf(1, map[string]string{
		"no other damage": edited,
		"byte order mark": "\ufeff" + edited,
		"extra comma":     strings.Replace(edited, `"2-3"`, `"2-3",`, 1),
		"missing comma":   strings.Replace(indentAndSort(t, edited), `15,4",`, `15,4"`, 1),
		"tail":            edited + "\x00",
	}) {
		t.Run(name, func(t *testing.T) {
			want := []string{"from 0-1,9,11,13-15,4 to 0-1,9,11,13-15", "add the entry of container sidecar"}
			setContent(t, file, text)
			says(t, "fix --yes "+file, exitGood, want...)
			n := madeHere(t)
			n.Files[fakenode.CPUFile] = []byte(text)
			n.Write("n")
			says(t, "fix --dry-run -o json --root n --kubelet 1.36", exitBad, want...)
			says(t, "fix --yes --root n /var/lib/kubelet/cpu_manager_state", exitGood, want...)
		})
	}
	setContent(t, file, strings.Replace(edited, `"static",`, `static,`, 1))
	says(t, "fix --yes "+file, exitGood, "any edit of the damaged copy is lost")
}

func TestAdaptationNamesTheEditThatItDrops(t *testing.T) {
	n := madeHere(t)
	n.EditCPUState(func(s *kubelet.CPUState) { s.DefaultCPUSet += ",99" })
	n.Files[fakenode.CPUFile] = []byte(strings.Replace(string(n.Files[fakenode.CPUFile]), "sidecar", "proxy", 1))
	n.Files[fakenode.CPUFile] = regexp.MustCompile(`"checksum":\d+`).ReplaceAll(n.Files[fakenode.CPUFile], []byte(`"checksum":0`))
	n.Write("n")
	says(t, "fix --yes --root n", exitGood, "take CPU 99 out", "in the copy for older kubelets, remove the entry of container proxy")
}

func TestPlanSummarisesManyChanges(t *testing.T) {
	var added strings.Builder
	for i := range 30 {
		fmt.Fprintf(&added, `"init-%d":"4",`, i)
	}
	says(t, "fix --yes "+editedCopy(t, twoHalves, `"sidecar"`, added.String()+`"sidecar"`), exitGood, "and 21 more changes")
}

func TestEditWithOtherTools(t *testing.T) {
	for _, edit := range effort.Few(1, [][]string{editOfOlderHalf, editOfNewerHalf}) {
		file := editedCopy(t, twoHalves, edit...)
		indented := indentAndSort(t, contentOf(t, file))
		setContent(t, file, indented)
		says(t, "fix --yes "+file, exitGood, "container sidecar")
		says(t, "diff "+editedCopy(t, twoHalves)+" "+file, exitGood)

		utf16 := "\xff\xfe" + strings.Join(strings.Split(indented, ""), "\x00") + "\x00"
		for _, text := range []string{indented, "\ufeff" + indented, utf16} {
			setContent(t, file, text)
			says(t, "fix --reseal --yes "+file, exitGood, "(CPU 4) was removed", "  the file now lists CPUs 0-15", "not checked against a node")
			says(t, "verify --strict "+file, exitGood, "is valid")
			if text := contentOf(t, file); strings.Count(text, "0-1,4,9,11,13-15") != 2 {
				t.Errorf("want CPU 4 in the shared pool of both halves: %s", text)
			}
		}
	}
}

func TestAnswersForEdits(t *testing.T) {
	const reseal = "fix --reseal --yes "
	says(t, "verify "+editedCopy(t, twoHalves, editOfOlderHalf...), exitGood, "they ignore an edit")
	says(t, reseal+editedCopy(t, twoHalves, `13-15"`, `13-16"`, `13-15\"`, `16,13-15\"`), exitGood, "now lists CPUs 0-16")
	says(t, reseal+editedCopy(t, "cpu/1.29/static-3pods", "1663840581", "0"), exitGood, "cannot tell what was edited")
	says(t, reseal+editedCopy(t, twoHalves, `"4"`, "\n\"4\",\n"), exitBad, "comma before a closing bracket (line 2, column 4)")
	says(t, reseal+editedCopy(t, twoHalves, `13-15\"`, `13-15, 16\"`), exitBad, "is not a valid cpuset")
	says(t, reseal+editedCopy(t, "memory/1.37/static-1numa-1pod", `"size":2147483648`, `"size":1073741824`), exitBad,
		`set machineState["0"].memoryMap["memory"].reserved to 1073741824`, ".free to 15569256448")

	shortened := editedCopy(t, "cpu/1.29/static-3pods", "{", "node-a | CHANGED\n{", `,"checksum":1663840581`, "")
	if _, answer, _ := run(0, nil, "explain", shortened); !strings.Contains(answer, "8,10,12") || strings.Contains(answer, "arrow") {
		t.Errorf("want the content of a pasted file, and no excerpt of the prompt:\n%s", answer)
	}
}

func TestSalvageOfIndentedFile(t *testing.T) {
	n := madeHere(t)
	start, _, _ := strings.Cut(string(n.Files[fakenode.CPUFile]), "sidecar")
	n.Files[fakenode.CPUFile] = []byte(strings.ReplaceAll(start, "{", "{\r\n\t"))
	n.Write("n")
	if _, plan, _ := run(0, nil, "fix", "--yes", "--allow-loss", "--root", "n"); !strings.Contains(plan, "Done") {
		t.Fatalf("nothing was written:\n%s", plan)
	}
	if text := contentOf(t, "n/var/lib/kubelet/cpu_manager_state"); !strings.Contains(text, `"worker":"8,10,12"`) {
		t.Errorf("an entry before the cut is lost: %s", text)
	}
}

func TestSalvageNamesTheNewSharedPool(t *testing.T) {
	n := madeHere(t)
	oldPool := n.CPUState().DefaultCPUSet
	start, _, _ := strings.Cut(string(n.Files[fakenode.CPUFile]), "}")
	n.Write("n")
	for _, padding := range []string{"", "\x00\x00"} {
		setContent(t, "n/var/lib/kubelet/cpu_manager_state", start+padding)
		says(t, "fix --yes --allow-loss --root n", exitGood, "change defaultCpuSet from "+oldPool)
	}
}

func TestTruncatedFileCountsEachEntryOnce(t *testing.T) {
	file := editedCopy(t, "cpu/1.37/static-3pods")
	start, _, _ := strings.Cut(contentOf(t, file), "dataChecksum")
	setContent(t, file, start)
	says(t, "verify "+file, exitBad, "3 entries are still complete")
}

func TestMonitoringFollowsTheOutcome(t *testing.T) {
	file := editedCopy(t, "cpu/1.29/static-3pods", "{", `{"extra":1,`)
	says(t, "verify -o npd "+file, exitGood, "is good")
	says(t, "verify -o npd --strict "+file, exitBad, "--strict counts as a fault")
	says(t, "verify -o npd --set reservedSystemCPUs=0 "+file, exitUndecided, "cannot be checked")
}

func TestIdleNodeDropsEditWithoutChecksum(t *testing.T) {
	n := madeHere(t)
	n.Files[fakenode.CPUFile] = regexp.MustCompile(`hecksum":\d+`).ReplaceAll(n.Files[fakenode.CPUFile], []byte(`hecksum":0`))
	afterBoot(n)
	n.Write("n")
	says(t, "fix --yes --root n", exitGood, "the checksum is 0 or missing", "write a valid file without assignments")
}
