package kubelet

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/oracle"
)

const testdata = "../../testdata"

// judged is a file with what real kubelets answered.
type judged struct {
	oracle.Row
	Kind Kind `json:"kind"`
}

func (j *judged) options() Options {
	o := Options{Kind: j.Kind, FileName: j.FileName, Policy: j.Policy, Containers: map[string]ContainerRef{}}
	for id, ref := range j.Containers {
		o.Containers[id] = ContainerRef{ref[0], ref[1]}
	}
	return o
}

func readJudged(t testing.TB, file string) []judged {
	t.Helper()
	return readEvery[judged](t, file, 1)
}

// readEvery reads every nth of the recorded answers, of which there must be some.
func readEvery[T any](t testing.TB, file string, n int) []T {
	t.Helper()
	all, err := oracle.ReadEvery[T](file, n)
	if err != nil || len(all) == 0 {
		t.Fatalf("%s: %d lines, %v", file, len(all), err)
	}
	return all
}

// label is how the tables name a kubelet.
func (a Answer) label() string {
	m, _ := release.Parse(a.Release)
	return release.Configured(m, ^release.Gates(0), a.Gates).Label()
}

// base reads the unchanged file, which lies under the oldest release that
// wrote the same bytes.
func readBase(t testing.TB, index map[string]golden, base string) []byte {
	g, ok := index[base]
	if !ok {
		t.Fatalf("no golden for %s", base)
	}
	return g.read(t)
}

// golden is a file written by real kubelets.
type golden struct {
	File    string `json:"file"`
	Kind    Kind   `json:"kind"`
	Policy  string `json:"policy"`
	Writers []struct {
		Writer string `json:"writer"`
		Case   string `json:"case"`
		Gates  string `json:"gates"`
		Origin string `json:"origin"`
	} `json:"writers"`
	State      json.RawMessage      `json:"state"`
	Containers map[string][2]string `json:"containers"`
}

func (g golden) read(t testing.TB) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(testdata, "kubelets", g.File))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (g golden) options() Options {
	return (&judged{oracle.Row{Policy: g.Policy, Containers: g.Containers}, g.Kind}).options()
}

var readGoldenIndex = sync.OnceValues(func() (all []golden, err error) {
	b, err := os.ReadFile(filepath.Join(testdata, "kubelets", "index.json"))
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	return all, err
})

// goldens returns the index of the files of real kubelets, which all tests share and none changes.
func goldens(t testing.TB) []golden {
	t.Helper()
	all, err := readGoldenIndex()
	if err != nil || len(all) == 0 {
		t.Fatalf("%d goldens, %v", len(all), err)
	}
	return all
}

// goldensByWriter indexes them as KIND/PATCH/CASE.json.
func goldensByWriter(t testing.TB) map[string]golden {
	out := map[string]golden{}
	for _, g := range goldens(t) {
		for _, w := range g.Writers {
			out[string(g.Kind)+"/"+w.Writer+"/"+w.Case+".json"] = g
		}
	}
	return out
}

// TestMutations holds every answer against that of the real kubelet.
func TestMutations(t *testing.T) {
	files, _ := filepath.Glob(filepath.Join(testdata, "mutations", "*.jsonl.gz"))
	if len(files) < 18 {
		t.Fatalf("%d files of mutations", len(files))
	}
	index := goldensByWriter(t)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".jsonl.gz"), func(t *testing.T) {
			t.Parallel()
			bases := map[string]map[string]string{} // many mutations are of one file
			for _, j := range readEvery[judged](t, file, effort.Every(4)) {
				key := fmt.Sprint(j.Base, j.options())
				if bases[key] == nil {
					bases[key] = map[string]string{}
					for _, a := range Judge(readBase(t, index, j.Base), j.options()).Kubelets {
						bases[key][a.label()] = stateText(t, a)
					}
				}
				compareAnswers(t, &j, bases[key])
			}
		})
	}
}

// compareAnswers compares our answers with the kubelets'. base holds the
// states restored from the unchanged file.
func compareAnswers(t *testing.T, j *judged, base map[string]string) {
	t.Helper()
	v := Judge(j.Blob(), j.options())
	compared := 0
	defer func() {
		if compared != len(j.Kubelets) {
			t.Errorf("%s: %d of the answers of %d kubelets compared", j.Name, compared, len(j.Kubelets))
		}
	}()
	for _, a := range v.Kubelets {
		want, ok := j.Kubelets[a.label()]
		if !ok {
			continue // a release that was not asked yet
		}
		compared++
		name := j.Base + " " + j.Name + " " + a.label()
		if accepted := a.Verdict != Refused; accepted != want.Accepted {
			t.Errorf("%s: %s (%s), the kubelet: accepted %v %s", name, a.Verdict, a.Error, want.Accepted, want.Error)
			continue
		}
		if a.Panics != want.Panic {
			t.Errorf("%s: panics %v, the kubelet: %v", name, a.Panics, want.Panic)
		}
		if a.Error != want.Error && !(a.Random && sameButNames(a.Error, want.Error)) {
			t.Errorf("%s:\n    %s\nthe kubelet:\n    %s", name, a.Error, want.Error)
		}
		if base != nil && want.Accepted {
			if same := stateText(t, a) == base[a.label()]; same != want.SameState {
				t.Errorf("%s: same state %v, the kubelet: %v\n    %.300s\n    %.300s", name, same, want.SameState, stateText(t, a), base[a.label()])
			}
		}
	}
}

// sameButNames compares errors that name one of several offenders by map order: who it
// is and what is wrong with it may differ, the sentence may not.
func sameButNames(a, b string) bool {
	for _, sentence := range []string{"could not parse cpuset ", "could not parse Baseline cpuset ", "containerID '"} {
		before, _, inA := strings.Cut(a, sentence)
		other, _, inB := strings.Cut(b, sentence)
		if inA && inB && before == other {
			return true
		}
	}
	return false
}

func stateText(t testing.TB, a Answer) string {
	t.Helper()
	if a.State() == nil {
		return ""
	}
	b, err := json.Marshal(a.State())
	if err != nil {
		t.Fatal(err)
	}
	if s, ok := a.State().(*AllocatedState); ok && s.Objects("") != nil {
		pods, err := json.Marshal(s.Objects(""))
		if err != nil {
			t.Fatal(err)
		}
		return `{"pods":` + string(pods) + "," + string(b[1:])
	}
	return string(b)
}
