package dradriver

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checksum"
)

// sealed puts the sum of text, as a driver takes it, in the place of its first 0.
func sealed(text string) string {
	return strings.Replace(text, "0", fmt.Sprint(uint64(checksum.New([]byte(text)))), 1)
}

const (
	exampleHead = `{"kind":"Checkpoint","apiVersion":"checkpoint.internal.example.com/v1"`
	vfClaim     = `{"c3":[{"Device":{"pool_name":"node-07","device_name":"vf-2","cdi_device_ids":["sriov.example.com/vf=c3-vf-2"]},` +
		`"ClaimNamespacedName":{"Namespace":"prod","Name":"net","UID":"c3"}}]}`
)

func TestRead(t *testing.T) {
	const device = `{"Requests":["gpu"],"PoolName":"node-07","DeviceName":"gpu-0","CDIDeviceIDs":["k8s.gpu.nvidia.com/claim=c1-gpu-0"]}`
	nvidiaV1 := `{"preparedClaims":{"c1":{"status":{},"preparedDevices":[{"devices":[{"gpu":{"info":{"uuid":"GPU-1"},"device":` + device + `},"mig":null}],"configState":{}}]}}}`
	v2 := sealed(`{"checksum":0,"preparedClaims":{"c1":{"checkpointState":"PrepareCompleted","status":{},"preparedDevices":[{"devices":[{"gpu":{"device":` +
		device + `}}]}],"name":"train","namespace":"prod"},"c2":{"checkpointState":"PrepareStarted","status":{},"name":"eval","namespace":"prod"}}}`)
	v1 := sealed(`{"checksum":0,"v1":` + nvidiaV1 + `}`)
	both := strings.TrimSuffix(v1, "}") + `,"v2":` + v2 + `}`
	prepared := Claim{UID: "c1", State: Prepared, Devices: []string{"node-07/gpu-0"}}
	named := prepared
	named.Name = "prod/train"
	started := Claim{UID: "c2", Name: "prod/eval", State: "PrepareStarted", Devices: []string{}}

	for _, tt := range []struct {
		name, file string
		want       *Checkpoint
	}{
		{"NVIDIA, v1", v1, &Checkpoint{"gpu.nvidia.com", "v1", false, []Claim{prepared}}},
		{"NVIDIA, both versions", both, &Checkpoint{"gpu.nvidia.com", "v2", false, []Claim{started, named}}},
		{"an unknown version", strings.TrimSuffix(both, "}") + `,"v3":{"data":"{}","checksum":7}}`,
			&Checkpoint{"gpu.nvidia.com", "v2", false, []Claim{started, named}}},
		{"edited in v2", strings.Replace(both, "PrepareStarted", "PrepareCompleted", 1), &Checkpoint{"gpu.nvidia.com", "v2", true,
			[]Claim{{UID: "c2", Name: "prod/eval", State: Prepared, Devices: []string{}}, named}}},
		{"example driver", sealed(`{"checksum":0,"v1":{"preparedClaims":{"c1":[` + device + `]}}}`), &Checkpoint{"gpu.nvidia.com", "v1", false, []Claim{prepared}}},
		{"no checksum, no claims", `{"v1":{"preparedClaims":{}}}`, &Checkpoint{"", "v1", false, []Claim{}}},
		{"NVIDIA, no claims", strings.TrimSuffix(sealed(`{"checksum":0,"v1":{}}`), "}") + `,"v2":` + sealed(`{"checksum":0,"nodeBootID":"b"}`) + `}`,
			&Checkpoint{"", "v2", false, []Claim{}}},
		{"claims that only an older version has", `{"v1":` + nvidiaV1 + `,"v2":{"preparedClaims":null}}`, &Checkpoint{"", "v2", false, []Claim{}}},
		{"example driver 0.3", exampleHead + `,"preparedClaims":[{"uid":"c1"}]}`, &Checkpoint{"", "v1", false, []Claim{{UID: "c1", State: Prepared, Devices: []string{}}}}},
		{"example driver 0.3, no claims", exampleHead + `}`, &Checkpoint{"", "v1", false, []Claim{}}},
		{"SR-IOV, one claim of two pods", sealed(`{"checksum":0,"v1":{"preparedClaimsByPodUID":{"p1":` + vfClaim + `,"p2":` + vfClaim + `}}}`),
			&Checkpoint{"sriov.example.com", "v1", false, []Claim{{UID: "c3", Name: "prod/net", State: Prepared, Devices: []string{"node-07/vf-2"}}}}},
		{"a sum over unknown members", `{"checksum":7,"node":"a","v1":{"preparedClaims":{}}}`, &Checkpoint{"", "v1", false, []Claim{}}},
		{"a sum over a member that starts with v", sealed(`{"checksum":0,"vendor":"a","v1":{"preparedClaims":{}}}`),
			&Checkpoint{"", "v1", false, []Claim{}}},
		{"another program's versions", sealed(`{"checksum":0,"v1":{"volumes":{}}}`), nil},
		{"another program's empty version", `{"checksum":7,"v1":{}}`, nil},
		{"another kind", `{"kind":"Checkpoint","apiVersion":"backup.example.com/v1"}`, nil},
		{"a kubelet's file", `{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`, nil},
		{"not JSON", `{"v1":`, nil},
		{"an empty name", `{"":{},"v1":{}}`, nil},
		{"null", `null`, nil},
	} {
		if diff := cmp.Diff(tt.want, Read([]byte(tt.file))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(exampleHead + `,"preparedClaims":[{"uid":"c1"}]}`))
	f.Add([]byte(sealed(`{"checksum":0,"v1":{"preparedClaimsByPodUID":{"p1":` + vfClaim + `}}}`)))
	f.Add(stateWith(`{"claims":{"` + claimUID + `":{"name":"prod/train","devices":["gpu-0"]}}}`))
	f.Fuzz(func(t *testing.T, blob []byte) {
		anywhere, inDriverDir := Read(blob), ReadInDriverDir(blob)
		if diff := cmp.Diff(anywhere, inDriverDir); anywhere != nil && diff != "" {
			t.Errorf("a checkpoint reads differently in its driver's directory:\n%s", diff)
		}
	})
}
