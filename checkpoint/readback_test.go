package checkpoint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/dump"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
)

// writeAndRead writes value, and reads it into reader. Both must work, and the write must leave value as MarshalCheckpoint does.
func writeAndRead(t *testing.T, value, reader checkpoint.Checkpoint) {
	t.Helper()
	want, err := value.MarshalCheckpoint()
	must(t, err)
	before := dump.ForHash(value)
	store := newMemStore()
	m := checkpoint.NewManager(store)
	must(t, m.CreateCheckpoint("key", value))
	if after := dump.ForHash(value); after != before {
		t.Errorf("the value has changed from\n%s\nto\n%s", before, after)
	}
	if !bytes.Equal(store.values["key"], want) {
		t.Errorf("wrote %s, want %s", store.values["key"], want)
	}
	must(t, m.GetCheckpoint("key", reader))
}

// expectRefusal expects that the manager leaves the old data, with an error that ends in ending.
func expectRefusal(t *testing.T, value checkpoint.Checkpoint, ending string) {
	t.Helper()
	store := newMemStore()
	store.values["key"] = []byte("old")
	err := checkpoint.NewManager(store).CreateCheckpoint("key", value)
	if err == nil || string(store.values["key"]) != "old" {
		t.Fatalf("got %v, and the store has %s", err, store.values["key"])
	}
	if errors.Is(err, checkpoint.ErrCorruptCheckpoint) {
		t.Error("the error matches ErrCorruptCheckpoint")
	}
	if !strings.HasPrefix(err.Error(), `checkpoint "key" was not written: `) || !strings.HasSuffix(err.Error(), ending) {
		t.Errorf("got %q, want the ending %q", err, ending)
	}
}

func TestCreateRefusesUnreadable(t *testing.T) {
	type omitted struct {
		List []string `json:",omitempty"`
	}
	type hidden struct {
		Name  string
		count int
	}
	type sharing struct {
		First *int
		All   []*int
	}
	shared := new(int)
	now := time.Now()
	tests := map[string]struct {
		value  checkpoint.Checkpoint
		ending string
	}{
		"clock":              {resetOf(now), "changes value.Value"},
		"not UTF-8":          {resetOf("gpu-\xff"), "changes value.Value"},
		"key not UTF-8":      {resetOf(map[string]int{"\xff": 1}), `changes value.Value["\xff"]`},
		"raw JSON, space":    {resetOf(json.RawMessage(`{"mtu": 9000}`)), "changes value.Value"},
		"raw JSON, &":        {resetOf(json.RawMessage(`"a&b"`)), "changes value.Value"},
		"omitted slice":      {resetOf(omitted{[]string{}}), "changes value.Value.List"},
		"int in any":         {resetOf[any](1), "changes value.Value"},
		"unexported field":   {resetOf(hidden{"a", 1}), "changes value.Value.count"},
		"shared pointer":     {resetOf(sharing{shared, []*int{shared}}), "a pointer that several fields share"},
		"many":               {resetOf([]any{1, 2, 3, 4, 5}), "value.Value[1], value.Value[2] and 2 more"},
		"constructor, idle":  {mergedOf(entries{Map: map[string]omitting{}, Since: now}), "changes value.Value.Since"},
		"constructor, entry": {mergedOf(entries{Map: map[string]omitting{"a": {[]string{}}}}), `changes value.Value.Map["a"].List`},
		"wrapped pointer":    {&wrapper{resetOf(now)}, "changes value.inner.Value"},
		"embedded interface": {struct{ checkpoint.Checkpoint }{resetOf(now)}, "changes value.Checkpoint.Value"},
		"sum of the JSON":    {&driverFile[string]{V1: &claimsOf[string]{map[string][]string{"a": {"\xff"}}}}, `.Claims["a"][0]`},
		"sum set earlier":    {&sealedEarlier{"\xff", checksum.New("\xff")}, "changes value.Name"},
		"clock in Marshal":   {&stamped{}, "changes value.reset.Value"},
		"locks itself":       {&selfLocking{inner: *resetOf(now)}, "changes value.inner.Value"},
		"appends":            {&appending{Items: []string{"\xff"}}, "changes value.Items[0]"},
		"nil":                {nil, "it is nil"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { expectRefusal(t, tt.value, tt.ending) })
	}
}

func TestCreateWritesReadable(t *testing.T) {
	type salted struct {
		Name string
		salt []byte
	}
	type numa struct {
		Used int
		id   int
	}
	type ring struct {
		Name string
		Self *ring `json:"-"`
	}
	newRing := func() *ring {
		r := &ring{}
		r.Self = r
		return r
	}
	idle := func() *merged[entries] { return mergedOf(entries{Map: map[string]omitting{}}) }
	busy := func() *merged[entries] { return mergedOf(entries{Map: map[string]omitting{"a": {[]string{"gpu-0"}}}}) }
	loaded := busy()
	_, err := loaded.MarshalCheckpoint()
	must(t, err)
	tests := map[string]struct{ value, reader checkpoint.Checkpoint }{
		"UTC":                  {resetOf(time.Now().UTC()), &reset[time.Time]{}},
		"constructor, idle":    {idle(), idle()},
		"constructor, busy":    {busy(), idle()},
		"wrapped pointer":      {&wrapper{idle()}, &wrapper{idle()}},
		"embedded interface":   {struct{ checkpoint.Checkpoint }{busy()}, idle()},
		"constructor's scalar": {mergedOf(numa{1, 7}), mergedOf(numa{0, 7})},
		"constructor's slice":  {mergedOf(salted{"a", []byte("s")}), mergedOf(salted{"", []byte("s")})},
		"constructor's items":  {mergedOf([]numa{{1, 7}}), mergedOf([]numa{{0, 7}})},
		"cycle":                {mergedOf(newRing()), mergedOf(newRing())},
		"appends":              {&appending{Items: []string{"a"}}, &appending{}},
		"appends and counts":   {&appending{Items: []string{"a"}, count: 1, seed: 7}, &appending{seed: 7}},
		"appends, with a salt": {&appending{Items: []string{"a"}, salt: []byte("s")}, &appending{salt: []byte("s")}},
		"only reader has map":  {&makesMap{}, idle()},
		"older format":         {&olderFormat{loaded}, &reset[int]{}},
		"envelope":             {&envelope{resetOf("a")}, &reset[json.RawMessage]{}},
		"format from a flag":   {&flagged{reset[string]{Value: "a"}, true}, &merged[string]{}},
		"compares addresses":   {&keyed{Key: &defaultKey}, &keyed{Key: &defaultKey}},
		"decodes in place":     {&inPlace{resetOf("a")}, &inPlace{resetOf("")}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { writeAndRead(t, tt.value, tt.reader) })
	}
}

// TestCreateWritesIfItCannotTell has values whose methods or parts rule out a check.
func TestCreateWritesIfItCannotTell(t *testing.T) {
	selfMap, selfSlice := map[string]any{}, make([]any, 2)
	selfMap["a"], selfSlice[0], selfSlice[1] = selfMap, selfSlice, selfSlice
	for name, value := range map[string]checkpoint.Checkpoint{
		"nil pointer":     (*oneWay)(nil),
		"panics":          &oneWay{Part: "panic"},
		"cannot decode":   &oneWay{Part: "error"},
		"never verifies":  &oneWay{},
		"map in itself":   &oneWay{Part: selfMap},
		"slice in itself": &oneWay{Part: selfSlice},
	} {
		store := newMemStore()
		if err := checkpoint.NewManager(store).CreateCheckpoint("key", value); err != nil || len(store.values) != 1 {
			t.Errorf("%s: got %v, and the store has %q", name, err, store.values)
		}
	}
}

func TestCreateLeavesSharedStateAlone(t *testing.T) {
	loads := 0
	for name, value := range map[string]checkpoint.Checkpoint{
		"function": &notifying{onLoad: func() { loads++ }},
		"pointer":  &notifying{loads: &loads},
		"handle":   &handle{name: "a"},
	} {
		must(t, checkpoint.NewManager(newMemStore()).CreateCheckpoint("key", value))
		if loads != 0 || len(registry) != 0 {
			t.Fatalf("%s: the check has changed the program's state: %d, %v", name, loads, registry)
		}
	}
}

func TestCreateWithHeldMutex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		good := &lockedByCaller{Value: "a"}
		good.mu.Lock()
		writeAndRead(t, good, &lockedByCaller{})

		bad := &lockedByCaller{Value: "\xff"}
		bad.mu.Lock()
		expectRefusal(t, bad, "changes value.Value")

		summed, reader := &summedMutex{}, &summedMutex{}
		summed.mu.Lock()
		reader.mu.Lock()
		writeAndRead(t, summed, reader)

		if waited := time.Since(start); waited > time.Millisecond {
			t.Errorf("the writes waited for %v", waited)
		}
	})
}

// The race detector fails this test if the check reads the value without its mutex.
func TestCreateWhileValueChanges(t *testing.T) {
	value := &selfLocking{}
	m := checkpoint.NewManager(newMemStore())
	var all sync.WaitGroup
	for range 2 {
		all.Go(func() {
			for range 200 {
				value.mu.Lock()
				value.inner.Value = time.Now().UTC()
				value.mu.Unlock()
				if err := errors.Join(m.CreateCheckpoint("key", value), m.GetCheckpoint("key", &selfLocking{})); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

func TestCreateGivesUpOnBlockedDecoder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate = make(chan struct{})
		defer close(gate)
		m := checkpoint.NewManager(newMemStore())
		start := time.Now()
		for range 100 {
			must(t, m.CreateCheckpoint("key", &gated{}))
		}
		if waited := time.Since(start); waited > 4*time.Second {
			t.Errorf("the writes waited for %v", waited)
		}
		if m.CreateCheckpoint("key", resetOf("\xff")) == nil {
			t.Error("other types are no longer checked")
		}
	})
}
