package devicemanager

import (
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// found returns "code path" of each finding.
func found(s *State) (out []string) {
	Kind{}.Check(s, func(f finding.Finding) { out = append(out, f.Code+" "+f.Path) })
	return out
}

func TestCheck(t *testing.T) {
	entry := func(pod string, resp string, ids ...string) Entry {
		return Entry{pod, "app", "x.com/gpu", PerNUMA{0: ids}, []byte(resp)}
	}
	registered := map[string][]string{"x.com/gpu": {"a", "b"}}
	for name, c := range map[string]struct {
		state State
		want  []string
	}{
		"good":              {State{[]Entry{entry("p1", "", "a"), entry("p2", "", "b")}, registered}, nil},
		"twice":             {State{[]Entry{entry("p1", "", "a"), entry("p2", "", "a")}, registered}, []string{"device-held-twice Data.PodDeviceEntries[1].DeviceIDs"}},
		"reused in a pod":   {State{[]Entry{{"p1", "init", "x.com/gpu", PerNUMA{0: {"a"}}, nil}, entry("p1", "", "a")}, registered}, nil},
		"on two NUMA nodes": {State{[]Entry{{"p1", "app", "x.com/gpu", PerNUMA{0: {"a"}, 1: {"a"}}, nil}}, registered}, nil},
		"not registered":    {State{[]Entry{entry("p1", "", "c")}, registered}, []string{"device-not-registered Data.PodDeviceEntries[0].DeviceIDs"}},
		"plugin away":       {State{[]Entry{entry("p1", "", "c")}, map[string][]string{"x.com/gpu": {}}}, nil},
		"no protobuf":       {State{[]Entry{entry("p1", "\xff", "a")}, registered}, []string{"allocresp-invalid Data.PodDeviceEntries[0].AllocResp"}},
		"no utf-8":          {State{[]Entry{entry("p1", "\x2a\x03\x0a\x01\xff", "a")}, registered}, []string{"allocresp-invalid Data.PodDeviceEntries[0].AllocResp"}},
	} {
		if got := found(&c.state); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
