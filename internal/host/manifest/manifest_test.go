package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

var byMeaning = cmp.Options{
	cmp.Transformer("list", cpuset.CPUSet.String),
	cmp.Transformer("message", error.Error),
}

// notStored are the fields that an archive does without, each with the reason.
var notStored = map[string]string{
	"Manifest.Facts.Pods.Transient":              "it only asks for a second look at a live node",
	"Manifest.Facts.Launch.Layout.Vendor.Labels": "it follows from the name of the distribution",
	"Manifest.Facts.Launch.RunsSwapoff":          "it only decides Facts.SwapIsOn",
}

func init() {
	for _, specs := range []string{"Manifest.Facts.StaticPods.Specs", "Manifest.Facts.ListedPods"} {
		for _, field := range []string{".Resources.Claims.Name", ".Resources.Claims.Request"} {
			notStored[specs+field] = "a spec has no claims"
			notStored[specs+".Containers"+field] = "a spec has no claims"
		}
	}
}

// A field that the format does not carry would give an archive another answer than its node.
func TestEveryFieldIsStored(t *testing.T) {
	values := oneFieldSet(t, "Manifest", reflect.TypeFor[Manifest]())
	if len(values) == 0 {
		t.Fatal("no fields were found")
	}
	for path, value := range values {
		want := value.Interface().(Manifest)
		text, err := Encode(want)
		if err != nil {
			t.Fatalf("with %s set, Encode fails: %v", path, err)
		}
		got, err := Decode(text)
		if err != nil {
			t.Fatalf("with %s set, the manifest %v", path, err)
		}
		diff := cmp.Diff(want, got, byMeaning)
		if diff != "" && notStored[path] == "" {
			t.Errorf("%s is lost; add it to the format as the package comment says (-want +got):\n%s", path, diff)
		}
		if diff == "" && notStored[path] != "" {
			t.Errorf("%s is stored; remove it from notStored", path)
		}
	}
}

// oneFieldSet returns, by the path of each field at any depth of a type, a value with only that field set.
func oneFieldSet(t *testing.T, path string, typ reflect.Type) map[string]reflect.Value {
	if sample := sampleOf(typ); sample.IsValid() {
		return map[string]reflect.Value{path: sample}
	}
	values := map[string]reflect.Value{}
	switch typ.Kind() {
	case reflect.Struct:
		for field := range typ.Fields() {
			if !field.IsExported() {
				t.Fatalf("%s.%s is unexported, so the format cannot carry it", path, field.Name)
			}
			for fieldPath, member := range oneFieldSet(t, path+"."+field.Name, field.Type) {
				value := reflect.New(typ).Elem()
				if g, ok := value.Addr().Interface().(*gap.Gap); ok {
					g.Err = errors.New("") // every gap has one
				}
				value.FieldByIndex(field.Index).Set(member)
				values[fieldPath] = value
			}
		}
	case reflect.Pointer, reflect.Slice, reflect.Map:
		for elementPath, element := range oneFieldSet(t, path, typ.Elem()) {
			values[elementPath] = containerOf(typ, element)
		}
	default:
		t.Fatalf("%s is a %s, for which sampleOf has no value", path, typ)
	}
	return values
}

// containerOf returns a pointer, slice or map with one element.
func containerOf(typ reflect.Type, element reflect.Value) reflect.Value {
	switch typ.Kind() {
	case reflect.Slice:
		return reflect.Append(reflect.Zero(typ), element)
	case reflect.Map:
		m := reflect.MakeMap(typ)
		m.SetMapIndex(sampleOf(typ.Key()), element)
		return m
	}
	pointer := reflect.New(typ.Elem())
	pointer.Elem().Set(element)
	return pointer
}

// sampleOf returns a value other than zero. It is invalid for a type that consists of others.
func sampleOf(typ reflect.Type) reflect.Value {
	zero := reflect.Zero(typ)
	switch {
	case typ == reflect.TypeFor[time.Time]():
		return reflect.ValueOf(time.Unix(1, 2))
	case typ == reflect.TypeFor[cpuset.CPUSet]():
		return reflect.ValueOf(cpuset.New(1, 2))
	case typ == reflect.TypeFor[kubelet.Quantity]():
		amount, _ := kubelet.ParseQuantity("500m")
		return reflect.ValueOf(amount)
	case typ == reflect.TypeFor[error]():
		return reflect.ValueOf(errors.New("reason"))
	case typ.Kind() == reflect.String:
		return reflect.ValueOf("text").Convert(typ)
	case typ.Kind() == reflect.Bool:
		return reflect.ValueOf(true).Convert(typ)
	case zero.CanInt() || zero.CanUint() || zero.CanFloat():
		return reflect.ValueOf(1).Convert(typ)
	}
	return reflect.Value{}
}

func TestDecodeRefuses(t *testing.T) {
	withContainers := func(containers string) string {
		return `{"format":1,"facts":{"pods":{"Pods":[{"Containers":[` + containers + `{}]}]}}}`
	}
	tests := []struct{ name, text, want string }{
		{"truncated", `{"format":1`, "is damaged"},
		{"no format", `{}`, "has format 0"},
		{"later format", `{"format":99}`, "has format 99"},
		{"unknown fact", `{"format":1,"facts":{"later":1}}`, "needs a newer ckpt"},
		{"unknown fact of a container", withContainers(`{"Later":1},`), "needs a newer ckpt"},
		{"wrong type, named without its key", `{"format":4,"facts":{"launch":{"Copied":{"secret":[]}}}}`, ".Copied has a value that is not of type string"},
		{"bad cpuset", withContainers(`{"CPUs":"3-1"},`), "is damaged"},
		{"many values", withContainers(strings.Repeat(`{},`, maxValues)), "is too large"},
		{"many CPUs", withContainers(strings.Repeat(`{"CPUs":"0-8000"},`, 600)), "is too large"},
	}
	for _, tt := range effort.Few(3, tests) {
		if _, err := Decode([]byte(tt.text)); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: got error %v, want %q", tt.name, err, tt.want)
		}
	}
}

// What is read of a manifest survives being written again.
func FuzzManifest(f *testing.F) {
	frozen, err := os.ReadFile(format2File)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(frozen)
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := Decode(text)
		once, unwritable := Encode(m)
		if err != nil || unwritable != nil {
			return
		}
		m, err = Decode(once)
		if twice, _ := Encode(m); err != nil || !bytes.Equal(once, twice) {
			t.Errorf("%s became %s with error %v, want it unchanged", once, twice, err)
		}
	})
}

func TestCheckRefusesAPathAsAUID(t *testing.T) {
	for uid, isValid := range map[string]bool{"604fb023a58cca8ebae068052e1a322d": true, "..": false, "../../../etc": false} {
		var facts Facts
		facts.UserNamespaces.Lengths = map[string]uint32{uid: 0}
		if err := facts.Check(); (err == nil) != isValid {
			t.Errorf("%s: got %v, want it to be valid: %v", uid, err, isValid)
		}
	}
}
