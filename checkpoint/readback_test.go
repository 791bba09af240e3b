package checkpoint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"net"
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

// expectRefusal expects that the manager leaves the old data, with an error that gives this cause and no other.
func expectRefusal(t *testing.T, value checkpoint.Checkpoint, cause string) {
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
	ending := "JSON changes " + cause + "; package checksum lists all such values"
	if !strings.HasPrefix(err.Error(), `checkpoint "key" was not written: `) || !strings.HasSuffix(err.Error(), ending) {
		t.Errorf("got %q, want the ending %q", err, ending)
	}
}

func TestCreateRefusesUnreadable(t *testing.T) {
	const (
		clock     = " (a time keeps its clock reading and its zone; call UTC)"
		notUTF8   = " (JSON replaces bytes that are not UTF-8; store a []byte)"
		rawJSON   = " (raw JSON is compacted and escaped; store a string)"
		nullJSON  = " (a nil json.RawMessage comes back as the text null; store that text, or add omitzero)"
		shortIP   = " (an IPv4 address of 4 bytes comes back as 16 bytes; store the result of To16)"
		omitted   = " (an empty map or slice comes back as nil; remove omitempty)"
		otherType = " (a value in an interface can come back with another type; use a concrete type)"
		notStored = " (JSON does not store such a field; leave it out of the checksum)"
		madeEmpty = " (if you use encoding/json/v2, a nil map or slice comes back empty; initialize it before you compute the checksum)"
	)
	type timed struct {
		At, Never time.Time
		Rows      []omitting
	}
	type named struct {
		At   time.Time
		Name string
	}
	type devices struct {
		ByClaim map[string][]string
		Name    string
		Rows    []omitting `json:",omitempty"`
	}
	type seven struct{ A, B, C, D, E, F, G omitting }
	type sharing struct {
		First *int
		All   []*int
	}
	type addresses struct {
		V4, V6, None net.IP
		Pending      []string
	}
	_, network, _ := net.ParseCIDR("10.1.0.0/24")
	shared := new(int)
	now := time.Now()
	tests := map[string]struct {
		value checkpoint.Checkpoint
		cause string
	}{
		"clock":              {resetOf(now), "value.Value" + clock},
		"not UTF-8":          {resetOf("gpu-\xff"), "value.Value" + notUTF8},
		"key not UTF-8":      {resetOf(map[string]int{"\xff": 1}), "value.Value[*]" + notUTF8},
		"raw JSON":           {resetOf(json.RawMessage(`{"mtu": 9000}`)), "value.Value" + rawJSON},
		"omitted slice":      {resetOf(omitting{[]string{}}), "value.Value.List" + omitted},
		"omitted in element": {mergedOf([]omitting{{[]string{}}}), "value.Value[*].List" + omitted},
		"int in any":         {resetOf([]any{1, 2}), "value.Value[*]" + otherType},
		"set in an entry":    {mergedOf(map[string]cpuset.CPUSet{"a": cpuset.New(1)}), "value.Value[*].elems" + notStored},
		"shared pointer":     {resetOf(sharing{shared, []*int{shared}}), "a value"},
		"two causes":         {resetOf(named{now, "\xff"}), "value.Value.At" + clock + " or value.Value.Name" + notUTF8},
		"clock beside rows":  {mergedOf(timed{At: now, Rows: []omitting{{}}}), "value.Value.At" + clock + " or an empty map or slice that has omitempty"},
		"constructor, idle":  {mergedOf(entries{Map: map[string]omitting{}, Since: now}), "value.Value.Since" + clock},
		"constructor, entry": {mergedOf(entries{Map: map[string]omitting{"a": {[]string{}}}}), "value.Value.Map[*].List" + omitted},
		"wrapped pointer":    {wrapperOf(now), "value.inner.Value" + clock},
		"embedded pointer":   {mergedOf(struct{ *Dated }{&Dated{At: now}}), "value.Value.Dated.At" + clock},
		"sum set earlier":    {&sealedEarlier{"\xff", checksum.New("\xff")}, "value.Name" + notUTF8},
		"nil map with v2":    {withV2Of(devices{Rows: []omitting{{[]string{"a"}}}}), "value.reset.Value.ByClaim" + madeEmpty},
		"nil entry with v2":  {withV2Of(map[string][]string{"a": nil}), "value.reset.Value[*]" + madeEmpty},
		"better than empty":  {mergedOf(devices{ByClaim: map[string][]string{}, Name: "\xff", Rows: []omitting{}}), "value.Value.Name" + notUTF8},
		"nil raw JSON":       {resetOf(json.RawMessage(nil)), "value.Value" + nullJSON},
		"nil raw JSON, v2":   {withV2Of(map[string]json.RawMessage{"a": nil}), "value.reset.Value[*]" + nullJSON},
		"short address":      {resetOf(addresses{V4: network.IP, V6: net.IPv6loopback}), "value.Value.V4" + shortIP},
		"network":            {resetOf([]*net.IPNet{network}), "value.Value[*].IP" + shortIP},
		"address or empty": {
			withV2Of(addresses{V4: network.IP.To16()}), "value.reset.Value.Pending" + madeEmpty + " or value.reset.Value.V4" + shortIP,
		},
		"null or empty": {
			withV2Of(struct {
				Raw     json.RawMessage
				Pending []string
			}{Raw: json.RawMessage("null")}), "value.reset.Value.Pending" + madeEmpty + " or value.reset.Value.Raw" + nullJSON,
		},
		"address or clock": {
			resetOf(struct {
				At time.Time
				IP net.IP
			}{now.UTC(), network.IP}), "value.Value.At" + clock + " or value.Value.IP" + shortIP,
		},
		"empty or omitted": {
			withV2Of(devices{}), "value.reset.Value.ByClaim" + madeEmpty + " or value.reset.Value.Rows" + omitted,
		},
		"sum of the JSON": {
			&driverFile[any]{V1: &claimsOf[any]{map[string][]any{"a": {int64(1<<53 + 1)}}}}, "value.V1.Claims[*][*]" + otherType,
		},
		"cut list": {
			resetOf(seven{G: omitting{[]string{}}}),
			"value.Value.A.List, value.Value.B.List, value.Value.C.List, value.Value.D.List, value.Value.E.List and 2 more" + omitted,
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { expectRefusal(t, tt.value, tt.cause) })
	}
	if checkpoint.NewManager(newMemStore()).CreateCheckpoint("key", nil) == nil {
		t.Error("nil was accepted")
	}
}

func TestCreateWritesReadable(t *testing.T) {
	type optional struct {
		V1 *omitting `json:",omitempty"`
	}
	type embedding struct{ *Dated }
	type many struct{ A, B, C, D, E, F, G, H, I, J, K omitting }
	made := omitting{[]string{}}
	idle := func() entries { return entries{Map: map[string]omitting{}} }
	busy := entries{Map: map[string]omitting{"a": {[]string{"gpu-0"}}}}
	tests := map[string]struct{ value, reader checkpoint.Checkpoint }{
		"UTC":                   {loggingOf(time.Now().UTC()), loggingOf(time.Time{})},
		"long address":          {loggingOf(net.IPv4(10, 1, 0, 0).To4().To16()), loggingOf(net.IP(nil))},
		"null":                  {loggingOf(json.RawMessage("null")), loggingOf(json.RawMessage(nil))},
		"constructor, idle":     {loggingOf(idle()), loggingOf(idle())},
		"constructor, busy":     {loggingOf(busy), loggingOf(idle())},
		"no constructor, idle":  {loggingOf(entries{}), loggingOf(entries{})},
		"made slice":            {loggingOf(made), loggingOf(made)},
		"made behind a pointer": {loggingOf(optional{&made}), loggingOf(optional{&omitting{[]string{}}})},
		"nil behind a pointer":  {loggingOf(optional{&omitting{}}), loggingOf(optional{})},
		"nil pointer":           {loggingOf(optional{}), loggingOf(optional{})},
		"embedded pointer":      {loggingOf(embedding{&Dated{}}), loggingOf(embedding{&Dated{}})},
		"nil embedded pointer":  {loggingOf(embedding{}), loggingOf(embedding{})},
		"too many combinations": {loggingOf(many{C: made}), loggingOf(many{C: made})},
		"wrapped pointer":       {wrapperOf(idle()), wrapperOf(idle())},
		"changed, not covered":  {&noted{*mergedOf(idle()), "\xff"}, &noted{merged: *mergedOf(idle())}},
	}
	// The check remembers its last guess for a type, so each case follows each other one.
	for _, earlier := range tests {
		for name, tt := range tests {
			must(t, checkpoint.NewManager(newMemStore()).CreateCheckpoint("key", earlier.value))
			calls.mismatches = 0
			writeAndRead(t, tt.value, tt.reader)
			if calls.mismatches > 0 {
				t.Fatalf("%s: VerifyChecksum has seen %d mismatches", name, calls.mismatches)
			}
		}
	}
}

// encoding/json/v2 writes the entries of a map in another order each time.
func TestCreateChecksUnsortedMaps(t *testing.T) {
	type claims struct {
		Prepared map[string]int
		Pending  []string
		Failed   []string `json:",omitempty"`
	}
	prepared := map[string]int{}
	for i := range 20 {
		prepared[strconv.Itoa(i)] = i
	}
	for range 20 {
		store := newMemStore()
		m := checkpoint.NewManager(store)
		must(t, m.CreateCheckpoint("key", withV2Of(claims{Prepared: prepared, Pending: []string{}})))
		if m.CreateCheckpoint("key", withV2Of(claims{Prepared: prepared})) == nil {
			t.Fatal("a nil slice was accepted")
		}
		must(t, m.GetCheckpoint("key", withV2Of(claims{})))
	}
}

func TestCreateWritesIfBytesDifferEachTime(t *testing.T) {
	calls.mismatches = 0
	m := checkpoint.NewManager(newMemStore())
	must(t, m.CreateCheckpoint("key", &counting{}))
	must(t, m.GetCheckpoint("key", &counting{}))
	if calls.mismatches > 0 {
		t.Errorf("VerifyChecksum has seen %d mismatches", calls.mismatches)
	}
}

func TestCreateRemembersConstructor(t *testing.T) {
	type lists struct{ A, B, C omitting }
	value := loggingOf(lists{B: omitting{[]string{}}})
	must(t, checkpoint.NewManager(newMemStore()).CreateCheckpoint("key", value))
	calls.unmarshal = 0
	must(t, checkpoint.NewManager(newMemStore()).CreateCheckpoint("key", value))
	if calls.unmarshal != 1 {
		t.Errorf("the second write has decoded the bytes %d times", calls.unmarshal)
	}
}

func TestCreateChecksOnlyPlainData(t *testing.T) {
	type skipped struct {
		Cache map[string]int `json:"-"`
	}
	type nested struct{ Set *cpuset.CPUSet }
	for name, value := range map[string]checkpoint.Checkpoint{
		"function":          &beside[func()]{},
		"channel":           &beside[chan bool]{},
		"unexported string": &beside[string]{},
		"unexported map":    &beside[map[string]int]{},
		"unexported struct": &beside[*omitting]{},
		"interface":         loggingOf[any](1),
		"skipped field":     loggingOf(skipped{}),
		"behind a pointer":  loggingOf(nested{}),
		"in an array":       loggingOf([1]cpuset.CPUSet{}),
	} {
		calls.marshal, calls.unmarshal = 0, 0
		store := newMemStore()
		must(t, checkpoint.NewManager(store).CreateCheckpoint("key", value))
		if calls.marshal != 1 || calls.unmarshal != 0 || len(store.values) != 1 {
			t.Errorf("%s: the calls are %+v, and the store has %q", name, calls, store.values)
		}
	}
}

// docs/switch.md gives this wrapper to programs that tolerate wrong checksums.
func TestWrapperTurnsTheCheckOff(t *testing.T) {
	c := resetOf("gpu-\xff")
	m := checkpoint.NewManager(newMemStore())
	if m.CreateCheckpoint("key", c) == nil {
		t.Fatal("the value was written without the wrapper")
	}
	must(t, m.CreateCheckpoint("key", struct{ checkpoint.Checkpoint }{c}))
	read := resetOf("")
	if err := m.GetCheckpoint("key", read); !errors.Is(err, checkpoint.ErrCorruptCheckpoint) || read.Value != "gpu-\ufffd" {
		t.Errorf("got %q and %v, want the stored value and a wrong checksum", read.Value, err)
	}
}

func TestCreateWritesIfDecoderPanics(t *testing.T) {
	writeAndRead(t, &neverRead{}, mergedOf(""))
}

// The race detector fails this test if the check reads the value without its mutex.
func TestCreateWhileValueChanges(t *testing.T) {
	value := newGuarded()
	m := checkpoint.NewManager(newMemStore())
	var all sync.WaitGroup
	for range 2 {
		all.Go(func() {
			for i := range 200 {
				value.mu.Lock()
				value.Claims[strconv.Itoa(i%20)] = i
				value.mu.Unlock()
				if err := errors.Join(m.CreateCheckpoint("key", value), m.GetCheckpoint("key", newGuarded())); err != nil {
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
		start := time.Now()
		for range 100 {
			must(t, checkpoint.NewManager(newMemStore()).CreateCheckpoint("key", &gated{}))
		}
		if waited := time.Since(start); waited >= 2*time.Second {
			t.Errorf("the writes waited for %v", waited)
		}
		if checkpoint.NewManager(newMemStore()).CreateCheckpoint("key", resetOf("\xff")) == nil {
			t.Error("other types are no longer checked")
		}
	})
}
