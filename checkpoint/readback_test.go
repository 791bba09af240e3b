package checkpoint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/cpuset"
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

// expectRefusal expects that the manager leaves the old data, with an error that blames field and nothing else.
func expectRefusal(t *testing.T, value checkpoint.Checkpoint, field string) {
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
	ending := "JSON changes " + field + "; store such a field in a form that JSON keeps, as package checksum describes"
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
	type onNode struct {
		Since time.Time
		node  string
	}
	shared := new(int)
	now := time.Now()
	tests := map[string]struct {
		value checkpoint.Checkpoint
		field string
	}{
		"clock":              {resetOf(now), "value.Value"},
		"not UTF-8":          {resetOf("gpu-\xff"), "value.Value"},
		"key not UTF-8":      {resetOf(map[string]int{"\xff": 1}), "value.Value[*]"},
		"raw JSON, space":    {resetOf(json.RawMessage(`{"mtu": 9000}`)), "value.Value"},
		"raw JSON, &":        {resetOf(json.RawMessage(`"a&b"`)), "value.Value"},
		"omitted slice":      {resetOf(omitted{[]string{}}), "value.Value.List"},
		"int in any":         {resetOf[any](1), "value.Value"},
		"unexported field":   {resetOf(hidden{"a", 1}), "value.Value.count"},
		"shared pointer":     {resetOf(sharing{shared, []*int{shared}}), "value.Value.All[*]"},
		"many":               {resetOf([]any{1, 2, 3, 4, 5}), "value.Value[*]"},
		"constructor, idle":  {mergedOf(entries{Map: map[string]omitting{}, Since: now}), "value.Value.Since"},
		"constructor, entry": {mergedOf(entries{Map: map[string]omitting{"a": {[]string{}}}}), "value.Value.Map[*].List or value.Value.Since"},
		"wrapped pointer":    {&wrapper{resetOf(now)}, "value.inner.Value"},
		"embedded interface": {struct{ checkpoint.Checkpoint }{resetOf(now)}, "value.Checkpoint.Value"},
		"sum of the JSON":    {&driverFile[any]{V1: &claimsOf[any]{map[string][]any{"a": {int64(1<<53 + 1)}}}}, "value.V1.Claims[*][*]"},
		"sum set earlier":    {&sealedEarlier{"\xff", checksum.New("\xff")}, "value.Name"},
		"clock in Marshal":   {&stamped{}, "value.reset.Value"},
		"locks itself":       {&selfLocking{inner: *resetOf(now)}, "value.inner.Value"},
		"appends":            {&appending{Items: []string{"\xff"}}, "value.Items[*] or value.count or value.salt or value.seed"},
		"set in an entry":    {mergedOf(map[string]cpuset.CPUSet{"a": cpuset.New(1)}), "value.Value[*].elems"},
		"set in a field":     {resetOf(cpuset.New(1)), "value.Value.elems"},
		"set in an element":  {resetOf([]cpuset.CPUSet{cpuset.New(1)}), "value.Value[*].elems"},
		"slice in an entry":  {mergedOf(map[string]struct{ ids []int }{"a": {[]int{1}}}), "value.Value[*].ids"},
		"indented, hidden":   {indentedOf(map[string]hidden{"a": {"a", 1}}), "value.reset.Value[*].count"},
		"indented, null":     {indentedOf(map[string]*null{"a": {}}), "value.reset.Value[*]"},
		"constructor's node": {mergedOf(onNode{now, "a"}), "value.Value.Since"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { expectRefusal(t, tt.value, tt.field) })
	}
	if checkpoint.NewManager(newMemStore()).CreateCheckpoint("key", nil) == nil {
		t.Error("nil was accepted")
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
	claim := unsorted{UID: "a", Devices: []string{"gpu-0"}}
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
		"items with omitempty": {mergedOf([]omitting{{[]string{}}}), mergedOf([]omitting{{[]string{}}})},
		"items with a decoder": {mergedOf([]device{{"a", "/dev/a"}}), mergedOf([]device{{"", "/dev/a"}})},
		"items with an any":    {mergedOf([]any{&numa{Used: 1}}), mergedOf([]any{&numa{}})},
		"reader's pointer":     {&anyValue{Data: claim}, &anyValue{Data: &unsorted{}}},
		"hidden default":       {&defaulted{config: &unsorted{UID: "own"}}, &defaulted{config: &unsorted{UID: "own"}}},
		"reader's option":      {&forNode{Node: "a", Checksum: checksum.New("a")}, &forNode{want: "a"}},
		"index, global lock":   {&indexed{reset[string]{Value: "a"}, map[string]bool{}}, &indexed{index: map[string]bool{}}},
		"cycle":                {mergedOf(newRing()), mergedOf(newRing())},
		"appends":              {&appending{Items: []string{"a"}}, &appending{}},
		"appends and counts":   {&appending{Items: []string{"a"}, count: 1, seed: 7}, &appending{seed: 7}},
		"appends, with a salt": {&appending{Items: []string{"a"}, salt: []byte("s")}, &appending{salt: []byte("s")}},
		"only reader has map":  {&makesMap{}, idle()},
		"older format":         {&olderFormat{loaded}, &reset[int]{}},
		"envelope":             {&envelope{resetOf("a")}, &reset[json.RawMessage]{}},
		"format from a flag":   {&flagged{reset[string]{Value: "a"}, true}, &merged[string]{}},
		"compares addresses":   {&keyed{Key: &defaultKey}, &keyed{Key: &defaultKey}},
		"wrapper, nil pointer": {&optional{inner: resetOf(time.Now().UTC())}, &optional{inner: resetOf(time.Time{})}},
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
		expectRefusal(t, bad, "value.Value")

		behindPointer := &lockedWrapper{Item: resetOf(time.Unix(1, 0).In(time.FixedZone("a", 0)))}
		behindPointer.Lock()
		expectRefusal(t, behindPointer, "value.Item.Value")

		shared := &readLocking{}
		shared.mu.RLock()
		m := checkpoint.NewManager(newMemStore())
		for range 4 {
			must(t, m.CreateCheckpoint("key", shared))
		}
		shared.Value = "\xff"
		if m.CreateCheckpoint("key", shared) == nil {
			t.Error("a value is not checked while someone reads it")
		}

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

// The check cannot see these locks. If it iterates the map, the process dies. If it reads a field, the race detector fails.
func TestCreateWhileValueChangesUnderOtherLock(t *testing.T) {
	for name, pools := range map[string][]string{"zero reader": nil, "constructor": {"gpu"}} {
		t.Run(name, func(t *testing.T) {
			value := &globallyLocked{}
			value.Value = pooled{Claims: map[string]int{}, pools: pools}
			pointing := &lockedThroughPointer{mu: &globalLock}
			stop := make(chan struct{})
			var changer sync.WaitGroup
			defer changer.Wait()
			defer close(stop)
			changer.Go(func() {
				for i := 0; ; i++ {
					select {
					case <-stop:
						return
					default:
					}
					globalLock.Lock()
					value.Value.Claims[strconv.Itoa(i%500)] = i
					value.Value.Pending = strings.Repeat("x", i%2)
					pointing.Value++
					globalLock.Unlock()
				}
			})
			m := checkpoint.NewManager(newMemStore())
			for range 50 {
				must(t, m.CreateCheckpoint("key", value))
				must(t, m.GetCheckpoint("key", mergedOf(pooled{pools: pools})))
				must(t, m.CreateCheckpoint("key", pointing))
			}
		})
	}
}

// A value that changes right after it is encoded says nothing about the bytes.
func TestCreateIgnoresLaterChange(t *testing.T) {
	type lists struct {
		Made, Late []string `json:",omitempty"`
	}
	value := &changing[lists]{later: lists{[]string{}, []string{"a"}}}
	value.Value.Made = []string{}
	m := checkpoint.NewManager(newMemStore())
	must(t, m.CreateCheckpoint("key", value))
	must(t, m.GetCheckpoint("key", mergedOf(lists{Made: []string{}})))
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
