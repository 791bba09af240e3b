package command

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

func TestNewerHalfDecides(t *testing.T) {
	zeroed := editedCopy(t, "cpu/1.37/static-3pods", "1663840581", "0", `\"sidecar`, `\"proxy`)
	says(t, "verify "+zeroed, exitBad, "is corrupt", "1.37 will not start", "from sidecar to proxy")
	says(t, "verify --kubelet 1.34 "+zeroed, exitBad, "is corrupt")
	olderEdited := editedCopy(t, "cpu/1.37/static-3pods", "1663840581", "0", "sidecar", "proxy")
	says(t, "verify "+olderEdited, exitGood, "differs from the copy for newer kubelets", "--reseal")
	twoNames := editedCopy(t, "memory/1.37/static-1numa-1pod", `\"size`, `\"sise`, `\"free`, `\"frea`)
	says(t, "explain "+twoNames, exitBad, "memory/v3", "kubelets 1.29–1.36 can read it, but 1.37 cannot")
}

func TestFixNeedsAStoredChecksum(t *testing.T) {
	const podLevel = "cpu/1.37/static-pod-level-only+PLRM"
	truncated, withoutPods := editedCopy(t, podLevel), editedCopy(t, podLevel)
	text := contentOf(t, truncated)
	setContent(t, truncated, text[:len(text)-20])
	setContent(t, withoutPods, regexp.MustCompile(`,\\"podEntries.*?}}`).ReplaceAllString(text, ""))
	unsigned := editedCopy(t, "memory/1.29/static-1numa-1pod", "1792055876", "0")
	for _, file := range []string{truncated, withoutPods, unsigned} {
		says(t, "fix --yes "+file, exitBad, nothingChanged)
		says(t, "fix --yes --kubelet 1.34 "+file, exitBad, nothingChanged)
	}
}

func TestFixOfFileAgreesWithItsNode(t *testing.T) {
	const file = " ../../../examples/broken-node/var/lib/kubelet/memory_manager_state"
	says(t, "verify"+file, exitBad, "4 KiB less")
	says(t, "fix --dry-run"+file, exitBad, "4 KiB less", "recalculate NUMA memory totals")
}

func TestDeviceFileBesideTheOthers(t *testing.T) {
	dir := filepath.Dir(editedCopy(t, "cpu/1.29/static-3pods"))
	setContent(t, filepath.Join(dir, "kubelet_internal_checkpoint"), "\x00\x00")
	for _, command := range []string{"verify ", "explain ", "fix --yes "} {
		says(t, command+dir, exitBad, "kubelet_internal_checkpoint is damaged")
	}
}

func TestRollbackOfFile(t *testing.T) {
	allocated := editedCopy(t, "allocated/1.35/2pods")
	says(t, "verify "+allocated, exitGood, "1.29–1.31 cannot, and 1.32 would lose all its entries")
	says(t, "verify --kubelet 1.32 "+allocated, exitGood, "1.32 would read it but lose all its entries", "ckpt fix --kubelet 1.32 "+allocated)
	convertible := editedCopy(t, "cpu/1.36/static-3pods+PLRM")
	says(t, "verify --kubelet 1.35 "+convertible, exitBad, "run: ckpt fix --kubelet 1.35 "+convertible)
	for _, command := range []string{"verify", "fix"} {
		says(t, command+" --kubelet 1.30 "+editedCopy(t, "dra/1.35/2claims"), exitBad,
			"claims default/claim-1 and default/claim-2", "kubectl drain", "kubectl uncordon")
	}
}

func TestPodListNamesThePodsOfAFile(t *testing.T) {
	pods := filepath.Join(t.TempDir(), "pods.json")
	setContent(t, pods, `{"kind":"List","items":[{"metadata":{"name":"db-0","namespace":"lab","uid":"604fb023a58cca8ebae068052e1a322d"}}]}`)
	says(t, "verify --pods "+pods+" ../../../examples/valid/memory_manager_state", exitGood, "is valid")
	for _, command := range []string{"verify", "verify -o json", "explain", "fix --dry-run"} {
		says(t, command+" --pods "+pods+" ../../../examples/corrupt/memory_manager_state", exitBad, "container main in pod lab/db-0")
	}
}

func TestChecksumOfPastedFile(t *testing.T) {
	const source, prompt = "cpu/1.29/static-3pods", "$ cat cpu_manager_state\n{"
	says(t, "verify "+editedCopy(t, source, "{", prompt), exitBad, "contains an intact state file", "in the embedded state file, the checksum matches")
	says(t, "verify "+editedCopy(t, source, "{", prompt, "2-3", "2-4"), exitBad, "is damaged", "in the embedded state file, the checksum does not match")
}

func TestFixPrefersGateToDrain(t *testing.T) {
	const source, gates = "cpu/1.36/static-pod-level+PLRM", "--gates PodLevelResourceManagers=true"
	const example = "../../../examples/format-v2/memory_manager_state"
	for _, command := range []string{"verify", "fix --dry-run"} {
		says(t, command+" --kubelet 1.37 "+example, exitBad, "is intact, but kubelet 1.37 can read it only with the feature gate")
	}
	for _, file := range []string{editedCopy(t, source), editedCopy(t, source, "{", "$ cat cpu_manager_state\n{")} {
		code, out, _ := runCkpt("fix", "--dry-run", "--kubelet", "1.37", file)
		if code != exitBad || !strings.Contains(out, gates) || strings.Contains(out, "drain") {
			t.Errorf("exit code %d, want %d and the gate instead of a drain:\n%s", code, exitBad, out)
		}
		says(t, "fix --dry-run --kubelet 1.37 --gates PodLevelResourceManagers=false "+file, exitBad, "kubectl drain")
		says(t, "fix --dry-run --kubelet 1.35 "+file, exitBad, "kubectl drain")
		says(t, "fix --yes --kubelet 1.37 "+gates+" "+file, exitGood)
	}
}

func TestSyntaxErrorIsShown(t *testing.T) {
	const source = "cpu/1.29/static-3pods"
	says(t, "verify "+editedCopy(t, source, `"4"`, `"5",`), exitBad, `"sidecar":"5",→}},"checksum"`)
	withSecret := editedCopy(t, source, `"4"`, `"token=hunter2" "x"`)
	says(t, "verify "+withSecret, exitBad, `"sidecar":"********"→`)
	says(t, "verify --show-secrets "+withSecret, exitBad, `"token=hunter2"→`)
}

func TestCommonAdviceFitsTheTerminal(t *testing.T) {
	const source = "memory/1.29/static-1numa-1pod"
	for _, file := range []string{editedCopy(t, source, `"app"`, `"apq"`), editedCopy(t, source, `1792055876}`, "")} {
		t.Chdir(filepath.Dir(file))
		_, answer, _ := run(80, nil, "verify", "--no-color", filepath.Base(file))
		for line := range strings.SplitSeq(answer, "\n") {
			if termtext.Width(line) > 80 {
				t.Errorf("the line is wider than 80 columns: %s", line)
			}
		}
	}
}

func TestValidFilesShareASentenceOnATerminal(t *testing.T) {
	_, answer, _ := run(200, nil, "verify", goodFile, goodFile)
	if strings.Count(answer, "can read it") != 1 || !strings.Contains(answer, "is valid too") {
		t.Errorf("want the kubelets to be listed once:\n%s", answer)
	}
}

func TestCauseNamesTheRemovedPod(t *testing.T) {
	const pod = "39e8f42e-c31c-5523-b94a-280a7aa13c19"
	file := editedCopy(t, "cpu/1.37/static-3pods", `"`+pod+`":{"worker":"8,10,12"},`, "", "0-1,9,11,13-15", "0-1,8-15")
	says(t, "verify "+file, exitGood, "the entry of pod "+pod+" was removed, and defaultCpuSet changed from 0-1,9,11,13-15 to 0-1,8-15")
}

func TestGrownEntryIsNotCalledRemoved(t *testing.T) {
	file := editedCopy(t, "memory/1.29/static-1numa-1pod", `"size":`, `"size":1`, `"checksum":`, `"checksum":1`)
	if _, answer, _ := run(0, nil, "explain", file); !strings.Contains(answer, "is corrupt") || strings.Contains(answer, "removed") {
		t.Errorf("want a corrupt file, and no word of a removed entry:\n%s", answer)
	}
}

func TestNextReleaseNeedsANode(t *testing.T) {
	says(t, "verify --kubelet next "+editedCopy(t, "cpu/1.37/static-3pods"), exitUsage, "needs a node")
}

func TestEachOfManyFilesGetsItsRepair(t *testing.T) {
	args := []string{"verify"}
	for range maxFailedSearches + 1 {
		args = append(args, editedCopy(t, "cpu/1.29/static-3pods", "8,10,12", "8,10,13"))
	}
	if _, answer, _ := run(0, nil, args...); strings.Count(answer, "to restore the original") != maxFailedSearches+1 {
		t.Errorf("want a restoration for each file:\n%s", answer)
	}
}

func TestFileCutBetweenItsHalvesIsNotRestored(t *testing.T) {
	for _, source := range []string{"cpu/1.37/static-3pods", "memory/1.37/created-at-start-None"} {
		file := editedCopy(t, source)
		whole := contentOf(t, file)
		between := strings.Index(whole, `,"data"`)
		for end := between - 2; end < between+14; end += effort.Every(1) {
			for _, tail := range []string{"", "\n", strings.Repeat("\x00", len(whole)-end)} {
				setContent(t, file, whole[:end]+tail)
				says(t, "fix --yes "+file, exitBad, nothingChanged)
			}
		}
	}
}

func TestBlankFieldNameIsVisible(t *testing.T) {
	file := editedCopy(t, "cpu/1.29/static-default-only", `"policyName"`, `" "`, `"defaultCpuSet":"`, `"defaultCpuSet":"1m`)
	says(t, "verify "+file, exitBad, `the unknown field " "`)
}
