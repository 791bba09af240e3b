package startup

import (
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

func TestHolderCountsEachDeviceOnce(t *testing.T) {
	held := holdersOf(&kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{
		{PodUID: "pod", ContainerName: "init", ResourceName: "gpu", DeviceIDs: kubelet.DevicesPerNUMA{0: {"a"}, 1: {"a"}}},
		{PodUID: "pod", ContainerName: "app", ResourceName: "gpu", DeviceIDs: kubelet.DevicesPerNUMA{0: {"a"}, 1: {"a", "b"}}},
	}})
	if len(held) != 1 || held[0].Devices["gpu"] != 2 {
		t.Errorf("got %+v, want one pod with 2 devices", held)
	}
}
