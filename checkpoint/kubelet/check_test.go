package kubelet

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestCPUInNoSet: CPUs whose entry is gone are named, and no file that a kubelet
// wrote for a whole machine has any. One that keeps reserved CPUs back does.
func TestCPUInNoSet(t *testing.T) {
	find := func(blob []byte, o Options) *Finding {
		for _, f := range Judge(blob, o).Findings {
			if f.Code == "cpu-in-no-set" {
				return &f
			}
		}
		return nil
	}
	for _, g := range goldens(t) {
		if f := find(g.read(t), g.options()); f != nil {
			t.Errorf("%s: %+v, want no such finding in a kubelet's file", g.File, *f)
		}
	}
	half := []byte(`{"policyName":"static","defaultCpuSet":"0-1,12-15","entries":{"34d71b70-25aa-5fc4-b806-a44c2e0ddc49":{"main":"8-9"},` +
		`"922acc1f-d886-5cc8-b44f-9ca08bae216a":{"app":"2-3","sidecar":"4"}},"checksum":3121613088}`)
	if f := find(half, Options{}); f == nil || f.Severity != SeverityWarning || !strings.Contains(f.Message, "CPUs 5-7,10-11 are") {
		t.Errorf("half of a file: %+v", f)
	}
	strict := []byte(`{"policyName":"static","defaultCpuSet":"1-15,17-31","checksum":2138963267}`)
	if f := find(strict, Options{}); f == nil || f.Severity != SeverityInfo || !strings.Contains(f.Message, "CPUs 0,16 are") {
		t.Errorf("reserved CPUs: %+v", f)
	}
}

// TestNoPolicy: kubelets take these without a checksum, but start with none of them.
func TestNoPolicy(t *testing.T) {
	for _, kind := range []Kind{CPU, Memory} {
		for _, text := range []string{"{}", "null"} {
			v := Judge([]byte(text), Options{Kind: kind, Releases: []string{"1.37"}})
			if len(v.Findings) == 0 || v.Findings[0].Code != "policy-missing" || v.Findings[0].Severity != SeverityError || v.Kubelets[0].Stops == "" {
				t.Errorf("%s %s: %+v, want the error policy-missing, which stops the kubelet", kind, text, v)
			}
		}
	}
}

// TestManyFindings: what a huge or hostile file can provoke stays readable.
func TestManyFindings(t *testing.T) {
	st := &DeviceState{RegisteredDevices: map[string][]string{"x": {"known"}}}
	for i := range 1000 {
		st.PodDeviceEntries = append(st.PodDeviceEntries, DeviceEntry{PodUID: "p", ContainerName: "c", ResourceName: "x", DeviceIDs: DevicesPerNUMA{0: {fmt.Sprint(i)}}})
	}
	k := testedKind(Device)
	blob := k.write(t, st, of(k, "1.37", nil), nil)
	v := Judge(blob, Options{Kind: Device})
	if n := len(v.Findings); n > 30 || v.Findings[n-1].Code != "more-findings" || !strings.HasPrefix(v.Findings[n-1].Message, "980 more") {
		t.Errorf("%d findings, the last %+v", n, v.Findings[n-1])
	}
}

// A kubelet that is killed between two writes leaves a checksum that matches. A corrupt file has another cause.
func TestCorruptFileIsNotInterrupted(t *testing.T) {
	table := &MemoryTable{TotalMemSize: 4096, Allocatable: 4096, Reserved: 1024, Free: 3072}
	st := &MemoryState{PolicyName: "Static", Entries: ContainerMemory{},
		MachineState: NUMANodes{0: {NumberOfAssignments: 1, Cells: []int{0}, MemoryMap: map[ResourceName]*MemoryTable{"memory": table}}}}
	k := testedKind(Memory)
	expectCodes := func(name string, blob []byte, want ...string) {
		var got []string
		for _, f := range Judge(blob, Options{Kind: Memory}).Findings {
			got = append(got, f.Code)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
	expectCodes("entry not written yet", k.write(t, st, of(k, "1.35", nil), nil), "interrupted-change")

	st.Entries["pod"] = map[string][]Block{"app": {{NUMAAffinity: []int{0}, Type: "memory", Size: 1024}}}
	complete := k.write(t, st, of(k, "1.35", nil), nil)
	edited := bytes.Replace(complete, []byte(`"numberOfAssignments":1`), []byte(`"numberOfAssignments":2`), 1)
	expectCodes("count edited", edited, "checksum-mismatch", "machine-state")
}
