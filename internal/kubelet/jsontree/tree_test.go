package jsontree

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

type doc struct {
	Policy  string                       `json:"policyName"`
	Entries map[string]map[string]string `json:"entries,omitempty"`
	List    []struct{ Size *uint64 }
	Hidden  string `json:"-"`
}

// Each value has a path, and its text is found in its place.
func TestParse(t *testing.T) {
	tests := []struct {
		name, text string
		want       string // path=value, with ! for what no field takes and … for what breaks off
		whole      bool
	}{
		{"values", `{"policyName":"st\u0061tic","entries":{"p":{"c":"0-3"}},"List":[{"Size":5},null]}`,
			`policyName=static entries["p"]["c"]=0-3 List[0].Size=5 List[1]=null`, true},
		{"spaces and letter case", "{ \"POLICYNAME\" : \"none\" }\n", `policyName=none`, true},
		{"unknown field", `{"polcyName":"none","Hidden":1,"entries":{}}`, `polcyName!=none Hidden!=1 entries={}`, true},
		{"twins", `{"entries":{"p":{},"p":null}}`, `entries["p"]={} entries["p"]=null`, true},
		{"breaks off in a string", `{"policyName":"static","entries":{"p":{"c":"0-`, `policyName=static entries["p"]["c"]…=0-`, false},
		{"breaks off in a number", `{"List":[{"Size":5`, `List[0].Size…=5`, false},
		{"a wrong bracket", `{"entries":{"p":[}}`, `entries["p"]…=[`, false},
		{"another value behind", `{"policyName":"none"}{}`, `policyName=none`, false},
		{"nothing", ``, ``, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tree := Parse([]byte(tt.text), reflect.TypeFor[doc]())
			var got []string
			for _, n := range tree.Nodes {
				if n.Raw != tt.text[n.From:n.To] {
					t.Errorf("%s: %q stands in its place, not %q", n.Path(), tt.text[n.From:n.To], n.Raw)
				}
				if n.NameEnd > n.Start && Unquote([]byte(tt.text[n.Start+1:n.NameEnd-1])) != n.Written {
					t.Errorf("%s: the name %q is not in its place", n.Path(), n.Written)
				}
				if found := tree.Find(n); found != n && found.Path() != n.Path() {
					t.Errorf("%s is not found", n.Path())
				}
				if len(n.Parts) > 0 || n.Up == nil {
					continue
				}
				mark := ""
				if n.Unknown {
					mark = "!"
				}
				if !n.Whole {
					mark += "…"
				}
				got = append(got, fmt.Sprintf("%s%s=%s", n.Path(), mark, n.Value))
			}
			if strings.Join(got, " ") != tt.want || tree.Complete() != tt.whole {
				t.Errorf("%s, complete %v", strings.Join(got, " "), tree.Complete())
			}
		})
	}
}

// No text is too deep or too long to be read.
func TestParseHostile(t *testing.T) {
	for _, text := range effort.Few(1, []string{strings.Repeat("[", 1e6), strings.Repeat(`{"a":`, 1e6), "[" + strings.Repeat("0,", 2e6), strings.Repeat(`\`, 1e6)}) {
		if tree := Parse([]byte(text), nil); tree.Complete() || len(tree.Nodes) > maxNodes+1 {
			t.Errorf("%.10q…: %d values", text, len(tree.Nodes))
		}
	}
}
