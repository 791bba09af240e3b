package podresources

import (
	"reflect"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host/unixgrpc"
)

// response has device a on NUMA nodes 0 and 1, device b on none, and two CPUs.
const response = "\x0a\x0c\x0a\x03x/y\x12\x01a\x1a\x02\x0a\x00" + "\x0a\x0e\x0a\x03x/y\x12\x01a\x1a\x04\x0a\x02\x08\x01" +
	"\x0a\x08\x0a\x03x/y\x12\x01b" + "\x12\x02\x01\x02"

func parse(encoded []byte) (all map[string]map[string][]int, err error) {
	err = unixgrpc.Decode(encoded, func(response unixgrpc.Message) (err error) {
		all, err = parseAllocatable(response)
		return err
	})
	return all, err
}

func TestParse(t *testing.T) {
	got, err := parse([]byte(response))
	if want := map[string]map[string][]int{"x/y": {"a": {0, 1}, "b": nil}}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if _, err := parse([]byte(response[:20])); err == nil {
		t.Error("a truncated response is accepted")
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(response))
	f.Fuzz(func(t *testing.T, message []byte) {
		all, _ := parse(message)
		for resource, devices := range all {
			if len(devices) == 0 || len(devices) > len(message) {
				t.Errorf("%q has %d devices", resource, len(devices))
			}
		}
	})
}

// podResponse has the pod db with the containers a and b.
const podResponse = "\x0a\x0e\x0a\x02db\x1a\x03\x0a\x01a\x1a\x03\x0a\x01b"

func containersOf(encoded []byte, pod string) (names []string) {
	_ = unixgrpc.Decode(encoded, func(response unixgrpc.Message) error { // a damaged response has no names
		names = parseContainerNames(response, pod)
		return nil
	})
	return names
}

func TestContainerNames(t *testing.T) {
	for pod, want := range map[string][]string{"db": {"a", "b"}, "web": nil} {
		if got := containersOf([]byte(podResponse), pod); !reflect.DeepEqual(got, want) {
			t.Errorf("pod %s has the containers %q, want %q", pod, got, want)
		}
	}
}

func FuzzContainerNames(f *testing.F) {
	f.Add([]byte(podResponse))
	f.Fuzz(func(t *testing.T, message []byte) {
		if names := containersOf(message, "db"); len(names) > len(message) {
			t.Errorf("%d bytes have %d names", len(message), len(names))
		}
	})
}
