//go:build linux

package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"k8s.io/utils/cpuset"
)

func TestTrialsCanBeRead(t *testing.T) {
	trials, err := readTrials()
	if err != nil {
		t.Fatal(err)
	}
	for name, trial := range trials {
		if len(trial.Pods) == 0 {
			t.Errorf("%s has no pods", name)
		}
	}
}

func TestHalfway(t *testing.T) {
	tests := []struct {
		text string
		want bool
	}{
		{`{"defaultCpuSet":"0-1"}`, false},
		{`{"defaultCpuSet":"0"}`, true},
		{`{"defaultCpuSet":"0","entries":{"a":{"c":"1"}}}`, false},
		{`{"machineState":{"0":{"numberOfAssignments":1}}}`, true},
		{`{"machineState":{"0":{"numberOfAssignments":1}},"entries":{"a":{"c":[{"numaAffinity":[0]}]}}}`, false},
		{`{"machi`, false},
	}
	for _, tt := range tests {
		if got := halfway([]byte(tt.text), cpuset.New(0, 1)); got != tt.want {
			t.Errorf("halfway(%s) = %v", tt.text, got)
		}
	}
}

func TestCompare(t *testing.T) {
	run := func(phase string, a, b held) view {
		v := view{pods: map[string]pod{}, held: map[string]held{"a/c": a, "b/c": b}}
		v.assigned = map[string]assignment{"a/c": {cpus: "1-2"}}
		for name, phase := range map[string]string{"a": "Running", "b": phase} {
			var p pod
			p.Metadata.Name, p.Status.Phase = name, phase
			v.pods[name] = p
		}
		return v
	}
	a, b := held{id: "1", cpus: "1-2", mems: "0"}, held{id: "2", cpus: "0,3", mems: "0-1"}
	before := run("Running", a, b)
	tests := []struct {
		name  string
		after view
		lost  string
	}{
		{"the same", before, ""},
		{"fewer are shared", run("Running", a, held{id: "2", cpus: "0", mems: "0-1"}), ""},
		{"moved", run("Running", held{id: "1", cpus: "2-3", mems: "0"}, b), "a"},
		{"on CPUs of another", run("Running", a, held{id: "2", cpus: "0-3", mems: "0-1"}), "b"},
		{"started again", run("Running", held{id: "3", cpus: "1-2", mems: "0"}, b), "a"},
		{"ended", run("Running", held{}, b), "a"},
		{"turned away", run("Failed", a, b), "b"},
	}
	for _, tt := range tests {
		lost := slices.Sorted(maps.Keys(compare(before, tt.after)))
		if strings.Join(lost, " ") != tt.lost {
			t.Errorf("%s: %q lost something", tt.name, lost)
		}
	}
}

func TestInitMemoryMayMoveToTheAppContainer(t *testing.T) {
	const gated = "a/" + gatedContainer
	pods := map[string]pod{"a": parsePods(`{"items":[{"spec":{"initContainers":[{"name":"gated"}]}}]}`)[0]}
	node := func(init, app assignment) view {
		return view{pods: pods, held: map[string]held{gated: {id: "1"}}, assigned: map[string]assignment{gated: init, "a/app": app}}
	}
	memory := func(size int64, nodes string) assignment {
		return assignment{memory: fmt.Sprint(size, " on ", nodes), memoryBytes: size, memoryNodes: nodes}
	}
	before := node(memory(64, "0"), memory(32, "1"))
	for name, c := range map[string]struct {
		after    view
		wantLoss bool
	}{
		"reused":               {node(memory(32, "0"), memory(32, "0")), false},
		"too little is left":   {node(memory(0, "0"), memory(32, "0")), true},
		"on another NUMA node": {node(memory(32, "0"), memory(32, "1")), true},
	} {
		if lost := compare(before, c.after); (len(lost) > 0) != c.wantLoss {
			t.Errorf("%s: got the harms %v", name, lost)
		}
	}
}
