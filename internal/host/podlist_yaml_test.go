package host

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

const yamlPods = `apiVersion: v1
items:
- metadata:
    annotations:
      script: |
        items:
        - metadata: {uid: only-text}

        ---
    uid: a
# a comment
- metadata:
    uid: b
  spec:
    containers:
    - name: app
kind: List
`

// kubectl makes its YAML from the JSON, with the same library.
func TestYAMLListEqualsJSONList(t *testing.T) {
	asJSON, err := os.ReadFile("../../testdata/trials/5-005-3/pods.json")
	if err != nil {
		t.Fatal(err)
	}
	asJSON = []byte(strings.Replace(string(asJSON), "{", `{"kind":"List",`, 1))
	asYAML, err := yaml.JSONToYAML(asJSON)
	if err != nil {
		t.Fatal(err)
	}
	want, err := parsePods(strings.NewReader(string(asJSON)), maxPodSpecs)
	if err != nil || len(want.specs) == 0 {
		t.Fatalf("the JSON has no specs; error %v", err)
	}
	if got, err := parsePods(strings.NewReader(string(asYAML)), maxPodSpecs); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the YAML gives other pods than the JSON; error %v", err)
	}
}

func TestFormsOfPodLists(t *testing.T) {
	const warnings = "Warning: the server is newer\nE0102 10:00:00.000000 42 memcache.go:287] no metrics\n"
	const onePod = "kind: Pod\nmetadata:\n  uid: c\n"
	indented := regexp.MustCompile(`(?m)^[- ]`).ReplaceAllString(yamlPods, "  $0")
	for name, c := range map[string]struct {
		text      string
		pods      int
		errorText string
	}{
		"YAML":                {text: yamlPods, pods: 2},
		"indented items":      {text: indented, pods: 2},
		"from Windows":        {text: "\ufeff" + strings.ReplaceAll(yamlPods, "\n", "\r\n"), pods: 2},
		"no pods":             {text: "apiVersion: v1\nitems: []\nkind: List\n"},
		"one pod":             {text: onePod, pods: 1},
		"several documents":   {text: "---\n" + yamlPods + "---\n" + onePod, pods: 3},
		"warnings, then YAML": {text: warnings + yamlPods, pods: 2},
		"warnings, then JSON": {text: warnings + twoNodes, pods: 4},
		"only warnings":       {text: warnings, errorText: "input is empty"},
		"truncated":           {text: strings.TrimSuffix(yamlPods, "kind: List\n"), errorText: "may be truncated"},
		"an error of kubectl": {text: "error: You must be logged in\n", errorText: "error message"},
		"a table":             {text: warnings + "NAME   READY\ndb     1/1\n", errorText: "line 3 is neither JSON nor YAML"},
		"invalid YAML":        {text: warnings + "items:\n- a: *hunter2\nkind: List\n", errorText: "starts at line 4 is not a valid pod"},
		"a large pod":         {text: "items:\n- a:\n" + strings.Repeat("  - "+strings.Repeat("x", 1<<10)+"\n", 1<<11), errorText: "too large"},
		"a long line":         {text: "a: " + strings.Repeat("x", maxYAMLPodSize), errorText: "too large"},
	} {
		list, err := parsePods(strings.NewReader(c.text), maxPodSpecs)
		switch {
		case c.errorText != "":
			if text := fmt.Sprint(err); !strings.Contains(text, c.errorText) || strings.Contains(text, "hunter2") {
				t.Errorf("%s: got the error %q, want %q", name, text, c.errorText)
			}
		case err != nil:
			t.Errorf("%s: %v", name, err)
		case len(list.names) != c.pods:
			t.Errorf("%s: got %d pods, want %d", name, len(list.names), c.pods)
		}
	}
}

func TestYAMLLimitIsPerPod(t *testing.T) {
	effort.Long(t)
	var text strings.Builder
	count := 0
	for text.WriteString("items:\n"); text.Len() <= 2*maxYAMLPodSize; count++ {
		fmt.Fprintf(&text, "- metadata: {uid: u%d}\n  padding: %s\n", count, strings.Repeat("x", 1<<16))
	}
	if list, err := parsePods(strings.NewReader(text.String()+"kind: List\n"), maxPodSpecs); err != nil || len(list.names) != count {
		t.Errorf("want the names of %d pods; error %v", count, err)
	}
}

// A warning before a list changes nothing but the line numbers in errors.
func FuzzYAMLPodList(f *testing.F) {
	for _, seed := range []string{yamlPods, "kind: Pod\n---\nitems: [{}]\nkind: List", "items:\n  -\n  - &a [*a]\n", "Warning: x"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		text = "---\n" + text
		plain, plainErr := parsePods(strings.NewReader(text), 2000)
		warned, warnedErr := parsePods(strings.NewReader("Warning: something\n"+text), 2000)
		if strings.ContainsRune(text, 0) { // it may be taken for UTF-16
			return
		}
		if (plainErr == nil) != (warnedErr == nil) || (plainErr == nil && len(plain.names) != len(warned.names)) {
			t.Errorf("a warning changes the result; errors %v and %v", plainErr, warnedErr)
		}
	})
}
