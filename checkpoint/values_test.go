package checkpoint_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/afero"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint"
)

type holder[F any] struct {
	Written bool
	F       F
}

// storeField writes a value as the field F, and returns what a restarted program loads.
//
// The state is a pointer, because Go compiles generic code once for all pointers, but anew for each struct.
func storeField[F any](t *testing.T, value F) (F, error) {
	t.Helper()
	disk := afero.NewMemMapFs()
	s, err := openOn(disk, checkpoint.Options[*holder[F]]{})
	must(t, err)
	result := s.Update(t.Context(), func(h **holder[F]) error { *h = &holder[F]{true, value}; return nil })
	s, err = openOn(disk, checkpoint.Options[*holder[F]]{})
	must(t, err)
	got, err := s.Load()
	if err != nil || got.Written != (result == nil) {
		t.Errorf("%T: Update: %v; Load: %v, written %v", value, result, err, got.Written)
	}
	return got.F, result
}

func kept[F any](t *testing.T, value F) F {
	t.Helper()
	got, err := storeField(t, value)
	must(t, err)
	return got
}

func unchanged[F any](t *testing.T, value F) {
	t.Helper()
	if got := kept(t, value); fmt.Sprint(got) != fmt.Sprint(value) {
		t.Errorf("%v came back as %v", value, got)
	}
}

func refused[F any](t *testing.T, value F, path string) {
	t.Helper()
	if _, err := storeField(t, value); err == nil || !strings.Contains(err.Error(), "value.F"+path) {
		t.Errorf("%T: %v, want an error about F%s", value, err, path)
	}
}

// set has its methods on the pointer, writes in map order, and has a field that is not stored.
type set struct {
	has     map[string]bool
	lookups int
}

func (s *set) MarshalJSON() ([]byte, error) { return json.Marshal(slices.Collect(maps.Keys(s.has))) }

func (s *set) UnmarshalJSON(b []byte) error {
	var list []string
	err := json.Unmarshal(b, &list)
	s.has = map[string]bool{}
	for _, name := range list {
		s.has[name] = true
	}
	return err
}

// seconds is like metav1.Time.
type seconds struct{ time.Time }

func (s seconds) MarshalJSON() ([]byte, error) {
	if s.IsZero() {
		return []byte("null"), nil
	}
	return s.Truncate(time.Second).UTC().MarshalJSON()
}

// rawJSON is like metav1.FieldsV1.
type rawJSON struct{ text string }

func (r rawJSON) Equal(other rawJSON) bool      { return r == other }
func (r rawJSON) MarshalJSON() ([]byte, error)  { return []byte(r.text), nil }
func (r *rawJSON) UnmarshalJSON(b []byte) error { r.text = string(b); return nil }

type writeOnly struct{ n int }

func (w writeOnly) MarshalJSON() ([]byte, error) { return json.Marshal(map[string]int{"n": w.n}) }

func TestValuesThatComeBack(t *testing.T) {
	unchanged(t, `{"name":"\ufffd"}`+"\ufffd")
	unchanged(t, *big.NewInt(1 << 62))
	unchanged(t, map[netip.Addr]net.IP{netip.MustParseAddr("10.0.0.1"): {10, 0, 0, 2}})
	unchanged(t, map[string]any{"n": 7, "f": float32(0.1), "list": []string{"a"}, "map": map[string]int{"a": 1}, "nil": nil})
	unchanged(t, cpuset.New())
	unchanged(t, set{has: map[string]bool{"gpu-0": true}})
	for range 20 {
		kept(t, set{map[string]bool{"a": true, "b": true, "c": true}, 1})
	}
	kept(t, map[time.Time]time.Time{time.Now(): time.Now()})
	kept(t, []*seconds{{time.Now()}, {}, nil})
	kept(t, json.RawMessage(`{ "a": "<" }`))
	for _, raw := range []json.RawMessage{nil, {}, []byte("null")} {
		if got, inMap := kept(t, raw), kept(t, map[string]json.RawMessage{"a": raw}); got != nil || inMap["a"] != nil || kept(t, &raw) != nil {
			t.Errorf("the raw message %#v came back as %q, and in a map as %q, want it empty", raw, got, inMap)
		}
	}
	kept(t, rawJSON{`{ "a": "<" }`})
	kept(t, []json.Number{"", "1766645012345678901"})

	type device struct {
		sync.Mutex
		Parts  map[string]*device
		Parent *device        `json:"-"`
		Index  map[string]int `json:"-"`
		cache  []string
	}
	gpu := &device{cache: []string{"\xff"}}
	part := &device{Parent: gpu}
	gpu.Parts = map[string]*device{"mig-0": part}
	gpu.Lock()
	defer gpu.Unlock()
	if got := kept(t, gpu).Parts["mig-0"]; got.Parts == nil || got.Index == nil {
		t.Error("a loaded map is nil")
	}
	if part.Parts != nil || part.Index != nil {
		t.Error("Update has written to the caller's object")
	}
}

func TestValuesThatAreRefused(t *testing.T) {
	type Pod struct{ UID string }
	type Claim struct{ UID string }
	type both struct {
		Pod
		Claim
	}
	type shadow struct {
		Pod
		UID string
	}
	type lease struct {
		time.Time
		Device string
	}
	type ring struct{ Next *ring }
	loop := &ring{}
	loop.Next = loop
	refused(t, loop, ".Next.Next")
	refused(t, both{Claim: Claim{"c"}}, ".Claim.UID")
	refused(t, shadow{Pod{"p"}, "s"}, ".Pod.UID")
	refused(t, lease{time.Now(), "gpu-0"}, ".Device")
	refused(t, map[string]cpuset.CPUSet{"a": cpuset.New(2, 3)}, `["a"]`)
	refused(t, map[string]int{"dev\xfe": 1}, `["dev\xfe"]`)
	refused(t, set{has: map[string]bool{"dev\xfe": true}}, "")
	refused(t, struct{ Sizes map[string]big.Int }{map[string]big.Int{"a": *big.NewInt(1)}}, `.Sizes["a"]`)
	refused(t, []struct{ Pairs map[[2]int]int }{{map[[2]int]int{{1, 2}: 3}}}, "[0].Pairs")
	refused(t, []writeOnly{{0}, {1}}, "[1]")
	refused(t, new([]int), "")
	refused(t, time.Unix(0, 0).In(time.FixedZone("", 3601)), "")
	for _, v := range []any{int64(1766645012345678901), int64(1766645012345678800), "\xff", math.NaN(), []byte("a"), Pod{"p"}, func() {}} {
		refused(t, []any{v}, "[0]")
	}
	// The nearest float64 is printed with the same digits, but is smaller by 24.
	if large := int64(1152921504606847000); large <= math.MaxInt {
		refused(t, []any{int(large)}, "[0]")
	}
}
