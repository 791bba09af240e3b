//go:build linux

package main

import (
	"encoding/json"
	"testing"
)

func TestJudgeAdvice(t *testing.T) {
	const (
		fixes      = `{"answers":[{"actions":[{"kind":"run-fix"},{"kind":"run-fix","allowLoss":true,"instead":true,"pods":[{"uid":"a"}]}]}]}`
		costsA     = `{"answers":[{"actions":[{"kind":"run-fix","allowLoss":true,"pods":[{"uid":"a"}]}]}]}`
		drainsForA = `{"answers":[{"actions":[{"kind":"drain"}]}],"admission":[{"pod":"a"}]}`
	)
	for _, c := range []struct {
		advice  string
		outcome outcome
		want    class
	}{
		{fixes, started(""), right},
		{fixes, outcome{}, harmfulFix},
		{fixes, started(podMoved, "a"), harmfulFix},
		{costsA, started(podMoved, "a"), right},
		{costsA, started(podMoved, "a", "b"), harmfulFix},
		{`{"answers":[{"actions":[{"kind":"run-fix"}],"costs":["unknown"]}]}`, started(podMoved, "a"), uncertain},
		{drainsForA, started(podStopped, "a"), uncertain},
	} {
		var said advice
		if err := json.Unmarshal([]byte(c.advice), &said); err != nil {
			t.Fatal(err)
		}
		if got := c.outcome.judgeAdvice(said, advice{}); got.class != c.want {
			t.Errorf("%s, then %s: got %v, want %s", c.advice, c.outcome, got, c.want)
		}
	}
}

func TestEditYAML(t *testing.T) {
	const before = "evictionHard:\n  memory.available: 100Mi\n"
	for want, step := range map[string]action{
		before + "reservedSystemCPUs: \"0\"\n":     {Kind: "set-config", Field: "reservedSystemCPUs", YAML: `"0"`},
		before + "featureGates:\n  Gate: true\n":   {Kind: "set-config", Field: "featureGates.Gate", YAML: "true"},
		"evictionHard:\n  memory.available: 1Gi\n": {Kind: "set-config", Field: "evictionHard.memory.available", YAML: "1Gi"},
		"evictionHard: {}\n":                       {Kind: "remove-config", Field: "evictionHard.memory.available"},
	} {
		if got, err := editYAML([]byte(before), step); err != nil || string(got) != want {
			t.Errorf("%+v: got %q, %v; want %q", step, got, err, want)
		}
	}
}
