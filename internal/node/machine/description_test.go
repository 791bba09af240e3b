package machine

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/cpuset"
)

func TestParseMachine(t *testing.T) {
	huge := []Hugepages{{PageSizeKiB: 2048, NumPages: 4}}
	for _, test := range []struct {
		name, text string
		want       Machine
	}{
		{"little said", `{"sockets":1}`, Machine{Nodes: []Node{{Cores: []Core{{Threads: []int{0}}}}}, Sockets: 1, CPUs: 1}},
		{"regular", `{"sockets":2,"numaPerSocket":2,"coresPerNuma":1,"threadsPerCore":2,"memoryPerNuma":[4096,8192],
			"hugepages":[[{"pageSizeKiB":2048,"numPages":4}],[]],"coresPerUncore":3}`,
			Machine{Nodes: []Node{
				{ID: 0, Memory: 4096, Hugepages: huge, Cores: []Core{{ID: 0, Threads: []int{0, 4}}}},
				{ID: 1, Memory: 8192, Hugepages: []Hugepages{}, Cores: []Core{{ID: 1, Threads: []int{1, 5}}}},
				{ID: 2, Memory: 8192, Hugepages: []Hugepages{}, Cores: []Core{{ID: 0, Socket: 1, Threads: []int{2, 6}}}},
				{ID: 3, Memory: 8192, Hugepages: []Hugepages{}, Cores: []Core{{ID: 1, Socket: 1, Threads: []int{3, 7}, Uncore: 1}}},
			}, Sockets: 2, CPUs: 8, MemoryCapacity: 4096 + 3*8192}},
		{"adjacent, some off", `{"coresPerNuma":3,"threadsPerCore":2,"numbering":"adjacent","offline":[2],"offlineSet":"4-5, 2"}`,
			Machine{Nodes: []Node{{Cores: []Core{{Threads: []int{0, 1}}, {ID: 1, Threads: []int{3}}}}}, Sockets: 1, CPUs: 3, Offline: []int{2, 4, 5}}},
		{"listed, out of order, without CPUs or memory", `{"numa":[{"id":7,"memory":8192,"distances":[20,10]},
			{"id":1,"cores":[{"id":4,"socket":3,"threads":[8,0]},{"id":5,"socket":4,"threads":[1],"uncore":0}]}]}`,
			Machine{Nodes: []Node{
				{ID: 1, Cores: []Core{{ID: 4, Socket: 3, Threads: []int{8, 0}, Uncore: 3}, {ID: 5, Socket: 4, Threads: []int{1}}}},
				{ID: 7, Memory: 8192, Distances: []int{20, 10}},
			}, Sockets: 2, CPUs: 3, MemoryCapacity: 8192}},
		{"said otherwise", `{"coresPerNuma":2,"memoryCapacity":1024,"numSockets":2,"numCores":0}`,
			Machine{Nodes: []Node{{Cores: []Core{{Threads: []int{0}}, {ID: 1, Threads: []int{1}}}}}, Sockets: 2, MemoryCapacity: 1024}},
		{"a topology that could not be read", `{"numa":[],"numCores":0,"numSockets":1,"memoryCapacity":1024}`,
			Machine{Sockets: 1, MemoryCapacity: 1024}},
	} {
		got, err := Parse([]byte(test.text))
		if err != nil {
			t.Errorf("%s: Parse returned %v, want no error", test.name, err)
		}
		if d := cmp.Diff(test.want, got); d != "" {
			t.Errorf("%s: -want +got\n%s", test.name, d)
		}
	}
}

func TestParseMachineRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"":                                   "it is empty",
		"{":                                  "the JSON ends too early",
		"sockets: 2":                         "not JSON: invalid character 's' looking for beginning of value at byte 1",
		"[]":                                 "found a JSON array where an object was expected",
		"{} {}":                              "unexpected text follows the JSON, at byte 4",
		"{}":                                 "it has no fields; write a description with ckpt debug machine -o json",
		"null":                               "it has no fields; write a description with ckpt debug machine -o json",
		`{"coresPerNuma":2,"offline":[999]}`: "CPU 999 is listed as offline, but the machine has no such CPU",
		`{"numa":[{"id":0}],"offline":[-1]}`: "CPU -1 is listed as offline, but the machine has no such CPU",
		`{"sockets":1,"sockets":2}`:          `key "sockets" appears twice in one object`,
		`{"numa":[{"id":0,"cores":[{"threads":[0],"id":1,"threads":[1]}]}]}`: `key "threads" appears twice in one object`,
		`{"sockets":1,"Sockets":2}`:                             `key "Sockets" appears twice in one object`,
		`{"memoryPerNuma":[1,null]}`:                            `field "memoryPerNuma.1" is null: give a value, or leave it out`,
		`{"numa":[{"cores":[{"threads":[null]}]}]}`:             `field "numa.0.cores.0.threads.0" is null: give a value, or leave it out`,
		`{"threadsPerCore":0}`:                                  "threadsPerCore is 0, but must be at least 1",
		`{"numa":[{"id":0}],"memoryPerNuma":[1]}`:               `"memoryPerNuma" contradicts the nodes in "numa"`,
		`{"socket":1}`:                                          `unknown field "socket"`,
		`{"sockets":"two"}`:                                     `field "sockets" is a JSON string, not a whole number`,
		`{"memoryPerNuma":[-1]}`:                                `field "memoryPerNuma.0" is a JSON number -1, not a whole number that is not negative`,
		`{"numa":null}`:                                         `"numa" lists no node`,
		`{"numa":[],"coresPerNuma":4}`:                          `"numa" lists no node`,
		`{"numa":{}}`:                                           `field "numa" is a JSON object, not an array`,
		`{"sockets":-1}`:                                        "sockets is negative: -1",
		`{"coresPerUncore":-1}`:                                 "coresPerUncore is negative: -1",
		`{"numbering":"odd"}`:                                   `numbering is "odd", not "linux" or "adjacent"`,
		`{"coresPerNuma":8193}`:                                 "there are too many CPUs; Linux supports at most 8192",
		`{"sockets":4294967296,"coresPerNuma":4294967296}`:      "there are too many CPUs; Linux supports at most 8192",
		`{"sockets":1025}`:                                      "there are 1025 NUMA nodes, but Linux supports at most 1024",
		`{"offlineSet":"0-9999999999"}`:                         `offlineSet: "0-9999999999" in "0-9999999999" is not a CPU below 8192 or a range of them`,
		`{"offlineSet":"3-1"}`:                                  `offlineSet: "3-1" in "3-1" is not a CPU below 8192 or a range of them`,
		`{"numa":[{"id":0},{"id":0}]}`:                          "NUMA node 0 is listed twice",
		`{"numa":[{"id":-2}]}`:                                  "-2 is not a valid NUMA node ID",
		`{"numa":[{"id":0,"cores":[{"id":3}]}]}`:                "core 3 of NUMA node 0 has no threads",
		`{"numa":[{"id":0,"cores":[{"threads":[1,1]}]}]}`:       "CPU 1 is listed twice",
		`{"numa":[{"id":0,"cores":[{"threads":[8192]}]}]}`:      "core 0 of NUMA node 0: CPU 8192 is not between 0 and 8191",
		`{"numCores":-1}`:                                       "numCores is -1, but must be between 0 and 8192",
		`{"numSockets":-1}`:                                     "numSockets is -1, but must be between 0 and 8192",
		`{"memoryCapacity":9223372036854775808}`:                "memoryCapacity 9223372036854775808 is more than the kubelet can represent",
		`{"sockets":2,"memoryPerNuma":[9223372036854775807]}`:   "NUMA node 1 has more memory than the kubelet can represent",
		`{"hugepages":[[{"pageSizeKiB":0}]]}`:                   "NUMA node 0: 0 KiB is not a valid page size",
		`{"hugepages":[[{"pageSizeKiB":4},{"pageSizeKiB":4}]]}`: "NUMA node 0: hugepages of 4 KiB are listed twice",
		`{"hugepages":[[{"pageSizeKiB":1048576,"numPages":9007199254740992}]]}`: "NUMA node 0: 9007199254740992 pages of 1048576 KiB are more than the kubelet can represent",
	} {
		_, err := Parse([]byte(text))
		if err == nil || err.Error() != "machine description: "+want {
			t.Errorf("%s\n got %v\nwant machine description: %s", text, err, want)
		}
	}
}

// A kubelet without a state file puts all its CPUs into the default set, so
// its answers tell which CPUs a described machine has.
func TestDescribedCPUs(t *testing.T) {
	f, err := os.Open("../../../testdata/start/cases.jsonl.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	compared := 0
	lines := bufio.NewScanner(z)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var c struct {
			ID      string
			Kind    string
			Files   map[string]string
			Machine json.RawMessage
			Config  struct{ CPUManagerPolicyOptions map[string]string }
			Answers []struct {
				Accepted bool
				State    struct{ DefaultCPUSet string }
			} `json:"kubelets"`
		}
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil && c.Kind == "cpu" {
			t.Fatal(err)
		}
		m, err := Parse(c.Machine)
		if err != nil {
			t.Errorf("%s: Parse returned %v, want no error", c.ID, err)
			continue
		}
		if c.Kind != "cpu" || len(c.Files) > 0 || c.Config.CPUManagerPolicyOptions["strict-cpu-reservation"] != "" {
			continue
		}
		for _, a := range c.Answers {
			if a.Accepted && a.State.DefaultCPUSet != "" {
				if got := cpusOf(m); got != a.State.DefaultCPUSet {
					t.Errorf("%s: CPUs %s, but the kubelet found %s", c.ID, got, a.State.DefaultCPUSet)
				}
				compared++
			}
		}
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	if compared == 0 {
		t.Error("no case was compared")
	}
	t.Logf("%d answers compared", compared)
}

func cpusOf(m Machine) string {
	var cpus []int
	for _, n := range m.Nodes {
		for _, c := range n.Cores {
			cpus = append(cpus, c.Threads...)
		}
	}
	return cpuset.New(cpus...).String()
}

// FuzzParseMachine: whatever is read can be written and read again.
func FuzzParseMachine(f *testing.F) {
	f.Add(`{"sockets":2,"coresPerNuma":2,"threadsPerCore":2,"offlineSet":"1-2,5","memoryPerNuma":[1,2],"coresPerUncore":1}`)
	f.Add(`{"numa":[{"id":3,"memory":1,"hugepages":[{"pageSizeKiB":4,"numPages":0}],"cores":[{"id":1,"socket":2,"threads":[3,1],"uncore":9}],"distances":[10]}]}`)
	f.Add(`{"numa":[],"numCores":0}`)
	f.Fuzz(func(t *testing.T, text string) {
		m, err := Parse([]byte(text))
		if err != nil {
			if strings.Contains(err.Error(), "\n") {
				t.Errorf("more than one line: %v", err)
			}
			return
		}
		if !slices.IsSortedFunc(m.Nodes, func(a, b Node) int { return a.ID - b.ID }) {
			t.Errorf("nodes out of order: %v", m.Nodes)
		}
		blob, err := json.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		again, err := Parse(blob)
		if err != nil {
			t.Fatalf("parsing the encoded machine %s: got %v, want no error", blob, err)
		}
		twice, err := json.Marshal(again)
		if err != nil {
			t.Fatal(err)
		}
		if string(blob) != string(twice) {
			t.Errorf("read\n%s\nand back\n%s", blob, twice)
		}
	})
}

func TestNullIsLeftOut(t *testing.T) {
	for _, text := range []string{
		`{"coresPerNuma":2,"offline":null,"hugepages":null}`,
		`{"coresPerNuma":2,"hugepages":[null]}`,
		`{"coresPerNuma":2,"sockets":null,"coresPerUncore":null,"numCores":null}`,
		`{"numa":[{"id":0,"cores":[{"threads":[0,1],"uncore":null}]}]}`,
		`{"numa":[{"id":0,"cores":[{"threads":[0,1]}],"hugepages":null,"distances":null},{"id":1,"cores":null}]}`,
	} {
		if m, err := Parse([]byte(text)); err != nil || m.CPUs != 2 {
			t.Errorf("%s has %d CPUs, %v; want 2", text, m.CPUs, err)
		}
	}
}

func TestCountsBesideListedNodes(t *testing.T) {
	const listed = `{"numa":[{"id":0,"memory":8,"cores":[{"threads":[0,1]}]},{"id":1,"memory":8,"cores":[{"id":1,"threads":[2,3]}]}],%q:%s}`
	for name, c := range map[string]struct{ agrees, contradicts string }{
		"sockets":        {"1", "2"},
		"numaPerSocket":  {"2", "1"},
		"coresPerNuma":   {"1", "2"},
		"threadsPerCore": {"2", "1"},
		"coresPerUncore": {"2", "1"},
		"memoryPerNuma":  {"[8]", "[8,9]"},
		"hugepages":      {"[[]]", `[[{"pageSizeKiB":2048,"numPages":1}]]`},
	} {
		if m, err := Parse(fmt.Appendf(nil, listed, name, c.agrees)); err != nil || m.CPUs != 4 {
			t.Errorf("%s %s: got %d CPUs and the error %v, want 4", name, c.agrees, m.CPUs, err)
		}
		if _, err := Parse(fmt.Appendf(nil, listed, name, c.contradicts)); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s %s: got %v, want an error that names the field", name, c.contradicts, err)
		}
	}
}
