package kubelet

import (
	"strings"
	"testing"
)

// If some kubelets crash on a file and others only refuse it, the finding for the crash quotes one that crashes.
func TestCrashQuotesKubeletThatCrashes(t *testing.T) {
	blob := []byte(`{"policyName":"Static","machineState":{"0":{"memoryMap":{"memory":null},"cells":[0]}},"checksum":0}`)
	// Kubelet 1.35 refuses a checksum of 0. Kubelet 1.37 accepts that checksum, and then crashes on the null table.
	v := Judge(blob, Options{Kind: Memory, Releases: []string{"1.35", "1.37"}})
	for _, f := range v.Findings {
		if f.Code == "kubelet-crash" && strings.Contains(f.Message, "kubelet 1.37") && strings.Contains(f.Message, "panic: ") {
			return
		}
	}
	t.Errorf("got %+v, want kubelet-crash with the panic of kubelet 1.37", v.Findings)
}
