package kubetypes

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/filestore"
)

// summedValue has a checksum of the Go value, as in the README.
type summedValue[T any] struct {
	Value    T
	Checksum checksum.Checksum
}

func (c *summedValue[T]) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.Value)
	return json.Marshal(c)
}

func (c *summedValue[T]) UnmarshalCheckpoint(data []byte) error {
	*c = summedValue[T]{}
	return json.Unmarshal(data, c)
}

func (c *summedValue[T]) VerifyChecksum() error { return c.Checksum.Verify(c.Value) }

// constructed has the style of the kubelet: a constructor makes its omitted maps, and one of them stays empty.
type constructed[T any] struct {
	Entries    map[string]T `json:",omitempty"`
	PodEntries map[string]T `json:",omitempty"`
	Checksum   checksum.Checksum
}

func newConstructed[T any](entries map[string]T) *constructed[T] {
	return &constructed[T]{Entries: entries, PodEntries: map[string]T{}}
}

func (c *constructed[T]) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = 0
	c.Checksum = checksum.New(c)
	return json.Marshal(c)
}

func (c *constructed[T]) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c) }

func (c *constructed[T]) VerifyChecksum() error {
	content := *c
	content.Checksum = 0
	return c.Checksum.Verify(&content)
}

// summedJSON has a checksum of the JSON, as in most DRA drivers.
type summedJSON[T any] struct {
	Value    T
	Checksum checksum.Checksum
}

func (c *summedJSON[T]) MarshalCheckpoint() ([]byte, error) {
	data, err := json.Marshal(c.Value)
	if err != nil {
		return nil, err
	}
	c.Checksum = checksum.New(data)
	return json.Marshal(c)
}

func (c *summedJSON[T]) UnmarshalCheckpoint(data []byte) error { return json.Unmarshal(data, c) }

func (c *summedJSON[T]) VerifyChecksum() error {
	data, err := json.Marshal(c.Value)
	if err != nil {
		return err
	}
	return c.Checksum.Verify(data)
}

// TestManagerRefusesExactlyTheUnreadable compares each answer of CreateCheckpoint with a real read.
func TestManagerRefusesExactlyTheUnreadable(t *testing.T) {
	store, err := filestore.Open(filestore.OS{}, t.TempDir())
	must(t, err)
	m := checkpoint.NewManager(store)
	refusals := 0
	for _, text := range []string{"0", "1", "0.5", "500m", "4Gi", "1.5Gi", "1024Mi", "100000000", "1e3", "0.1n", "100E"} {
		refusals += writeInEachStyle(t, m, resource.MustParse(text))
	}
	for _, text := range []string{`{"mtu":9000}`, `{"mtu": 9000}`, `{"url":"a&b"}`} {
		refusals += writeInEachStyle(t, m, runtime.RawExtension{Raw: []byte(text)})
	}
	for _, moment := range []time.Time{{}, time.Now(), time.Now().UTC(), time.Unix(1766645012, 0)} {
		refusals += writeInEachStyle(t, m, metav1.NewTime(moment))
	}
	if refusals == 0 {
		t.Error("no value was refused")
	}
}

func TestManagerNamesTheCause(t *testing.T) {
	type object struct {
		metav1.ObjectMeta
		Conditions []metav1.Condition
		Size       resource.Quantity
		Config     runtime.RawExtension
	}
	store, err := filestore.Open(filestore.OS{}, t.TempDir())
	must(t, err)
	for cause, value := range map[string]object{
		"value.Value.Size (a quantity can come back in another notation; store a string)": {Size: resource.MustParse("1.5Gi")},
		"value.Value.Conditions[*].LastTransitionTime (a Kubernetes time":                 {Conditions: []metav1.Condition{{LastTransitionTime: metav1.Now()}}},
		"value.Value.Config (raw JSON":                                                    {Config: runtime.RawExtension{Raw: []byte(`{"mtu": 9000}`)}},
	} {
		err := checkpoint.NewManager(store).CreateCheckpoint("key", &summedValue[object]{Value: value})
		if err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "ObjectMeta") {
			t.Errorf("got %v, want %q and no unset field", err, cause)
		}
	}
}

// writeInEachStyle writes value as a field and as an entry, with both kinds of checksum. It returns the number of refusals.
func writeInEachStyle[T any](t *testing.T, m checkpoint.CheckpointManager, value T) (refusals int) {
	t.Helper()
	entries := map[string]T{"a": value}
	for _, c := range []struct{ written, reader checkpoint.Checkpoint }{
		{&summedValue[T]{Value: value}, &summedValue[T]{}},
		{&summedJSON[T]{Value: value}, &summedJSON[T]{}},
		{&summedValue[map[string]T]{Value: entries}, &summedValue[map[string]T]{}},
		{&summedJSON[map[string]T]{Value: entries}, &summedJSON[map[string]T]{}},
		{newConstructed(entries), newConstructed(map[string]T{})},
	} {
		refusal := m.CreateCheckpoint("key", c.written)
		data, err := c.written.MarshalCheckpoint()
		must(t, err)
		must(t, c.reader.UnmarshalCheckpoint(data))
		if mismatch := c.reader.VerifyChecksum(); (mismatch == nil) != (refusal == nil) {
			t.Errorf("%T %s: the write returned %v, and the read %v", c.written, data, refusal, mismatch)
		}
		if refusal != nil {
			refusals++
		}
	}
	return refusals
}
