package startup_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/oracle"
)

// docs/errors.md has every error with which a real kubelet refused a state file or a
// start, and no other.
func TestErrorsAreDocumented(t *testing.T) {
	doc, err := os.ReadFile("../../../docs/errors.md")
	if err != nil {
		t.Fatal(err)
	}
	var listed []errorPattern
	for _, m := range regexp.MustCompile("(?m)^[|-] `([^`]+)`").FindAllStringSubmatch(string(doc), -1) {
		listed = append(listed, errorPattern(strings.ToLower(m[1])))
	}
	used := make([]bool, len(listed))
	for text := range recordedErrors(t) {
		found, lower := false, strings.ToLower(text)
		for i, r := range listed {
			if r.occursIn(lower) {
				used[i], found = true, true
			}
		}
		if !found {
			t.Errorf("docs/errors.md has nothing on %.300q", text)
		}
	}
	for i, r := range listed {
		if !used[i] {
			t.Errorf("no kubelet says %s", r)
		}
	}
}

// errorPattern is a text in which "…" stands for anything.
type errorPattern string

func (p errorPattern) occursIn(text string) bool {
	for part := range strings.SplitSeq(string(p), "…") {
		_, rest, found := strings.Cut(text, part)
		if !found {
			return false
		}
		text = rest
	}
	return true
}

// recordedErrors returns what real kubelets said of starts and of damaged files. The
// device manager only logs what is wrong with its file.
func recordedErrors(t *testing.T) map[string]bool {
	all := map[string]bool{}
	for _, pattern := range []string{"start/*.gz", "mutations/*.gz"} {
		files, _ := filepath.Glob("../../../testdata/" + pattern)
		if len(files) == 0 {
			t.Fatalf("no files match %s", pattern)
		}
		for _, name := range files {
			lines, err := oracle.ReadLines[struct {
				Kind     string
				Kubelets json.RawMessage
			}](name)
			if err != nil {
				t.Fatal(err)
			}
			for _, line := range lines {
				type answer struct{ Error, NodeAllocatableError string }
				var list []answer
				if json.Unmarshal(line.Kubelets, &list) != nil {
					var byRelease map[string]answer
					if err := json.Unmarshal(line.Kubelets, &byRelease); err != nil {
						t.Fatal(err)
					}
					for _, a := range byRelease {
						list = append(list, a)
					}
				}
				for _, a := range list {
					switch {
					case line.Kind == "device" || a.Error+a.NodeAllocatableError == "":
					case line.Kind == "dra":
						all["create ResourceClaim cache: GetOrCreate() on checkpoint state: "+a.Error] = true
					default:
						all[a.Error+a.NodeAllocatableError] = true
					}
				}
			}
		}
	}
	return all
}
