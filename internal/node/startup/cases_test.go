package startup_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/oracle"
)

// recordings is where the answers of real kubelets are.
var recordings = filepath.Join("..", "..", "..", "testdata", "start")

// recorded is a start, and how real kubelets ended it.
type recorded struct {
	ID         string               `json:"id"`
	Kind       kubelet.Kind         `json:"kind"`
	Machine    json.RawMessage      `json:"machine"`
	Config     json.RawMessage      `json:"config"`
	Gates      string               `json:"gates"`
	Containers map[string][2]string `json:"containers"`
	Content    map[string]string    `json:"content"`
	Kubelets   []ending             `json:"kubelets"`
}

// ending is what one kubelet answered.
type ending struct {
	Version      string            `json:"version"`
	Accepted     bool              `json:"accepted"`
	Error        string            `json:"error"`
	Stage        string            `json:"stage"`
	Panic        bool              `json:"panic"`
	Reservation  map[string]string `json:"reservation"`
	ReservedCPUs string            `json:"reservedCPUs"`
	Allocatable  json.RawMessage   `json:"allocatable"`
	State        json.RawMessage   `json:"state"`
	FileChanged  bool              `json:"fileChanged"`
	NotAllocated string            `json:"nodeAllocatableError"`
	Varies       []struct {
		Accepted bool   `json:"accepted"`
		Error    string `json:"error"`
	} `json:"varies"`
}

// TestRecordedStarts holds every answer against those of real kubelets of ten
// releases.
func TestRecordedStarts(t *testing.T) {
	c := checker{t: t}
	for _, r := range effort.Some(readRecorded(t, filepath.Join(recordings, "cases.jsonl.gz"))) {
		c.check(r)
	}
	t.Logf("%d answers equal in all parts, %d more are random and all that was seen is possible", c.equal, c.random)
	if c.equal == 0 || !effort.Quick() && (c.equal+c.random != 4986 || c.random != 59) {
		t.Errorf("%d answers, %d of them random, want 4986 and 59", c.equal+c.random, c.random)
	}
}

// TestRandomStarts holds the answers against those of real kubelets for
// machines, configurations and states made at random.
func TestRandomStarts(t *testing.T) {
	c := checker{t: t}
	all := readRecorded(t, filepath.Join(recordings, "extra.jsonl.gz"))
	sample := effort.Sample(all)
	for _, r := range sample {
		c.check(r)
	}
	t.Logf("%d answers equal in all parts, %d more are random and all that was seen is possible", c.equal, c.random)
	if c.equal == 0 || len(sample) == len(all) && (c.equal+c.random != 16319 || c.random != 1009) {
		t.Errorf("%d answers, %d of them random, want 16319 and 1009", c.equal+c.random, c.random)
	}
}

// TestRecordedOptions covers the topology options and the check of resize baselines of 1.38.
func TestRecordedOptions(t *testing.T) {
	c := checker{t: t}
	for _, r := range readRecorded(t, filepath.Join(recordings, "options.jsonl.gz")) {
		c.check(r)
	}
	if c.equal != 33 {
		t.Errorf("%d answers are equal, want 33", c.equal)
	}
}

var decodedRecordings sync.Map // file name → []recorded

// readRecorded decodes a file once for all tests, so none may change what it returns.
func readRecorded(t testing.TB, name string) []recorded {
	t.Helper()
	if all, ok := decodedRecordings.Load(name); ok {
		return all.([]recorded)
	}
	all, err := oracle.ReadLines[recorded](name)
	if err != nil {
		t.Fatal(err)
	}
	decodedRecordings.Store(name, all)
	return all
}

// content is the file that a release finds.
func (r *recorded) content(release string) (content string, found bool) {
	if content, found = r.Content[release]; !found {
		content, found = r.Content["*"]
	}
	return content, found
}

// input returns the recorded start as an input for one release.
func (r *recorded) input(release string) (startup.Input, error) {
	q := startup.Input{Releases: []string{release}, Gates: map[string]bool{}, Only: r.Kind, Files: startup.Files{}}
	for gate := range strings.SplitSeq(r.Gates, ",") {
		if name, value, ok := strings.Cut(gate, "="); ok {
			q.Gates[name] = value == "true"
		}
	}
	if content, found := r.content(release); found {
		name := startup.CPUManagerState
		if r.Kind == kubelet.Memory {
			name = startup.MemoryManagerState
		}
		q.Files[name] = []byte(content)
	}
	if len(r.Containers) > 0 {
		q.Containers = map[string]kubelet.ContainerRef{}
		for id, ref := range r.Containers {
			q.Containers[id] = kubelet.ContainerRef{PodUID: ref[0], Name: ref[1]}
		}
	}
	var err error
	if q.Machine, err = machine.Parse(r.Machine); err != nil {
		return q, err
	}
	q.Config = configOfFile(r.Config)
	return q, nil
}

// checker counts the answers that are as recorded.
type checker struct {
	t             *testing.T
	equal, random int
}

func (c *checker) check(r recorded) {
	for _, endings := range r.alike() {
		q, err := r.input(endings[0].Version)
		if err != nil {
			c.t.Errorf("%s: building the input: got %v, want no error", r.ID, err)
			continue
		}
		for _, want := range endings[1:] {
			q.Releases = append(q.Releases, want.Version)
		}
		answers, err := startup.Start(q)
		if err != nil || len(answers) != len(endings) {
			c.t.Errorf("%s: %v, %d answers, want %d", r.ID, err, len(answers), len(endings))
			continue
		}
		for i, want := range endings {
			got := withoutLoader(answers[i])
			if faults := compare(r.Kind, got, want); len(faults) > 0 {
				c.t.Errorf("%s on %s:\n\t%s", r.ID, want.Version, strings.Join(faults, "\n\t"))
			} else if got.Random {
				c.random++
			} else {
				c.equal++
			}
		}
	}
}

// withoutLoader returns a result in the form of the recordings. The program that made them decodes the configuration itself, and
// not with the kubelet's loader of files. That loader adds words to an error, and panics at a bad feature gate.
func withoutLoader(r startup.Result) startup.Result {
	const badGateInFile = "failed to merge global and in-flight KubeletConfiguration while setting defaults, error: "
	reword := strings.NewReplacer(failedToDecode, "", badGateInFile, "failed to set feature gates from initial flags-based config: ").Replace
	r.Panics = r.Panics && !strings.HasPrefix(r.Error, badGateInFile)
	r.Error, r.Possible = reword(r.Error), collections.MapSlice(r.Possible, reword)
	return r
}

// alike returns the endings of the starts with the same file, in the order of
// the releases.
func (r *recorded) alike() (all [][]ending) {
	at := map[string]int{}
	for _, e := range r.Kubelets {
		content, found := r.content(e.Version)
		key := fmt.Sprint(found, content)
		i, known := at[key]
		if !known {
			i = len(all)
			at[key] = i
			all = append(all, nil)
		}
		all[i] = append(all[i], e)
	}
	for _, endings := range all {
		slices.SortFunc(endings, func(a, b ending) int { return strings.Compare(a.Version, b.Version) })
	}
	return all
}

func compare(kind kubelet.Kind, got startup.Result, want ending) (faults []string) {
	differ := func(what string, got, want any) {
		if !reflect.DeepEqual(got, want) {
			g, _ := json.Marshal(got)
			w, _ := json.Marshal(want)
			faults = append(faults, what+" is "+string(g)+", want "+string(w))
		}
	}
	if got.Undecided != "" {
		return []string{"undecided: " + got.Undecided}
	}
	differ("reservation", emptied(got.Reservation), emptied(want.Reservation))
	differ("reserved CPUs", got.ReservedCPUs, want.ReservedCPUs)
	if len(want.Varies) > 0 || got.Random {
		differ("random", got.Random, true)
		for _, seen := range append(slices.Clip(want.Varies), struct {
			Accepted bool   `json:"accepted"`
			Error    string `json:"error"`
		}{want.Accepted, want.Error}) {
			if !slices.Contains(got.Possible, seen.Error) {
				faults = append(faults, "not possible: "+seen.Error)
			}
		}
		if len(want.Varies) == 0 {
			faults = append(faults, "random where nothing varied: "+strings.Join(got.Possible, " | "))
		}
		return faults
	}
	differ("starts", got.Starts, want.Accepted)
	differ("error", got.Error, want.Error)
	differ("stage", got.Stage, want.Stage)
	differ("panics", got.Panics, want.Panic)
	if want.Stage != startup.StageStarted {
		return faults
	}
	var allocatable, state any
	if kind == kubelet.CPU {
		allocatable, state = got.AllocatableCPUs, got.CPU
	} else {
		allocatable, state = got.AllocatableMemory, got.Memory
	}
	if got.CPUWritten || got.MemoryWritten {
		differ("file written", true, want.FileChanged)
	}
	if want.Allocatable != nil || got.AllocatableCPUs != "" || len(got.AllocatableMemory) > 0 {
		differ("allocatable", plain(allocatable), plain(want.Allocatable))
	}
	differ("state", plain(state), plain(want.State))
	return faults
}

func emptied(m map[string]string) map[string]string {
	if len(m) == 0 {
		return nil
	}
	return m
}

// plain is a value as JSON decodes it. Some lists of NUMA nodes of the recorded
// states were sorted in place by the kubelet's comparison, after all else.
func plain(v any) any {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	var out any
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if err := d.Decode(&out); err != nil {
		return err
	}
	return sortNodes(out)
}

func sortNodes(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for k, e := range v {
			if list, ok := e.([]any); ok && k == "numaAffinity" {
				slices.SortFunc(list, func(a, b any) int {
					return strings.Compare(string(a.(json.Number)), string(b.(json.Number)))
				})
			}
			v[k] = sortNodes(e)
		}
	case []any:
		for i := range v {
			v[i] = sortNodes(v[i])
		}
	}
	return v
}
