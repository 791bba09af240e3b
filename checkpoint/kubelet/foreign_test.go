package kubelet

import (
	"bytes"
	"testing"
)

// Programs that use the kubelet's checkpoint package write files that resemble the kubelet's.
func TestCheckpointsOfOtherPrograms(t *testing.T) {
	for _, file := range []string{
		`{"policyName":"dynamic","machineState":{"0":{"default_cpuset":"2-7"}},"pod_entries":{},"checksum":41}`,
		`{"policyName":"dynamic","machineState":{"memory":{"0":{"free":9}}},"checksum":41}`,
		`{"policyName":"static","machineState":{"eth0":{"egress":1}},"checksum":41}`,
		`{"machineState":{},"leases":{},"checksum":41}`,
		`{"policyName":"spread","pools":["a"],"checksum":41}`,
		`{"Data":{"Reservations":[]},"Checksum":41}`,
		`{"version":"v1","name":"web","data":{"ports":[80]},"checksum":41}`,
		`{"data":{"volumes":[]},"checksum":41}`,
	} {
		if v := Judge([]byte(file), Options{FileName: "plugin_state"}); v.Kind != Unknown || v.State != StateOther {
			t.Errorf("%s is judged %s %s, want no file of the kubelet", file, v.State, v.Kind)
		}
		if v := Judge([]byte(file), Options{FileName: "memory_manager_state"}); v.Kind != Memory {
			t.Errorf("%s under the kubelet's name is of kind %s, want memory", file, v.Kind)
		}
	}
}

func TestNewFieldDoesNotMakeAFileForeign(t *testing.T) {
	for file, kind := range map[string]Kind{"cpu/1.37/created-at-start-none.json": CPU, "memory/1.37/created-at-start-None.json": Memory,
		"memory/1.29/static-1numa-1pod.json": Memory, "device/1.29/2resources-numa.json": Device, "dra/1.31/created-at-start.json": DRA,
		"allocated/1.32/empty.json": Allocated} {
		blob := withOtherSum(bytes.Replace(goldenFile(t, file), []byte(`{"`), []byte(`{"generation":7,"`), 1))
		if v := Judge(blob, Options{}); v.Kind != kind {
			t.Errorf("%s with a new field is of kind %s, want %s", file, v.Kind, kind)
		}
	}
}
