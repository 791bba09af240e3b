package main

import (
	"go/ast"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

const source38 = `package features

const (
	Stays featuregate.Feature = "Stays"
	Moves featuregate.Feature = "Moves"
	Comes featuregate.Feature = "Comes"
)

var all = map[featuregate.Feature]featuregate.VersionedSpecs{
	Stays: {{Version: version.MustParse("1.30"), Default: true, PreRelease: featuregate.Beta}},
	Moves: {
		{Version: version.MustParse("1.36"), Default: false, PreRelease: featuregate.Alpha},
		{Version: version.MustParse("1.38"), Default: true, PreRelease: featuregate.GA, LockToDefault: true},
		{Version: version.MustParse("1.39"), Default: false, PreRelease: featuregate.Deprecated},
	},
	Comes: {
		{Version: version.MustParse("1.38"), Default: false, PreRelease: featuregate.Beta},
		{Version: version.MustParse("1.38"), Default: true, PreRelease: featuregate.Beta, MinCompatibilityVersion: version.MustParse("1.38")},
	},
}

var needs = map[featuregate.Feature][]featuregate.Feature{
	Comes: {Stays, featuregate.Feature(other.Moves)},
}
`

func TestGates(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/features.go", []byte(source38), 0o644); err != nil {
		t.Fatal(err)
	}
	c := &code{minor: 38, dirs: map[string]string{"k8s.io/x/features": dir}, known: map[string][]*ast.File{}}
	is := c.gates()
	want := map[string]string{"Stays": "beta,on", "Moves": "ga,on,locked", "Comes": "beta,off,needs:Moves+Stays"}
	if !maps.Equal(is, want) {
		t.Errorf("%v, want %v", is, want)
	}
	was := map[string]string{"Stays": "beta,on", "Moves": "alpha,off", "Goes": "ga,on,locked"}
	want = map[string]string{"Moves": "1.38=ga,on,locked", "Comes": "1.38=beta,off,needs:Moves+Stays", "Goes": "1.38=gone"}
	if got := tables[0].changes(was, is, "1.37", "1.38"); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestNewRowsAreUnclassified(t *testing.T) {
	changes := map[string]string{"comes": "bool 1.39-", "goes": "-1.38"}
	want := []string{"comes ? bool 1.39-", "goes modelled int32 1.30-1.38", "stays unrelated string"}
	rows := []string{"goes modelled int32 1.30-", "stays unrelated string"}
	for run := 1; run <= 2; run++ {
		rows = withChanges(rows, changes, "1.39")
		if !slices.Equal(rows, want) {
			t.Errorf("run %d: rows are %q, want %q", run, rows, want)
		}
	}
}

const admission = `package cm

import other "k8s.io/kubernetes/pkg/kubelet/names"

const Local = other.Imported

func (e someError) Type() string { return "OfManager" }

func (h handler) Admit() PodAdmitResult {
	reason, message := "Assigned", "not this"
	kl.rejectPod(ctx, pod, "Direct", "not this")
	_ = &PredicateFailureError{"OfPredicate", "not this"}
	_ = Event{Reason: "not this"}
	_ = lifecycle.PodAdmitResult{Reason: Local, Message: "not this"}
	return PodAdmitResult{Reason: reason}
}
`

func TestRejections(t *testing.T) {
	c := &code{dirs: map[string]string{}, known: map[string][]*ast.File{}}
	for path, source := range map[string]string{"cm": admission, "names": `package names; const Imported = "Resolved"`} {
		dir := t.TempDir()
		c.dirs["k8s.io/kubernetes/pkg/kubelet/"+path] = dir
		if err := os.WriteFile(dir+"/source.go", []byte(source), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{"Assigned", "Direct", "OfManager", "OfPredicate", "Resolved"}
	if got := slices.Sorted(maps.Keys(c.rejections())); !slices.Equal(got, want) {
		t.Errorf("reasons are %q, want %q", got, want)
	}
}

const pods = `package v1

type PodList struct {
	TypeMeta ` + "`json:\",inline\"`" + `
	ListMeta ` + "`json:\"metadata,omitempty\" protobuf:\"bytes,1,opt,name=metadata\"`" + `
	Items []Pod ` + "`json:\"items\" protobuf:\"bytes,2,rep,name=items\"`" + `
}

type ListMeta struct {
	Raw []byte ` + "`json:\"-\" protobuf:\"bytes,1,opt,name=Raw\"`" + `
}

type Pod struct {
	Phase  Phase ` + "`json:\"phase\" protobuf:\"bytes,3,opt,name=phase\"`" + `
	Limits List ` + "`json:\"limits\" protobuf:\"bytes,1,rep,name=limits\"`" + `
	Start  *Time ` + "`json:\"startTime\" protobuf:\"bytes,2,opt,name=startTime\"`" + `
}

type Phase string
type List map[Phase]Quantity
type Quantity struct{ i int64 }
type Time struct{ time.Time }

type Timestamp struct {
	Seconds int64 ` + "`json:\"seconds\" protobuf:\"varint,1,opt,name=seconds\"`" + `
}
`

func TestMessages(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/types.go", []byte(pods), 0o644); err != nil {
		t.Fatal(err)
	}
	c := &code{dirs: map[string]string{"v1": dir}, known: map[string][]*ast.File{}}
	const want = `PodList
	1 ListMeta ListMeta metadata
	2 Items []Pod
ListMeta
Pod
	3 Phase string
	1 Limits map:Quantity
	2 Start *Timestamp startTime
Quantity
	1 String_ amount -
Timestamp
	1 Seconds int64
`
	if got := c.messages(message{"v1", "PodList"}); got != want {
		t.Errorf("%s", got)
	}
}

func TestChangedFunctions(t *testing.T) {
	tree := func(functions string) string {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{"pkg/kubelet/kubelet.go": {Data: []byte("package kubelet\n" + functions)}}); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	was := tree("func (k *K) HandlePodAdditions() { a() }; func isPodInactive() { a() }; func filterOutInactivePods() {}; func other() {}")
	is := tree("func (k *K) HandlePodAdditions() { b() }; func isPodInactive() {\n// why\na()\n}; func sortPodsForAdmission() {}")
	want := []string{
		"pkg/kubelet: HandlePodAdditions has changed",
		"pkg/kubelet: sortPodsForAdmission is new",
		"pkg/kubelet: filterOutInactivePods is gone; add its successor to followedFunctions",
	}
	if got, err := changedFunctions(was, is); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
}
