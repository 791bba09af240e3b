package kubelet

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// TestTableFrozen makes every change of the table a visible one.
func TestTableFrozen(t *testing.T) {
	var got bytes.Buffer
	enc := json.NewEncoder(&got)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "\t")
	if err := enc.Encode(Formats()); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join("testdata", "formats.golden")
	if *update {
		if err := os.WriteFile(file, got.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(string(want), got.String()); d != "" {
		t.Errorf("the table has changed (-update if it should):\n%s", d)
	}
}

// TestRows checks what must hold of every version and of how kubelets read it.
func TestRows(t *testing.T) {
	for _, k := range kinds {
		k.(tested).checkRows(t)
	}
}

func (k typed[S]) checkRows(t *testing.T) {
	folder := filepath.Join("../../internal/kubelet", map[string]string{
		"cpu": "cpumanager", "memory": "memorymanager", "device": "devicemanager", "dra": "dra", "allocated": "allocation",
	}[k.Name()])
	known, files := map[string]bool{}, map[string]bool{}
	for _, g := range goldens(t) {
		if string(g.Kind) == k.Name() {
			files[Judge(g.read(t), g.options()).Format] = true
		}
	}
	for _, v := range k.Versions() {
		id := k.Name() + "/" + v.Name
		known[v.Name] = true
		if v.Title == "" || v.Shape == "" || v.Source == "" {
			t.Errorf("%s is not described", id)
		}
		if _, err := os.Stat(filepath.Join(folder, v.Name+".go")); err != nil {
			t.Errorf("%s has no file of its own: %v", id, err)
		}
		if len(format.Writers(k.Kind, v)) > 0 && !files[id] {
			t.Errorf("%s: testdata/kubelets has no file that a kubelet wrote so", id)
		}
		if a, b := v.New(), v.New(); a == b || !reflect.DeepEqual(a, b) {
			t.Errorf("%s: new documents are the same or differ", id)
		}
		blob, err := v.Encode(k.Example(k.kubelets()[0]))
		if err != nil {
			t.Errorf("%s: %v, want its example to be encoded", id, err)
		}
		document, within := v.Types()
		for i, c := range format.Open(k.Kind, blob).Covered(v) {
			if i == 0 && len(within) == 0 {
				namesCover(t, id, c.Names, document)
			}
		}
	}
	sources, _ := filepath.Glob(filepath.Join(folder, "v*.go"))
	for _, source := range sources {
		if name := strings.TrimSuffix(filepath.Base(source), ".go"); !known[name] {
			t.Errorf("%s: Versions does not list %s", source, name)
		}
	}
	releases := release.All()
	newest := release.Kubelet{Release: releases[len(releases)-1].Minor, Gates: k.Gates()}
	example := k.Example(newest)
	for field, v := range reflect.ValueOf(example).Elem().Fields() {
		if field.IsExported() && v.IsZero() && !slices.Contains(olderFields, field.Name) {
			t.Errorf("%s: Example does not use %s", k.Name(), field.Name)
		}
	}
	held := format.Restore(k.Kind, example, newest, &format.Node{Policy: k.Policy(example)}).Held
	if lost := k.Lost(example, held); len(lost) > 0 {
		t.Errorf("%s: Restore of kubelet %s ignores %s", k.Name(), newest.Label(), lost)
	}
	for _, g := range k.Generations() {
		for _, a := range g.Attempts {
			if !known[a.Version.Name] {
				t.Errorf("%s: kubelet %s reads %s, which Versions does not list", k.Name(), g.Since, a.Version.Name)
			}
			for _, name := range a.Sums {
				if !slices.Contains(a.Version.Sums[0].AllNames(), name) {
					t.Errorf("%s/%s takes no checksum under the name %s", k.Name(), a.Version.Name, name)
				}
			}
		}
	}
	for _, r := range release.All() {
		if r.Minor >= 29 && format.WrittenBy(k.Kind, release.Kubelet{Release: r.Minor}) == nil {
			t.Errorf("%s: nothing is known of kubelet %s", k.Name(), r)
		}
	}
}

// olderFields are those that only older kubelets set.
var olderFields = []string{"Containers", "Claims", "Lists", "ResizeStatus"}

// namesCover: every type of ours within a document has a printed name.
func namesCover(t *testing.T, id string, names checksum.Names, typ reflect.Type) {
	t.Helper()
	seen := map[reflect.Type]bool{typ: true}
	var visit func(reflect.Type)
	visit = func(u reflect.Type) {
		if u != typ && seen[u] {
			return
		}
		seen[u] = true
		if u != typ && strings.HasPrefix(u.PkgPath(), "github.com/kubeckpt") && names[u] == "" && u != reflect.TypeFor[checksum.Checksum]() {
			t.Errorf("%s: the type %s has no printed name", id, u)
		}
		switch u.Kind() {
		case reflect.Pointer, reflect.Slice:
			visit(u.Elem())
		case reflect.Map:
			visit(u.Key())
			visit(u.Elem())
		case reflect.Struct:
			for field := range u.Fields() {
				if field.IsExported() || field.Anonymous {
					visit(field.Type)
				}
			}
		}
	}
	visit(typ)
}
