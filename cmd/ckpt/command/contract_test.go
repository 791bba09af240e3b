package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// nodeJSON is what scripts decide by.
type nodeJSON struct {
	Outcome string
	Advice  []struct{ Code, File, Tool string }
	Answers []struct {
		Answer string
		Causes []string
	}
}

func parseNodeJSON(t *testing.T, text string) (n nodeJSON) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &n); err != nil {
		t.Fatalf("want a node as JSON: %v in %s", err, text)
	}
	return n
}

// jsonFields adds the path and type of each value in a document to fields.
func jsonFields(fields map[string]bool, path string, value json.RawMessage) {
	var object map[string]json.RawMessage
	var array []json.RawMessage
	kind := "number"
	switch value[0] {
	case 'n':
		return
	case '{':
		kind, _ = "object", json.Unmarshal(value, &object)
	case '[':
		kind, _ = "array", json.Unmarshal(value, &array)
	case '"':
		kind = "string"
	case 't', 'f':
		kind = "boolean"
	}
	fields[path+" "+kind] = true
	dataKeys := []string{"entries", "*", "podEntries", "gates", "reservation", "memory", "devices", "allocated"}
	for key, member := range object {
		if slices.Contains(dataKeys, path[strings.LastIndex(path, ".")+1:]) {
			key = "*"
		}
		jsonFields(fields, path+"."+key, member)
	}
	for _, element := range array {
		jsonFields(fields, path+"[]", element)
	}
}

// TestNodeContract freezes what programs read of a node: exit codes, finding codes, advice,
// metrics, and every JSON field with its type. A line of fields.txt must never go away.
func TestNodeContract(t *testing.T) {
	var mu sync.Mutex
	fields := map[string]bool{}
	addFields := func(command, out string) {
		mu.Lock()
		defer mu.Unlock()
		jsonFields(fields, command, []byte(out))
	}
	goldenTranscript(t, "testdata/contract.txt", func(t *testing.T, s fakenode.Situation) string {
		var answers strings.Builder
		dir := sharedTree(t, s)
		code, out, _ := run(0, nil, s.CommandLine(dir, "verify", "-o", "json")...)
		addFields("verify", out)
		fmt.Fprintf(&answers, "# %s\nverify: exit code %d\n", s.Title, code)
		if out[0] == '{' {
			for _, a := range parseNodeJSON(t, out).Advice {
				fmt.Fprintf(&answers, "advice: %s file=%q tool=%q\n", a.Code, a.File, strings.NewReplacer(" --root "+dir, "", dir, "DIR").Replace(a.Tool))
			}
		}
		if s.IsWholeNode() {
			code, out, _ = run(0, nil, s.CommandLine(dir, "fix", "--dry-run", "-o", "json")...)
			if fmt.Fprintf(&answers, "fix --dry-run: exit code %d\n", code); out != "" {
				addFields("fix", out)
			}
		}
		_, out, _ = run(0, nil, s.CommandLine(dir, "verify", "-o", "prom")...)
		for line := range strings.Lines(out) {
			if line[0] != '#' {
				answers.WriteString(line)
			}
		}
		return answers.String()
	})
	if takesAllSituations() { // some fields appear in one situation only
		golden(t, "testdata/fields.txt", strings.Join(slices.Sorted(maps.Keys(fields)), "\n")+"\n")
	}
}
