package kubelet

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// What is lost is what a comparison of the JSON gives.
func TestLost(t *testing.T) {
	pairs, lossy := 0, 0
	for _, k := range kinds {
		if k.Name() == string(Device) {
			continue // it names the entries that are dropped
		}
		for _, r := range k.(tested).kubelets() {
			for seed := range uint64(effort.Times(15)) {
				full, state := newRandom(seed).content(Kind(k.Name()), r.Release.String()), newRandom(seed).content(Kind(k.Name()), r.Release.String())
				forget(newRandom(seed+1), reflect.ValueOf(state).Elem())
				for _, pair := range [][2]any{{full, state}, {state, full}} {
					var want []string
					compareJSON("", jsonTree(pair[0]), jsonTree(pair[1]), &want)
					if got := k.(tested).lost(pair[0], pair[1]); !slices.Equal(got, want) {
						t.Fatalf("%s of %v, seed %d: %q, want %q", k.Name(), r, seed, got, want)
					}
					if pairs++; len(want) > 0 {
						lossy++
					}
				}
			}
		}
	}
	if t.Logf("%d pairs, %d of them with losses", pairs, lossy); lossy == 0 || lossy == pairs {
		t.Error("the pairs are all alike")
	}
}

func TestLostOfOddValues(t *testing.T) {
	type inner struct {
		B []byte
		M map[string]any `json:"m,omitempty"`
	}
	type outer struct {
		Name string `json:"name"`
		P    *inner
		L    []inner
		N    map[int]string
	}
	for _, pair := range [][2]outer{
		{}, {{Name: "a"}, {}},
		{{P: &inner{}}, {}}, {{P: &inner{B: []byte{}}}, {P: &inner{}}}, {{P: &inner{B: []byte{1}}}, {P: &inner{B: []byte{}}}},
		{{L: []inner{{}}}, {L: []inner{{}}}}, {{L: []inner{{B: []byte{1}}}}, {L: []inner{{}}}}, {{L: []inner{{}, {}}}, {L: []inner{{}}}},
		{{N: map[int]string{2: "a", 10: "b"}}, {N: map[int]string{3: ""}}}, {{N: map[int]string{2: ""}}, {N: map[int]string{}}},
		{{P: &inner{M: map[string]any{"a": 1.5, "b": []any{"x"}, "c": map[string]any{}}}}, {P: &inner{M: map[string]any{"a": "x", "b": []any{"y"}}}}},
	} {
		var want []string
		compareJSON("", jsonTree(pair[0]), jsonTree(pair[1]), &want)
		if got := format.Lost(&pair[0], &pair[1]); !slices.Equal(got, want) {
			t.Errorf("%+v, %+v: %q, want %q", pair[0], pair[1], got, want)
		}
	}
}

// forget takes something out of a value here and there.
func forget(rnd *random, v reflect.Value) {
	if rnd.IntN(12) == 0 && v.CanSet() {
		v.SetZero()
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			forget(rnd, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				forget(rnd, v.Field(i))
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			forget(rnd, v.Index(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			elem := reflect.New(v.Type().Elem()).Elem()
			elem.Set(v.MapIndex(key))
			if forget(rnd, elem); rnd.IntN(12) == 0 {
				elem = reflect.Value{}
			}
			v.SetMapIndex(key, elem)
		}
	}
}

func jsonTree(v any) any {
	blob, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	d := json.NewDecoder(bytes.NewReader(blob))
	d.UseNumber()
	var tree any
	if err := d.Decode(&tree); err != nil {
		panic(err)
	}
	return tree
}

// compareJSON is format.Lost for values that were read back from their JSON.
func compareJSON(path string, full, state any, lost *[]string) {
	if saysNothing(full) {
		return
	}
	switch f := full.(type) {
	case map[string]any:
		s, ok := state.(map[string]any)
		if !ok || len(s) == 0 {
			*lost = append(*lost, path)
			return
		}
		for _, key := range slices.Sorted(maps.Keys(f)) {
			compareJSON(format.Join(path, key), f[key], s[key], lost)
		}
	case []any:
		s, ok := state.([]any)
		if !ok || len(s) != len(f) {
			*lost = append(*lost, path)
			return
		}
		for i := range f {
			compareJSON(path+"["+strconv.Itoa(i)+"]", f[i], s[i], lost)
		}
	default:
		if full != state {
			*lost = append(*lost, path)
		}
	}
}

func saysNothing(v any) bool {
	switch v := v.(type) {
	case nil:
		return true
	case []any:
		return len(v) == 0
	case map[string]any:
		for _, e := range v {
			if !saysNothing(e) {
				return false
			}
		}
		return true
	}
	return false
}
