package diagnosis

import (
	"encoding/json"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"reflect"
	"testing"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/sumsearch"
)

type doc struct {
	PolicyName string                       `json:"policyName"`
	Entries    map[string]map[string]string `json:"entries,omitempty"`
	Nodes      map[int][]int                `json:"machineState"`
	Bytes      []byte
	Checksum   checksum.Checksum `json:"checksum"`
}

// What undoes a change in the text that the checksum covers also undoes it in the
// file.
func TestUndo(t *testing.T) {
	const now = `{"policyName":"static","entries":{"a":{"x":"1"},"b":{"x":"2","y":"3"},"c":{"x":"4"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`
	find := func(t *testing.T, d *document, path string) *node {
		for _, n := range d.Nodes {
			if n.Path() == path {
				return n
			}
		}
		t.Fatalf("there is no %s", path)
		return nil
	}
	tests := []struct {
		name, path string
		change     change
		with       string
		was        string
	}{
		{"value", `policyName`, change{what: changedValue, old: "none"}, "",
			`{"policyName":"none","entries":{"a":{"x":"1"},"b":{"x":"2","y":"3"},"c":{"x":"4"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"JSON", `machineState["0"]`, change{what: changedJSON, old: "[0,1]"}, "",
			`{"policyName":"static","entries":{"a":{"x":"1"},"b":{"x":"2","y":"3"},"c":{"x":"4"}},"machineState":{"0":[0,1],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"name that stays", `entries["b"]`, change{what: changedName, old: "bb"}, "",
			`{"policyName":"static","entries":{"a":{"x":"1"},"bb":{"x":"2","y":"3"},"c":{"x":"4"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"name from the front", `entries["c"]`, change{what: changedName, old: "0"}, "",
			`{"policyName":"static","entries":{"0":{"x":"4"},"a":{"x":"1"},"b":{"x":"2","y":"3"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"name from the end", `entries["a"]`, change{what: changedName, old: "d"}, "",
			`{"policyName":"static","entries":{"b":{"x":"2","y":"3"},"c":{"x":"4"},"d":{"x":"1"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"number as a name", `machineState["9"]`, change{what: changedName, old: "11"}, "",
			`{"policyName":"static","entries":{"a":{"x":"1"},"b":{"x":"2","y":"3"},"c":{"x":"4"}},"machineState":{"0":[0],"10":null,"11":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"added", `entries["c"]`, change{what: addedEntry}, "",
			`{"policyName":"static","entries":{"a":{"x":"1"},"b":{"x":"2","y":"3"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"missing", `entries`, change{what: missingEntry, name: "bb", old: `{"z":"5"}`}, "",
			`{"policyName":"static","entries":{"a":{"x":"1"},"b":{"x":"2","y":"3"},"bb":{"z":"5"},"c":{"x":"4"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"exchanged", `entries["a"]`, change{what: swappedValues}, `entries["b"]`,
			`{"policyName":"static","entries":{"a":{"x":"2","y":"3"},"b":{"x":"1"},"c":{"x":"4"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECAwQF","checksum":7}`},
		{"base64", `Bytes[1]`, change{what: changedValue, old: "BwQF"}, "",
			`{"policyName":"static","entries":{"a":{"x":"1"},"b":{"x":"2","y":"3"},"c":{"x":"4"}},"machineState":{"0":[0],"10":null,"9":[9]},"Bytes":"AAECBwQF","checksum":7}`},
	}
	dumpOf := func(text string) *document {
		var v doc
		if err := json.Unmarshal([]byte(text), &v); err != nil {
			t.Fatal(err)
		}
		d, err := dumpDocument(v, nil, "")
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := dumpOf(now)
			tt.change.at = find(t, d, tt.path)
			if tt.with != "" {
				tt.change.swappedWith = find(t, d, tt.with)
			}
			if got := string(d.undo([]change{tt.change})); got != dumpOf(tt.was).text {
				t.Errorf("covered:\n%s, want\n%s", got, dumpOf(tt.was).text)
			}
			sum := fnv.New32a()
			io.WriteString(sum, dumpOf(tt.was).text)
			s := &search{doc: d, file: jsontree.Parse([]byte(now), reflect.TypeFor[doc]()), text: sumsearch.New(sumsearch.FNV1a, "", d.Text, sum.Sum32())}
			s.budget = &budget{t.Context(), maxValueWork}
			if s.try(tt.change); len(s.plausible) != 1 {
				t.Error("the checksum does not fit")
			}
			if got := string(s.undo(Version{}, []change{tt.change})); got != tt.was {
				t.Errorf("file:\n%s, want\n%s", got, tt.was)
			}
		})
	}
}

// Sets are read and written as kubelets do.
func TestCPUSets(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		var cpus []int
		for range r.IntN(20) {
			cpus = append(cpus, r.IntN(200))
		}
		want := cpuset.New(cpus...).String()
		if set, ok := parseCPUs(want); !ok || formatCPUs(set) != want {
			t.Fatalf("%q became %q", want, formatCPUs(set))
		}
	}
	for _, text := range []string{"3-1", "1,1", "1-2,3", "01", "-1", "0-99999999", "x", ",", "1-"} {
		if isCPUSet(text) {
			t.Errorf("%q is taken for a set that a kubelet writes", text)
		}
	}
}
