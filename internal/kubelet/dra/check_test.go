package dra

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
	pods := NameSet{"p": {}}
	claims := []Claim{{ClaimUID: "1", PodUIDs: pods}, {ClaimUID: "2"}, {ClaimUID: "1", PodUIDs: pods}}
	want := []string{"claim-without-pods ClaimInfoStateList[1]", "claim-twice ClaimInfoStateList[2]"}
	if got := found(&State{ClaimInfoStateList: claims}); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestRepeatedDevice(t *testing.T) {
	gpu := Device{PoolName: "pool", DeviceName: "gpu-0"}
	share, request := gpu, gpu
	share.ShareID, request.RequestNames = new("1"), []string{"monitor"}
	claim := func(uid string, devices ...Device) Claim {
		return Claim{ClaimUID: uid, PodUIDs: NameSet{"p": {}}, DriverState: map[string]DriverState{"d": {Devices: devices}}}
	}
	got := found(&State{ClaimInfoStateList: []Claim{claim("1", gpu, share, request), claim("2", gpu, share, gpu)}})
	if want := []string{"claim-device-repeated ClaimInfoStateList[1]"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
