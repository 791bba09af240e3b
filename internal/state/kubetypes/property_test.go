package kubetypes

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

type opaque struct{ n int }

type onPointer struct{ N int }

func (p *onPointer) MarshalJSON() ([]byte, error) { return json.Marshal(p.N) }
func (p *onPointer) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &p.N) }

type cached struct {
	N     int
	Index map[string]int `json:"-"`
	cache int
}

// These lack the methods of the types that they are defined from.
type (
	definedQuantity    resource.Quantity
	definedTime        metav1.Time
	definedDuration    metav1.Duration
	definedIntOrString intstr.IntOrString
	definedExtension   runtime.RawExtension
	definedCPUSet      cpuset.CPUSet
)

var rawMessage = reflect.TypeFor[json.RawMessage]()

// sameMeaning compares values as their users would.
var sameMeaning = cmp.Options{
	cmp.FilterPath(func(p cmp.Path) bool { return p.Last().Type() != rawMessage }, cmpopts.EquateEmpty()),
	cmp.FilterPath(func(p cmp.Path) bool { return p.Last().Type() == rawMessage }, cmp.Comparer(func(a, b json.RawMessage) bool {
		return strings.TrimPrefix(string(a), "null") == strings.TrimPrefix(string(b), "null")
	})),
	cmp.FilterPath(func(p cmp.Path) bool { a, b := p.Last().Values(); return isUnset(a) && isUnset(b) }, cmp.Ignore()),
	cmp.Exporter(func(reflect.Type) bool { return true }),
	cmp.Comparer(func(a, b cached) bool { return a.N == b.N }),
}

// isUnset reports whether v is a pointer to a type that writes its zero as null, and is nil or points to that zero.
func isUnset(v reflect.Value) bool {
	if !v.IsValid() || v.Kind() != reflect.Pointer {
		return false
	}
	switch reflect.Zero(v.Type()).Interface().(type) {
	case *metav1.Time, *metav1.MicroTime, *metav1.FieldsV1, *runtime.RawExtension, *json.RawMessage:
		return v.IsNil() || v.Elem().IsZero()
	}
	return false
}

// leaves has values of one type in each row.
var leaves = [][]any{
	{"", "a", "b", "<é\x00>", `\ufffd`, "\ufffd", "\xff"},
	{0, -1, math.MaxInt},
	{uint64(0), uint64(math.MaxUint64)},
	{byte(0), byte(255)},
	{false, true},
	{0.0, 0.1, 1e300, 5e-324, math.Inf(1)},
	{float32(0.1), float32(math.MaxFloat32)},
	{time.Time{}, time.Unix(1, 1), time.Unix(1, 0).In(time.FixedZone("CET", 3600)), time.Unix(1<<40, 0)},
	{opaque{}, opaque{1}},
	{onPointer{}, onPointer{1}},
	{cached{}, cached{1, map[string]int{"a": 1}, 1}},
	{json.RawMessage(nil), json.RawMessage(`{"a":[1]}`)},
	{resource.Quantity{}, resource.MustParse("4Gi"), resource.MustParse("1.5Gi"), resource.MustParse("123456789012345678901234m")},
	{metav1.Time{}, metav1.Unix(1766645012, 0)},
	{metav1.MicroTime{}, metav1.NewMicroTime(time.UnixMicro(1766645012345678))},
	{metav1.Duration{}, metav1.Duration{Duration: time.Minute}},
	{intstr.IntOrString{}, intstr.FromInt32(80), intstr.FromString("http")},
	{runtime.RawExtension{}, runtime.RawExtension{Raw: []byte(`{"a":1}`)}},
	{metav1.FieldsV1{}, fieldsV1(`{"f:a":{}}`)},
	{metav1.Condition{}, metav1.Condition{Type: "Ready", LastTransitionTime: metav1.Unix(1766645012, 0)}},
	{types.UID(""), types.UID("a")},
	{cpuset.CPUSet{}, cpuset.New(1, 2)},
	{definedQuantity{}, definedQuantity(resource.MustParse("4Gi"))},
	{definedTime{}, definedTime(metav1.Unix(1766645012, 0))},
	{definedDuration{}, definedDuration{time.Minute}},
	{definedIntOrString{}, definedIntOrString(intstr.FromString("http"))},
	{definedExtension{}, definedExtension{Raw: []byte(`{"a":1}`)}, definedExtension{Object: &metav1.Status{}}},
	{definedCPUSet{}, definedCPUSet(cpuset.New(1, 2))},
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func randomType(r *rand.Rand, depth int) reflect.Type {
	if depth == 0 {
		if r.IntN(12) == 0 {
			return reflect.TypeFor[any]()
		}
		return reflect.TypeOf(pick(r, leaves...)[0])
	}
	inner := func() reflect.Type { return randomType(r, r.IntN(depth)) }
	switch r.IntN(7) {
	case 0:
		return reflect.PointerTo(inner())
	case 1:
		return reflect.SliceOf(inner())
	case 2:
		return reflect.ArrayOf(r.IntN(3), inner())
	case 3:
		return reflect.MapOf(reflect.TypeOf(pick(r, leaves[:3]...)[0]), inner())
	}
	return randomStruct(r, inner)
}

func randomStruct(r *rand.Rand, inner func() reflect.Type) reflect.Type {
	var fields []reflect.StructField
	for _, i := range r.Perm(5)[:1+r.IntN(3)] {
		f := reflect.StructField{Name: []string{"A", "B", "Ab", "AB", "C"}[i], Type: inner()}
		f.Tag = reflect.StructTag(fmt.Sprintf("json:%q", pick(r, "", "", "", "", "A", "a", "x-y", ",omitempty", "b,omitempty", ",omitzero", ",string", "-,")))
		f.Anonymous = f.Type.Kind() == reflect.Struct && f.Type.Name() == "" && r.IntN(2) == 0
		fields = append(fields, f)
	}
	return reflect.StructOf(fields)
}

// randomValue makes nil maps unless filled is set; the value is otherwise the same for the same seed.
func randomValue(r *rand.Rand, t reflect.Type, filled bool) reflect.Value {
	v := reflect.New(t).Elem()
	for _, row := range leaves {
		if reflect.TypeOf(row[0]) == t {
			v.Set(reflect.ValueOf(pick(r, row...)))
			return v
		}
	}
	n := r.IntN(4) - 1
	switch kind := t.Kind(); {
	case kind == reflect.Struct:
		for i := range t.NumField() {
			v.Field(i).Set(randomValue(r, t.Field(i).Type, filled))
		}
	case kind == reflect.Map && (n >= 0 || filled):
		v.Set(reflect.MakeMap(t))
		for range n {
			v.SetMapIndex(randomValue(r, t.Key(), filled), randomValue(r, t.Elem(), filled))
		}
	case kind == reflect.Slice && n >= 0:
		v.Set(reflect.MakeSlice(t, n, n))
		fallthrough
	case kind == reflect.Array:
		for i := range v.Len() {
			v.Index(i).Set(randomValue(r, t.Elem(), filled))
		}
	case kind == reflect.Pointer && n >= 0:
		v.Set(randomValue(r, t.Elem(), filled).Addr())
	case kind == reflect.Interface && n >= 0:
		v.Set(reflect.ValueOf(pick[any](r, "a", 0.5, true, []any{"a", nil}, int64(math.MaxInt64), opaque{1})))
	}
	return v
}

// A value is accepted exactly if encoding/json brings it back, as go-cmp judges it. And what
// stands in for the decoded value is the decoded value, down to nil and empty.
func TestGeneratedTypes(t *testing.T) {
	var refused, copied, decoded int
	runs := effort.Times(5000)
	for seed := range uint64(runs) {
		typ := reflect.StructOf([]reflect.StructField{{Name: "V", Type: randomType(rand.New(rand.NewPCG(seed, 0)), 4)}})
		generate := func(filled bool) reflect.Value { return randomValue(rand.New(rand.NewPCG(seed, 1)), typ, filled) }
		value, back, read := generate(false), reflect.New(typ).Elem(), reflect.New(typ)
		text, err := json.Marshal(generate(true).Addr().Interface())
		survives := err == nil && json.Unmarshal(text, read.Interface()) == nil && cmp.Equal(value.Interface(), read.Elem().Interface(), sameMeaning)

		data, err := roundtrip.MarshalValue(nil, value, back)
		if survives != (err == nil) {
			t.Errorf("seed %d: %#v is written as %s; survives: %v, error: %v", seed, value, text, survives, err)
			continue
		}
		if !reflect.DeepEqual(value.Interface(), generate(false).Interface()) {
			t.Fatalf("seed %d: the value was changed to %#v", seed, value)
		}
		switch {
		case err != nil:
			refused++
			continue
		case roundtrip.IsExact(typ):
			copied++
		default:
			decoded++
		}
		read = reflect.New(typ)
		err = json.Unmarshal(data, read.Interface())
		roundtrip.FillValue(read.Elem())
		if err != nil || !reflect.DeepEqual(back.Interface(), read.Elem().Interface()) || !cmp.Equal(value.Interface(), back.Interface(), sameMeaning) {
			t.Fatalf("seed %d: %s is decoded to %#v, %v; got %#v", seed, data, read.Elem(), err, back)
		}
	}
	t.Logf("%d refused, %d copied, %d decoded", refused, copied, decoded)
	if min(refused, copied, decoded) < runs/10 {
		t.Error("the generator neglects a path")
	}
}

// fieldsV1 decodes a value, since newer versions of apimachinery do not export its field.
func fieldsV1(text string) (fields metav1.FieldsV1) {
	if err := fields.UnmarshalJSON([]byte(text)); err != nil {
		panic(err)
	}
	return fields
}
