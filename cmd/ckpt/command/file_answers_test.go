package command

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// recordedStateFiles returns the content of the files that real kubelets wrote, and of the edited ones, by path. The quick
// run takes two small ones of each kind.
func recordedStateFiles(t *testing.T) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	patterns := []string{"edited/*.json"}
	for _, kind := range kindNames() {
		patterns = append(patterns, "kubelets/"+kind+"/*/*.json")
	}
	for _, pattern := range patterns {
		paths, err := filepath.Glob("../../../testdata/" + pattern)
		if err != nil || len(paths) == 0 {
			t.Fatalf("no files match %s: %v", pattern, err)
		}
		if effort.Quick() { // the search for damage is slow in large files
			paths = slices.DeleteFunc(paths, func(path string) bool { return len(contentOf(t, path)) > 500 })
		}
		for _, path := range effort.Few(2, paths) {
			files[path], err = os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return files
}

// withDigitChanged returns blob with another digit in place of the last one before its middle.
func withDigitChanged(blob []byte) []byte {
	changed := bytes.Clone(blob)
	if i := bytes.LastIndexAny(blob[:len(blob)/2], "12345678"); i >= 0 {
		changed[i]++
	}
	return changed
}

func hasRow(answer, labels string) bool {
	return slices.ContainsFunc(strings.Split(labels, "|"), func(label string) bool { return strings.Contains(answer, "\n  "+label+" ") })
}

// checkFileAnswer fails unless an answer for a single file tells its reader why, and what to do.
func checkFileAnswer(t *testing.T, about, answer string, code int) {
	t.Helper()
	line, _, _ := strings.Cut(answer, "\n")
	isValid := strings.Contains(line, " is valid")
	fault := ""
	switch {
	case code == exitBad && !hasRow(answer, "cause"):
		fault = "is bad, but has no cause"
	case code != exitGood && !hasRow(answer, "fix|next"):
		fault = "has no next step"
	case isValid && (code != exitGood || hasRow(answer, "cause|fix")):
		fault = "calls the file valid, but finds a fault"
	case isValid && !strings.Contains(line, "not checked against a node"):
		fault = "does not say that no node was checked"
	case strings.Count(line, ": ") > 1:
		fault = "has several colons in its first line"
	}
	if fault != "" {
		t.Errorf("%s: the answer (exit code %d) %s:\n%s", about, code, fault, answer)
	}
}

// The files are checked many at a time, so most get no diagnosis.
func TestEveryFileAnswerHasCauseAndNextStep(t *testing.T) {
	dir := t.TempDir()
	for path, blob := range recordedStateFiles(t) {
		variants := map[string][]byte{
			"intact": blob, "empty": nil, "truncated": blob[:len(blob)/2], "zeroed": make([]byte, len(blob)),
			"edited": withDigitChanged(blob), "appended": append(bytes.Clone(blob), "x"...), "gzipped": []byte(gzipped(string(blob))),
			"retyped": bytes.Replace(blob, []byte(`hecksum":`), []byte(`hecksum":[],"was":`), 1),
		}
		kind := kubelet.Judge(blob, kubelet.Options{}).Kind
		if kind == kubelet.Unknown {
			kind = kubelet.Device
		}
		kindDir := filepath.Join(dir, string(kind))
		if err := os.MkdirAll(kindDir, 0o700); err != nil {
			t.Fatal(err)
		}
		for variant, content := range variants {
			name := filepath.Base(filepath.Dir(path)) + "." + filepath.Base(path) + "." + variant
			if err := os.WriteFile(filepath.Join(kindDir, name), content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	codes := map[string]int{"good": exitGood, "bad": exitBad, "unknown": exitUndecided}
	firstLines := regexp.MustCompile(`(?m)^\S`)
	for _, kind := range kindNames() {
		for _, flags := range effort.Few(1, []string{"", "--kubelet 1.36 --strict"}) {
			args := append([]string{"verify", "--kind", kind, filepath.Join(dir, kind)}, strings.Fields(flags)...)
			_, text, errs := run(0, nil, args...)
			_, table, _ := run(0, nil, append(args, "-o", "tsv")...)
			rows, starts := strings.Split(strings.TrimSuffix(table, "\n"), "\n"), firstLines.FindAllStringIndex(text, -1)
			if len(rows) <= 10 || len(rows) != len(starts) {
				t.Fatalf("%s: %d answers for %d files: %s", kind, len(starts), len(rows), errs)
			}
			starts = append(starts, []int{len(text)})
			for i, row := range rows {
				outcome := strings.Split(row, "\t")[1]
				checkFileAnswer(t, flags, text[starts[i][0]:starts[i+1][0]], codes[outcome])
			}
		}
	}
}

// If an answer advises ckpt fix FILE, that command must restore the file.
func TestAdviceForFileWorks(t *testing.T) {
	advice := regexp.MustCompile(`(?m)^  fix +to restore the original content.*, run: ckpt (fix .*)$`)
	for _, test := range effort.Few(2, []struct {
		path, old, now string
		restores       bool
	}{
		{"cpu/1.29/static-3pods.json", `"8,10,12"`, `"8,10,13"`, true},
		{"cpu/1.37/static-3pods.json", `"worker":"8,10,12"`, `"worker":"8,10,13"`, true},
		{"cpu/1.37/static-3pods.json", `\"8,10,12\"`, `\"8,10,13\"`, true},
		{"cpu/1.29/static-3pods.json", `{`, "\ufeff{", true},
		{"memory/1.29/static-1numa-1pod.json", `"size":`, `"size":1`, true},
		{"cpu/1.29/static-3pods.json", `1663840581`, `"1663840581"`, true},
		{"dra/1.35/2claims.json", "claim-1", "claim-7", true},
		{"allocated/1.35/pod-level.json", "500m", "600m", true},
		{"cpu/1.29/static-3pods.json", `"checksum":1663840581}`, "", false},
	}) {
		good, err := os.ReadFile("../../../testdata/kubelets/" + test.path)
		if err != nil {
			t.Fatal(err)
		}
		kind, _, _ := strings.Cut(test.path, "/")
		name := map[string]string{"allocated": "allocated_pods_state"}[kind]
		if name == "" {
			name = kind + "_manager_state"
		}
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, bytes.Replace(good, []byte(test.old), []byte(test.now), 1), 0o600); err != nil {
			t.Fatal(err)
		}
		code, answer, _ := run(0, nil, "verify", file)
		checkFileAnswer(t, test.path, answer, code)
		command := advice.FindStringSubmatch(answer)
		if (command != nil) != test.restores {
			t.Errorf("%s with %s: advises ckpt fix FILE is %t:\n%s", test.path, test.now, command != nil, answer)
		}
		if command == nil {
			continue
		}
		code, out, errs := run(0, nil, append(strings.Fields(command[1]), "--yes")...)
		if fixed, _ := os.ReadFile(file); code != exitGood || !bytes.Equal(fixed, good) {
			t.Errorf("%s with %s: ckpt %s did not restore the file, exit code %d: %s%s", test.path, test.now, command[1], code, out, errs)
		}
	}
}

func TestCausesInPlainWords(t *testing.T) {
	for _, test := range []struct{ path, old, now, want string }{
		{"cpu/1.29/static-3pods.json", `1663840581`, `"1663840581"`, "the value of checksum was put in quotes"},
		{"memory/1.37/static-1numa-1pod.json", `"checksum":1792055876`, `"checksum":0`, "lacks one of its two checksums, so kubelets 1.29–"},
		{"memory/1.29/static-1numa-1pod.json", `"free":`, `"free":1`, "in the file, the free "},
		{"cpu/1.29/static-3pods.json", `1663840581`, `1663840591`,
			"  only the stored checksum was changed, from 1663840581 to 1663840591; the content is intact"},
		{"memory/1.37/static-1numa-1pod.json", `1792055876`, `"1792055876"`, "is damaged: a value has the wrong type, so no kubelet"},
		{"memory/1.37/static-1numa-1pod.json", `1792055876`, `"1792055876"`, "not checked, because the file cannot be decoded"},
		{"memory/1.37/static-1numa-1pod.json", `1792055876`, `"1792055876"`, "in the copy for older kubelets, the "},
		{"cpu/1.37/static-3pods.json", `"2-3","sidecar":"4"}},"checksum":16`, `"1-9","sidecar":"14"}},"checksum":27`,
			"cause     the two copies of the state differ in 3 places"},
	} {
		good, err := os.ReadFile("../../../testdata/kubelets/" + test.path)
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "state")
		if err := os.WriteFile(file, bytes.Replace(good, []byte(test.old), []byte(test.now), 1), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, answer, _ := run(0, nil, "verify", file); !strings.Contains(answer, test.want) {
			t.Errorf("%s with %s: want %q in:\n%s", test.path, test.now, test.want, answer)
		}
	}
}

func TestAnswerNamesWhatWasAsked(t *testing.T) {
	const dir = "../../../testdata/kubelets/"
	for question, want := range map[string]string{
		"--set memoryManagerPolicy=None " + dir + "memory/1.29/static-1numa-1pod.json": "you asked about the policy None\n",
		"--set cpuManagerPolicy=none " + dir + "cpu/1.29/static-3pods.json":            "you asked about the policy none\n",
		"--set memoryManagerPolicy=None " + dir + "memory/1.37/odd-policy.json":        "names a policy that no Linux kubelet has",
		dir + "cpu/1.13/v1-static-default-only.json":                                   "and kubelets 1.29–",
		"--kubelet 1.13,1.29 " + dir + "cpu/1.13/v1-static-default-only.json":          "and kubelets 1.13 and 1.29 can read it",
	} {
		_, answer, errs := run(0, nil, strings.Fields("verify "+question)...)
		if !strings.Contains(answer, want) {
			t.Errorf("verify %s: want %q in:\n%s%s", question, want, answer, errs)
		}
	}
}

func TestForeignFilesShareOneHint(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a", "b", "c"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("some text"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, out, _ := run(0, nil, "verify", dir)
	if strings.Count(out, "is not a state file") != 3 || strings.Count(out, "\n  next ") != 1 {
		t.Errorf("want three answers and one next step:\n%s", out)
	}
}
