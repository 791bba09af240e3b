package roundtrip

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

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
	same := cmp.Options{cmpopts.EquateEmpty(), cmp.AllowUnexported(opaque{}), cmp.Comparer(func(a, b cached) bool { return a.N == b.N })}
	var refused, copied, decoded int
	runs := effort.Times(5000)
	for seed := range uint64(runs) {
		typ := reflect.StructOf([]reflect.StructField{{Name: "V", Type: randomType(rand.New(rand.NewPCG(seed, 0)), 4)}})
		generate := func(filled bool) reflect.Value { return randomValue(rand.New(rand.NewPCG(seed, 1)), typ, filled) }
		value, back, read := generate(false), reflect.New(typ).Elem(), reflect.New(typ)
		text, err := json.Marshal(generate(true).Addr().Interface())
		survives := err == nil && json.Unmarshal(text, read.Interface()) == nil && cmp.Equal(value.Interface(), read.Elem().Interface(), same)

		data, err := marshal(value, back)
		if survives != (err == nil) {
			t.Fatalf("seed %d: %#v is written as %s; survives: %v, error: %v", seed, value, text, survives, err)
		}
		if !reflect.DeepEqual(value.Interface(), generate(false).Interface()) {
			t.Fatalf("seed %d: the value was changed to %#v", seed, value)
		}
		switch {
		case err != nil:
			refused++
			continue
		case planOf(typ).exact:
			copied++
		default:
			decoded++
		}
		read = reflect.New(typ)
		err = json.Unmarshal(data, read.Interface())
		fill(planOf(typ), read.Elem(), visits{})
		if err != nil || !reflect.DeepEqual(back.Interface(), read.Elem().Interface()) || !cmp.Equal(value.Interface(), back.Interface(), same) {
			t.Fatalf("seed %d: %s is decoded to %#v, %v; got %#v", seed, data, read.Elem(), err, back)
		}
	}
	t.Logf("%d refused, %d copied, %d decoded", refused, copied, decoded)
	if min(refused, copied, decoded) < runs/10 {
		t.Error("the generator neglects a path")
	}
}
