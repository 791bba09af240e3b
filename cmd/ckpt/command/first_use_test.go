package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const examplesDir = "../../../examples/"

// repairedExample returns a copy of the example node after ckpt fix.
func repairedExample(t *testing.T) (root string) {
	t.Helper()
	root = t.TempDir()
	if err := os.CopyFS(root, os.DirFS(examplesDir+"broken-node")); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --yes --root "+root, exitGood, "Done")
	return root
}

func TestMessageInPlaceOfAPath(t *testing.T) {
	const hint = "pipe it into: ckpt explain -"
	for argument, wantHint := range map[string]bool{
		"checkpoint is corrupted":                       true,
		strings.Repeat("checkpoint is corrupted, ", 20): true, // too long for a file name
		"no-such-file":                                  false,
		"old copy/cpu_manager_state":                    false,
	} {
		code, out, _ := runCkpt("explain", argument)
		if code != exitUndecided || strings.Contains(out, hint) != wantHint {
			t.Errorf("exit code %d, want the hint: %t\n%s", code, wantHint, out)
		}
	}
}

func TestDumpSaysWhetherADifferenceIsNormal(t *testing.T) {
	says(t, "debug dump "+examplesDir+"valid/memory_manager_state", exitGood, "differs (this is normal")
	code, out, _ := runCkpt("debug", "dump", examplesDir+"corrupt/memory_manager_state")
	if code != exitBad || !strings.Contains(out, "differs\n") || strings.Contains(out, "normal") {
		t.Errorf("exit code %d for a corrupt file:\n%s", code, out)
	}
}

func TestOutcomeIsNearTheTopOfJSON(t *testing.T) {
	const topLines = 5
	for _, command := range []string{"verify", "explain"} {
		for _, example := range []string{"broken-node", "corrupt/memory_manager_state"} {
			_, out, _ := runCkpt(command, "-o", "json", examplesDir+example)
			above, _, found := strings.Cut(out, `"outcome": "bad"`)
			if !found || strings.Count(above, "\n") >= topLines {
				t.Errorf("%s %s: want the outcome within the first %d lines:\n%s", command, example, topLines, out)
			}
		}
	}
}

func TestUnknownFitOpensWithWhatIsKnown(t *testing.T) {
	root := repairedExample(t)
	for requests, want := range map[string]string{
		"cpu=2,memory=1Gi":    "The CPUs and memory are free, but it is unknown whether kubelet 1.34 would admit the pod: ",
		"cpu=500m,memory=1Gi": "The memory is free, but it is unknown whether ", // the pod gets no exclusive CPUs
	} {
		code, out, _ := runCkpt("explain", "--fits", requests, root)
		if code != exitUndecided || !strings.HasPrefix(out, want) {
			t.Errorf("%s: exit code %d, want %q:\n%s", requests, code, want, out)
		}
	}
}

// collectedFixLog returns the copy of ckpt-fix.log in the archive of the node at root.
func collectedFixLog(t *testing.T, root string) string {
	t.Helper()
	archive := filepath.Join(t.TempDir(), "node.tar.gz")
	if code, _, errs := runCkpt("collect", "--root", root, archive); code != exitGood || errs != "" {
		t.Fatalf("collect: exit code %d: %s", code, errs)
	}
	sameAnswer(t, root, archive, "verify")
	return contentOf(t, unpackNode(t, archive)+"/var/lib/kubelet/ckpt-fix.log")
}

func TestCollectKeepsTimesAndNamesOfRepairs(t *testing.T) {
	root := repairedExample(t)
	runCkpt("fix", "--undo", "--yes", "--root", root)
	timeAndName := regexp.MustCompile(`"time":"[^"]*","files":\[{"file":"memory_manager_state"`)
	want := timeAndName.FindAllString(contentOf(t, root+"/var/lib/kubelet/ckpt-fix.log"), -1)
	if len(want) != 2 {
		t.Fatalf("want a fix and an undo in the node's log, got %q", want)
	}
	log := collectedFixLog(t, root)
	if !strings.Contains(log, want[0]) || !strings.Contains(log, want[1]+`,"why":"undo"`) {
		t.Errorf("want %q in the archive's log:\n%s", want, log)
	}
}

func TestCollectKeepsNoOtherTextOfRepairs(t *testing.T) {
	const planted = `{"time":"2031-02-03T04:05:06Z","note":"hunter2","files":[` +
		`{"file":"hunter2","why":"hunter2","basis":"hunter2","was":"hunter2","is":"hunter2","cost":{"pods":["hunter2"]}},` +
		`{"file":"../hunter2/kubelet_internal_checkpoint"},{"file":"device-plugins/kubelet_internal_checkpoint"}]}
{"time":"hunter2"}
hunter2
`
	root := repairedExample(t)
	setContent(t, root+"/var/lib/kubelet/ckpt-fix.log", planted)
	log := collectedFixLog(t, root)
	if strings.Contains(log, "hunter2") {
		t.Errorf("the archive's log has the secret:\n%s", log)
	}
	for _, want := range []string{"2031-02-03T04:05:06Z", "*/kubelet_internal_checkpoint", "device-plugins/kubelet_internal_checkpoint"} {
		if !strings.Contains(log, want) {
			t.Errorf("want %q in the archive's log:\n%s", want, log)
		}
	}
}

func TestSummaryDoesNotUndercountStartingKubelets(t *testing.T) {
	says(t, "verify "+examplesDir+"healthy-node.tar.gz ../../../testdata/incidents/stopped-reservation-1.34.tar.gz", exitBad,
		"1 of 2 nodes passed the check. 1 node has pods at risk.")
}

func TestPodIsNamedAsKubectlNamesIt(t *testing.T) {
	const explain = "explain " + examplesDir + "healthy-node.tar.gz --pod "
	says(t, explain+"db", exitUndecided, "Did you mean shop/db-")
	says(t, explain+"pod/db", exitUndecided, "Did you mean shop/db-")
	_, want, _ := runCkpt(strings.Fields(explain + "db-db97dc67c-4lzzb")...)
	says(t, explain+"pod/db-db97dc67c-4lzzb", exitGood, want)
}

func TestMistakesWithTheConfigFlag(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new.yaml")
	verify := "verify " + examplesDir + "healthy-node.tar.gz --config " + file
	says(t, verify, exitUndecided, `new.yaml" does not exist`)
	for text, cause := range map[string]string{
		"kubeReserved:\n\tcpu: 1\n":                        "line 2 is indented with a tab",
		"# a:\u00a0b\nport: 1\nmaxPods:\u00a05\nkind: a\n": "line 3 has a non-breaking space",
		"```yaml\nmaxPods: 5\n```\n":                       "line 1 is a Markdown code fence",
		"a: [\n\tb,\n":                                     "did not find expected node content", // the tab is allowed there
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		says(t, verify, exitBad, "new.yaml is not valid YAML.", cause)
	}
}
