package checksum

import (
	"errors"
	"math"
	"testing"
)

func TestReasons(t *testing.T) {
	loop := map[string]any{}
	loop["a"] = loop
	var deep, endless any
	for range MaxDepth + 1 {
		deep = []any{deep}
	}
	endless = &endless
	for want, v := range map[Reason]any{
		SelfContaining: loop, TooDeep: deep, EndlessPointer: endless, Address: t.Name,
		NaNKey: map[float64]int{math.NaN(): 1}, PointerKey: map[*int]int{nil: 1}, UnorderedKeys: map[[1]any]int{{1}: 1, {2}: 2},
		UnexportedKeys: struct{ m map[any]int }{map[any]int{1: 1}},
	} {
		_, err := Sum(v, nil)
		if e, ok := errors.AsType[*UnsoundError](err); !ok || e.Reason != want || len(e.Path) > 200 {
			t.Errorf("got %#v, want %s", err, want)
		}
	}
	for _, v := range []any{map[any]int{Checksum(1): 1}, (chan Checksum)(nil)} {
		_, err := Sum(v, Name[Checksum]("other.Sum"))
		if e, ok := errors.AsType[*UnsoundError](err); !ok || e.Reason != RenamedInside {
			t.Errorf("%T: %v, want an UnsoundError for RenamedInside", v, err)
		}
	}
	_, err := Dump(struct{ Entries map[string][]any }{map[string][]any{"a": {1, map[int]uintptr{7: 1}}}}, nil)
	if e, ok := errors.AsType[*UnsoundError](err); !ok || e.Path != `.Entries["a"][1][7]` || e.Type != "uintptr" {
		t.Errorf("got %#v, want an UnsoundError with the path of the uintptr", err)
	}
}
