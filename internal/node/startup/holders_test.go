package startup_test

import (
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

func TestHolderCountsEachDeviceOnce(t *testing.T) {
	file, err := kubelet.Encode(&kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{
		{PodUID: "pod", ContainerName: "init", ResourceName: "gpu", DeviceIDs: kubelet.DevicesPerNUMA{0: {"a"}, 1: {"a"}}},
		{PodUID: "pod", ContainerName: "app", ResourceName: "gpu", DeviceIDs: kubelet.DevicesPerNUMA{0: {"a"}, 1: {"a", "b"}}},
	}}, "1.37", nil)
	if err != nil {
		t.Fatal(err)
	}
	in := startup.Input{Files: startup.Files{startup.DeviceCheckpoint: file}}
	if held, _ := in.Holders(startup.DeviceCheckpoint); len(held) != 1 || held[0].Devices["gpu"] != 2 {
		t.Errorf("got %+v, want one pod with 2 devices", held)
	}
}
