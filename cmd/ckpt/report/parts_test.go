package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

func TestReaders(t *testing.T) {
	answer := func(release string, o kubelet.Outcome, gates ...string) kubelet.Answer {
		a := kubelet.Answer{Release: release, Verdict: o, Gates: map[string]bool{}}
		for _, name := range gates {
			a.Gates[name] = true
		}
		return a
	}
	lossy := answer("1.35", kubelet.Lossy)
	lossy.Lost = []string{"podEntries.a", "podEntries.b"}
	stops := answer("1.36", kubelet.Accepted)
	stops.Stops = "CPU 5 would be unassigned"
	for _, tt := range []struct {
		name    string
		answers []kubelet.Answer
		want    string
	}{
		{"none", nil, "[] [] map[]"},
		{"a gap", []kubelet.Answer{answer("1.29", "accepted"), answer("1.30", "refused"), answer("1.31", "accepted"), answer("1.32", "accepted")},
			"[1.29 1.31–1.32] [1.30] map[]"},
		{"in part", []kubelet.Answer{answer("1.34", "accepted"), lossy}, "[1.34–1.35] [] map[podEntries:[1.35]]"},
		{"read, but not started with", []kubelet.Answer{answer("1.35", "accepted"), stops}, "[1.35] [1.36] map[]"},
		{"a gate that changes nothing", []kubelet.Answer{answer("1.37", "accepted"), answer("1.37", "accepted", "P")}, "[1.37] [] map[]"},
		{"two gates of which one decides", []kubelet.Answer{answer("1.36", "refused"), answer("1.36", "accepted", "P"),
			answer("1.37", "refused"), answer("1.37", "refused", "X"), answer("1.37", "accepted", "P"), answer("1.37", "accepted", "P", "X")},
			"[1.36–1.37 with P] [1.36–1.37] map[]"},
		{"a gate that was asked for", []kubelet.Answer{answer("1.36", "refused", "P"), answer("1.37", "accepted", "P")}, "[1.37] [1.36] map[]"},
	} {
		r := readersOf(tt.answers)
		if got := fmt.Sprint(r.accepting().ranges, kubeletsOf(r.refuse).ranges, r.ignore); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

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
		if !strings.Contains(page, "495 more of 3, which -o json lists") {
			t.Errorf("%T: the page does not say how many findings are left out", content)
		}
		checkText(t, page, 0)
	}
}
