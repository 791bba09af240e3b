package checksum_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand"
	"reflect"
	"strings"
	"testing"
	"testing/quick"

	"k8s.io/utils/dump"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

type (
	table struct{ Total, Free uint64 }
	kind  string
	cells struct {
		Map   map[kind]*table
		Cells []int
		Any   any
	}
	wrap[T any] struct{ V T }
	// scalars has what the kubelet's documents lack, and JSON has.
	scalars struct {
		B  bool
		F  []float64
		F3 float32
		I  map[int8][2]int16
		U  map[uint16]string
		By [][]byte
		P  map[string]*[]*table
	}
)

func (kind) String() string { return "methods are not called" }

// compare holds Dump and Sum against the library whose text they promise.
func compare(t *testing.T, v any) {
	t.Helper()
	got, err := checksum.Dump(v, nil)
	if want := dump.ForHash(v); err != nil || got != want {
		t.Fatalf("%T: %v\n got %q\nwant %q", v, err, got, want)
	}
	if sum, err := checksum.Sum(v, nil); err != nil || sum != checksum.New(v) {
		t.Fatalf("%T: sum %d, %v, want %d", v, sum, err, checksum.New(v))
	}
}

// Each rule of the text, as a person reads it.
func TestRules(t *testing.T) {
	for _, c := range []struct {
		v    any
		want string
	}{
		{nil, "(interface {})<nil>"},
		{table{1, 2}, "(checksum_test.table){Total:(uint64)1 Free:(uint64)2}"},
		{&table{}, "(*checksum_test.table){Total:(uint64)0 Free:(uint64)0}"},
		{(*table)(nil), "(*checksum_test.table)<nil>"},
		{[]*table{nil, {1, 2}}, "([]*checksum_test.table)[<nil> <*>{Total:(uint64)1 Free:(uint64)2}]"},
		{[][]int{nil, {}, {1, 2}}, "([][]int)[<nil> [] [1 2]]"},
		{[]map[string]int{nil, {}, {"b": 1, "a": 2}}, "([]map[string]int)[<nil> map[] map[a:2 b:1]]"},
		{map[int]string{10: "x", 9: "2 a:3"}, "(map[int]string)map[9:2 a:3 10:x]"},
		{[]byte{1, 20, 255}, "([]uint8)[1 20 255]"},
		{[]byte{}, "([]uint8)[]"},
		{[]byte(nil), "([]uint8)<nil>"},
		{[]any{1, nil, "x", kind("k"), []any{}}, "([]interface {})[(int)1 (interface {})<nil> (string)x (checksum_test.kind)k ([]interface {})[]]"},
		{wrap[table]{}, "(checksum_test.wrap[github.com/kubeckpt/ckpt/checksum_test.table]){V:(checksum_test.table){Total:(uint64)0 Free:(uint64)0}}"},
		{[]float64{0.1, 1e21, math.Inf(1)}, "([]float64)[0.1 1e+21 +Inf]"},
		// A nil pointer as the last element swallows the next type, unless that is an interface's.
		{cells{Map: map[kind]*table{"memory": nil}}, "(checksum_test.cells){Map:(map[checksum_test.kind]*checksum_test.table)map[memory:<nil>] Cells:<nil> Any:(interface {})<nil>}"},
	} {
		if got := dump.ForHash(c.v); got != c.want {
			t.Errorf("dump.ForHash\n got %s\nwant %s", got, c.want)
		}
		compare(t, c.v)
	}
}

// Random documents, of the kubelet's types and of others.
func TestRandomValues(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	for _, typ := range []reflect.Type{
		reflect.TypeFor[*knownCPUv2](), reflect.TypeFor[*knownMemoryV2](), reflect.TypeFor[knownDevices](),
		reflect.TypeFor[*knownDRA](), reflect.TypeFor[cells](), reflect.TypeFor[scalars](), reflect.TypeFor[[]byte](),
	} {
		for range 200 / effort.Every(1) {
			var v reflect.Value
			if typ == reflect.TypeFor[cells]() { // quick has no values of interfaces
				c := cells{Any: r.Intn(5)}
				m, _ := quick.Value(reflect.TypeOf(c.Map), r)
				c.Map = m.Interface().(map[kind]*table)
				v = reflect.ValueOf(c)
			} else {
				v, _ = quick.Value(typ, r)
			}
			compare(t, v.Interface())
		}
	}
}

// ForHash takes some shared pointers for cycles, and so it does pointers to a first field
// and to empty structs, which only share an address.
func TestSharedPointers(t *testing.T) {
	type vertex struct {
		ID    int
		First *int
		Left  *vertex
		All   []*vertex
		Empty *struct{}
		Any   any
		Lists map[int]*[]*vertex
		Right *vertex
	}
	r := rand.New(rand.NewSource(1))
	for range 500 {
		all := []*vertex{{}, {}, {}, nil, nil, nil}
		pick := func() *vertex { return all[r.Intn(len(all))] }
		for i, v := range all[:3] {
			*v = vertex{ID: i, Left: pick(), All: []*vertex{pick(), pick()}, Right: pick()}
			if other := pick(); other != nil {
				v.First, v.Empty = &other.ID, new(struct{})
				v.Any, v.Lists = []any{pick(), new(struct{})}, map[int]*[]*vertex{0: &other.All}
			}
		}
		compare(t, all[0])
	}
}

func TestValuesThatJSONLacks(t *testing.T) {
	for _, v := range []any{
		1i, complex64(2 - 3i), new(new(5)), new(any), []any{new(any(new(1)))}, []**int{new(*int), nil},
		[]any{uintptr(0), (func())(nil), (chan int)(nil)},
		map[float64]int{10: 1, 9: 2}, map[bool]int{true: 1, false: 2}, map[[2]int]int{{1, 10}: 1, {1, 9}: 2},
		map[struct{ A int }]int{{10}: 1, {9}: 2}, map[any]int{1: 1, "a": 2, nil: 3},
	} {
		compare(t, v)
	}
}

// What has no stable text is refused, at whatever depth.
func TestRefused(t *testing.T) {
	loop := map[string]any{}
	loop["a"] = []any{1, loop}
	for _, v := range []any{
		loop, func() {}, []any{make(chan int)}, map[*int]int{nil: 1}, errors.New, struct{ P uintptr }{1},
	} {
		if text, err := checksum.Dump(v, nil); err == nil || text != "" {
			t.Errorf("%T: %q, %v; want an error and no text", v, text, err)
		}
		if sum, err := checksum.Sum(v, nil); err == nil || sum != 0 {
			t.Errorf("%T: sum %d, %v", v, sum, err)
		}
	}
	if got, err := checksum.AppendDump([]byte("x="), []any{1, loop}, nil); err == nil || string(got) != "x=" {
		t.Errorf("after an error: %.20q, %v", got, err)
	}
}

func TestNames(t *testing.T) {
	names := checksum.Merge(
		checksum.Name[table]("state.Wrong"),
		checksum.Name[table]("state.T"),
		checksum.Name[wrap[int]]("sets.Set[string]"),
		checksum.Name[int32]("my.Int"),
	)
	for _, c := range []struct {
		v    any
		want string
	}{
		{&table{}, "(*state.T){Total:(uint64)0 Free:(uint64)0}"},
		{map[string][]*table{}, "(map[string][]*state.T)map[]"},
		{[2]*table{}, "([2]*state.T)[<nil> <nil>]"},
		{[]any{table{}, int32(1)}, "([]interface {})[(state.T){Total:(uint64)0 Free:(uint64)0} (my.Int)1]"},
		{[]wrap[int]{{}}, "([]sets.Set[string])[{V:(int)0}]"},
		{cells{}, "(checksum_test.cells){Map:(map[checksum_test.kind]*state.T)<nil> Cells:([]int)<nil> Any:(interface {})<nil>}"},
	} {
		if got, err := checksum.Dump(c.v, names); err != nil || got != c.want {
			t.Errorf("%T:\n got %q, %v\nwant %q", c.v, got, err, c.want)
		}
	}
}

// Each part says where it stands, behind its type.
func TestDumpParts(t *testing.T) {
	v := &struct {
		Policy  string
		Entries map[string]map[string]string
		Blocks  []*table
		None    *table
	}{"static", map[string]map[string]string{"p": {"b": "4", "a": "0-3"}}, []*table{{5, 6}}, nil}
	text, root, err := checksum.DumpParts(v, nil)
	if want := dump.ForHash(v); err != nil || text != want {
		t.Fatalf("%v: %s, want %s", err, text, want)
	}
	var got []string
	var visit func(path string, p *checksum.Part)
	visit = func(path string, p *checksum.Part) {
		path += "/" + p.Name
		if !strings.HasPrefix(text[p.Start:], p.Name) {
			t.Errorf("%s begins with %.20q", path, text[p.Start:])
		}
		if len(p.Parts) == 0 {
			got = append(got, path+"="+text[p.From:p.To])
		}
		for _, q := range p.Parts {
			visit(path, q)
		}
	}
	visit("", root)
	if want := "[//Policy=static //Entries/p/a=0-3 //Entries/p/b=4 //Blocks//Total=5 //Blocks//Free=6 //None=<nil>]"; fmt.Sprint(got) != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestCorruptCheckpointError(t *testing.T) {
	err := fmt.Errorf("layer: %w", checksum.Checksum(1).Verify("x"))
	for name, target := range map[string]error{
		"value": checksum.CorruptCheckpointError{}, "pointer": &checksum.CorruptCheckpointError{}, "sentinel": checksum.ErrCorruptCheckpoint,
	} {
		if !errors.Is(err, target) {
			t.Errorf("no match by %s", name)
		}
	}
	var corrupt *checksum.CorruptCheckpointError
	if !errors.As(err, &corrupt) || corrupt.Error() != "checkpoint is corrupted" || corrupt.ExpectedCS != 1 || checksum.Checksum(corrupt.ActualCS) != checksum.New("x") {
		t.Errorf("got %+v", corrupt)
	}
	if err := checksum.New("x").Verify("x"); err != nil {
		t.Error(err)
	}
	if (checksum.New("x") + 1<<32).Verify("x") == nil {
		t.Error("the upper half is not compared")
	}
}
