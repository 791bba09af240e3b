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
		{"edited in v2", strings.Replace(both, "PrepareStarted", "PrepareCompleted", 1), &Checkpoint{"gpu.nvidia.com", "v2", true,
			[]Claim{{UID: "c2", Name: "prod/eval", State: Prepared, Devices: []string{}}, named}}},
		{"example driver", sealed(`{"checksum":0,"v1":{"preparedClaims":{"c1":[` + device + `]}}}`), &Checkpoint{"gpu.nvidia.com", "v1", false, []Claim{prepared}}},
		{"no checksum, no claims", `{"v1":{"preparedClaims":{}}}`, &Checkpoint{"", "v1", false, []Claim{}}},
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
