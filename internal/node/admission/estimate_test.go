package admission

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// withContainers returns a node of kubelet 1.32 and 16 GiB, on which each container runs in a pod of its own.
func withContainers(t *testing.T, containers ...running.Container) testNode {
	n := newTestNode(t, "1.32")
	for i, c := range containers {
		c.Name, c.Runs = "app", true
		pod := running.Pod{UID: string(rune('a' + i)), MinMilliCPU: 100, MaxMilliCPU: 100, Containers: []running.Container{c}}
		n.Running.Shared = append(n.Running.Shared, pod)
	}
	return n
}

func TestUnrecordedMemoryRequests(t *testing.T) {
	limitedTo := func(gib uint64, score int) running.Container {
		return running.Container{Memory: map[string]uint64{"memory": gib << 30}, OOMScoreAdj: score}
	}
	const requests1GiB, requests6GiB = 938, 625
	for _, c := range []struct {
		name      string
		container running.Container // two pods have it
		reserved  string
		// Whether the answer is unknown on the node as it is, and if the reservation is known to be new.
		doubtedAsItIs, doubtedAfterShrinking bool
	}{
		{"small limits", limitedTo(1, 0), "5Gi", false, false},
		{"large limits", limitedTo(6, 0), "5Gi", true, true},
		{"large limits, nothing reserved", limitedTo(9, 0), "0", false, false},
		{"large limits, small requests", limitedTo(9, requests1GiB), "5Gi", false, false},
		{"large requests", limitedTo(0, requests6GiB), "5Gi", true, true},
		{"large requests that fit", limitedTo(0, requests6GiB), "3Gi", false, false},
		{"no evidence", limitedTo(0, 0), "5Gi", false, true},
		{"BestEffort", limitedTo(0, running.BestEffortOOMScoreAdj), "15Gi", false, false},
		{"node-critical", limitedTo(0, running.ProtectedOOMScoreAdj), "5Gi", false, false},
		{"node-critical, without room", limitedTo(0, running.ProtectedOOMScoreAdj), "15Gi", false, true},
	} {
		n := withContainers(t, c.container, c.container)
		before := Room{allocatable: started(t, n.Input).allocatable}
		n.Config.SetFields(func(settings *config.Config) { settings.KubeReserved = map[string]string{"memory": c.reserved} })
		k := started(t, n.Input)
		if why := k.DoubtAboutUnrecordedMemory(); (why != "") != c.doubtedAsItIs {
			t.Errorf("%s: got the doubt %q, want one: %t", c.name, why, c.doubtedAsItIs)
		}
		if why := k.UnknownAfterShrinking(before); (why != "") != c.doubtedAfterShrinking {
			t.Errorf("%s, after shrinking: got the doubt %q, want one: %t", c.name, why, c.doubtedAfterShrinking)
		}
	}
}

func TestAddedHugepagesMayLeaveTooLittleMemory(t *testing.T) {
	const requests7GiB = 563
	n := withContainers(t, running.Container{OOMScoreAdj: requests7GiB}, running.Container{OOMScoreAdj: requests7GiB})
	n.Machine = hardware{NUMA: 1, Cores: 8, Threads: 1, MemoryKiB: []uint64{16 << 20}, Huge2M: []uint64{2048}}.machine()
	const want = "pods may request 13.98 GiB of memory, and only 11.9 GiB is allocatable"
	if got := started(t, n.Input).DoubtAboutUnrecordedMemory(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
