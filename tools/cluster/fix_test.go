//go:build linux

package main

import (
	"strconv"
	"strings"
	"testing"

	"k8s.io/utils/cpuset"
)

func TestEditByHand(t *testing.T) {
	const file = `{"checksum":4294967295,"defaultCpuSet":"0,3-4","entries":{"uid":{"app":"1-2"}}}`
	var p pod
	p.Metadata.UID = "uid"
	node := view{pods: map[string]pod{"a": p}, held: map[string]held{"a/app": {}},
		assigned: map[string]assignment{"a/app": {cpus: "1-2"}}, sharedCPUs: "0,3-4"}
	inData := func(text string) string { return `{"data":` + strconv.Quote(text) + `}` }
	for change, edited := range map[cpuChange]string{
		cpusListed:   `{"checksum":4294967295,"defaultCpuSet":"0,3,4","entries":{"uid":{"app":"1-2"}}}`,
		cpusMoved:    `{"checksum":4294967295,"defaultCpuSet":"0,1,3","entries":{"uid":{"app":"2,4"}}}`,
		cpusReleased: `{"checksum":4294967295,"defaultCpuSet":"0,1,2,3,4","entries":{}}`,
	} {
		edit, _ := node.planEdit(change, cpuset.New(0))
		for before, want := range map[string]string{file: edited, inData(file): inData(edited)} {
			text, err := edit.apply([]byte(before), true)
			if got := strings.Join(strings.Fields(string(text)), ""); err != nil || got != want {
				t.Errorf("%s: got %s, %v; want %s", change, got, err, want)
			}
		}
	}
}

func TestJudgeReseal(t *testing.T) {
	moved := []harm{{Pod: "a", UID: "a", Kind: podMoved, Text: "moved"}}
	rejected := []harm{{Pod: "a", UID: "a", Kind: podStopped, Text: "rejected"}}
	for _, c := range []struct {
		plan  string
		harms []harm
		want  class
	}{
		{"ns/a may move", moved, lossy},
		{"ns/b may move", moved, harmfulFix},
		{"ns/a may move", rejected, harmfulFix},
		{"ns/a will be rejected", rejected, lossy},
		{"ns/a may move", nil, harmfulFix},
	} {
		r := recording{Question: question{Kind: resealTrial, Edit: handEdit{Change: cpusMoved}},
			Fix: []string{resealFlag, allowLossFlag}, Outcome: outcome{Started: true, Harms: c.harms}}
		fix := &repair{Written: true, rehearsal: rehearsal{planText: c.plan}}
		if got, _ := r.verdicts(answers{repair: fix, withPods: answerOf(t, 1, fixes)}); got.class != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestJudgeNamedFix(t *testing.T) {
	rejected := outcome{Started: true, Harms: []harm{{Pod: "a", UID: "a", Kind: podStopped, Text: "rejected"}}}
	for _, c := range []struct {
		plan      string
		fixStarts bool
		want      class
	}{
		{"ns/a will be rejected", false, lossy},
		{"ns/b will be rejected", false, harmfulFix},
		{"ns/a will be rejected", true, harmfulFix},
	} {
		r := recording{Question: question{Kind: fixTrial, Named: true}, FixStartedKubelet: c.fixStarts, Outcome: rejected}
		fix := &repair{Written: true, rehearsal: rehearsal{planText: c.plan}}
		if got, _ := r.verdicts(answers{repair: fix}); got.class != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
