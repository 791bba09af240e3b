package kubetypes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// randomHolder returns a type with maps of strings to element, at several depths and under all kinds of names.
func randomHolder(r *rand.Rand, element reflect.Type, depth int) reflect.Type {
	switch {
	case depth == 0:
		return reflect.MapOf(reflect.TypeFor[string](), element)
	case r.IntN(4) == 0:
		return reflect.PointerTo(randomHolder(r, element, r.IntN(depth)))
	}
	return randomStruct(r, func() reflect.Type { return randomHolder(r, element, r.IntN(depth)) })
}

// mutate changes the maps of a holder: it adds, replaces and removes elements, and edits them in place.
func mutate(r *rand.Rand, v reflect.Value, newElement func() reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		mutate(r, v.Elem(), newElement)
	case reflect.Struct:
		for _, field := range v.Fields() {
			mutate(r, field, newElement)
		}
	case reflect.Map:
		if v.IsNil() {
			v.Set(reflect.MakeMap(v.Type()))
		}
		for range max(2, 8-v.Len()) {
			key := reflect.ValueOf(pick(r, "", "a", "A", "b", "ab", "<", "é", "\"", "\U0001F600", "\uFB00"))
			switch old := v.MapIndex(key); r.IntN(6) {
			case 0:
				v.SetMapIndex(key, reflect.Value{})
			case 1, 2:
				scribble(old)
			default:
				v.SetMapIndex(key, newElement())
			}
		}
	}
}

// scribble changes what v refers to, as far as its exported fields reach.
func scribble(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		scribble(v.Elem())
	case reflect.Struct:
		for sf, field := range v.Fields() {
			if sf.IsExported() {
				scribble(field)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			scribble(v.Index(i))
		}
	case reflect.Map:
		for _, element := range v.Seq2() {
			scribble(element)
		}
		v.Clear()
	case reflect.Uint8:
		if v.CanSet() && v.Uint() == 'a' { // raw JSON stays valid
			v.SetUint('b')
		}
	default:
		if v.CanSet() {
			v.SetZero()
		}
	}
}

// Whatever is changed, the cache accepts what Marshal accepts, and its results are those of decoding.
func TestCacheOnGeneratedTypes(t *testing.T) {
	var reused, refused int
	runs := effort.Times(400)
	for seed := range uint64(runs) {
		r := rand.New(rand.NewPCG(seed, 2))
		element := randomType(r, r.IntN(3))
		typ := randomHolder(r, element, r.IntN(4))
		newElement := func() reflect.Value { // through JSON if possible, so that it shares nothing with the leaves
			v, back := randomValue(r, element, false), reflect.New(element).Elem()
			if _, err := roundtrip.MarshalValue(nil, v, back); err != nil {
				return reflect.Zero(element)
			}
			return back
		}
		cache, value := &roundtrip.Cache{}, reflect.New(typ).Elem()
		for range 5 {
			mutate(r, value, newElement)
			hadEntries := len(cache.Entries()) > 0
			back, second, wantBack := reflect.New(typ).Elem(), reflect.New(typ).Elem(), reflect.New(typ).Elem()
			want, wantErr := roundtrip.MarshalValue(nil, value, wantBack)
			data, err := roundtrip.MarshalValue(cache, value, back, second)
			if (err == nil) != (wantErr == nil) {
				t.Fatalf("seed %d: %#v: got the error %v, want %v", seed, value, err, wantErr)
			}
			if err != nil {
				refused++
				break
			}
			if !reflect.DeepEqual(second.Interface(), back.Interface()) {
				t.Fatalf("seed %d: the second copy is %#v, want %#v", seed, second, back)
			}
			scribble(second)
			scribble(value) // the program may still have it
			read := reflect.New(typ)
			err = json.Unmarshal(data, read.Interface())
			roundtrip.FillValue(read.Elem())
			if err != nil || !reflect.DeepEqual(back.Interface(), read.Elem().Interface()) {
				t.Fatalf("seed %d: got %#v, want what %s decodes to: %#v, %v", seed, back, data, read.Elem(), err)
			}
			if !bytes.Equal(data, want) || !cmp.Equal(back.Interface(), wantBack.Interface(), sameMeaning) {
				t.Fatalf("seed %d: got %s, want %s", seed, data, want)
			}
			if hadEntries {
				reused++
			}
			value = back
		}
	}
	t.Logf("%d values with a filled cache, %d refused", reused, refused)
	if reused < runs || refused == 0 {
		t.Error("the generator neglects a path")
	}
}

func TestCacheEncodesOnlyChanges(t *testing.T) {
	type claim struct {
		Since metav1.Time
		Size  *resource.Quantity `json:",omitzero"`
		Parts []claim
	}
	type claims struct{ ByUID map[string]claim }
	cache, value := &roundtrip.Cache{}, claims{map[string]claim{}}
	for i := range 100 {
		value.ByUID[fmt.Sprint(i)] = claim{Since: metav1.Unix(1e9, 0), Size: new(resource.MustParse("1Gi"))}
	}
	_, backs, err := roundtrip.MarshalCached(cache, &value, 1)
	if err != nil {
		t.Fatal(err)
	}
	encodings := map[string]*byte{}
	for key, text := range cache.Entries() {
		encodings[key] = &text[0]
	}
	if len(encodings) != 100 {
		t.Fatalf("the cache has %d entries, want 100", len(encodings))
	}
	value = backs[0]
	value.ByUID["7"].Size.Neg()
	if _, _, err := roundtrip.MarshalCached(cache, &value, 0); err != nil {
		t.Fatal(err)
	}
	for key, text := range cache.Entries() {
		if again := encodings[key] != &text[0]; again != (key == "ByUID.7") {
			t.Errorf("entry %s was encoded again: %v, want that only of the changed one", key, again)
		}
	}
	value.ByUID["\xff"] = claim{}
	if _, _, err := roundtrip.MarshalCached(cache, &value, 0); err == nil || !strings.Contains(err.Error(), `value.ByUID["\xff"]`) {
		t.Errorf("got %v, want an error with the path of the key", err)
	}
}

type ownIsZero struct{ N int }

func (ownIsZero) IsZero() bool { return false }

func TestUnknownMethods(t *testing.T) {
	type tree struct {
		Children []tree
		Leaf     *interned
	}
	for _, c := range []struct {
		value   any
		unknown bool
	}{
		{[]any{}, false},
		{struct{ Raw json.RawMessage }{}, false},
		{struct {
			At     time.Time `json:",omitzero"`
			Hidden interned  `json:"-"`
		}{}, false},
		{tree{}, true},
		{map[netip.Addr]int{}, true},
		{struct{ metav1.Time }{}, true},
		{struct {
			F ownIsZero `json:",omitzero"`
		}{}, true},
	} {
		if got := roundtrip.CallsUnknownMethod(reflect.TypeOf(c.value)); got != c.unknown {
			t.Errorf("%T: got %v, want %v", c.value, got, c.unknown)
		}
	}
}

// interned decodes to a pointer whose identity matters.
type interned struct{ Pool *string }

var thePool = "gpu"

func (i *interned) UnmarshalJSON([]byte) error { i.Pool = &thePool; return nil }

func TestCacheDecodesWhatItCannotCopy(t *testing.T) {
	cache, value := &roundtrip.Cache{}, map[string]*interned{"a": {&thePool}, "b": nil, "c": nil, "d": nil}
	for range 3 {
		_, backs, err := roundtrip.MarshalCached(cache, &value, 2)
		if err != nil || backs[0]["a"].Pool != &thePool || backs[1]["a"].Pool != &thePool {
			t.Fatalf("want the pointer that UnmarshalJSON sets, got a copy or the error %v", err)
		}
		value = backs[0]
	}
}
