package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// A file may hold anything: its page is made in no time, and names every pod.
func TestLargeFiles(t *testing.T) {
	cpu := &kubelet.CPUState{DefaultCPUSet: "0-7", Entries: map[string]map[string]string{}, PodEntries: map[string]string{}}
	device := &kubelet.DeviceState{RegisteredDevices: map[string][]string{"r": make([]string, 100_000)}}
	verdict := kubelet.Verdict{State: kubelet.StateOK}
	const pods = 5000
	for i := range pods {
		pod := fmt.Sprintf("%08d-0000-0000-0000-000000000000", i)
		cpu.Entries[pod] = map[string]string{"app": "0-2147483647"}
		cpu.PodEntries[pod] = "0-2147483647"
		device.PodDeviceEntries = append(device.PodDeviceEntries, kubelet.DeviceEntry{PodUID: pod, ResourceName: "r",
			DeviceIDs: kubelet.DevicesPerNUMA{0: {fmt.Sprint("d", i)}}})
		verdict.Findings = append(verdict.Findings, kubelet.Finding{Code: fmt.Sprint(i % 10), Severity: kubelet.SeverityError, Hint: "h"})
	}
	for _, content := range []any{cpu, device} {
		verdict.Content = content
		page := explained(t, File{Name: "x", Verdict: verdict}, Options{})
		if n := strings.Count(page, "-0000-0000-"); n < pods {
			t.Errorf("%T: %d pods of %d", content, n, pods)
		}
		if !strings.Contains(page, "495 more with the code 3; -o json lists them") {
			t.Errorf("%T: the page does not say how many findings are left out", content)
		}
		checkText(t, page, 0)
	}
}
