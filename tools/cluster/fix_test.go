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
		{"  impact  ns/a may move", moved, lossy},
		{"  edit    ns/a has other CPUs", moved, harmfulFix},
		{"  impact  ns/b may move", moved, harmfulFix},
		{"  impact  ns/a may move", rejected, harmfulFix},
		{"  impact  ns/a will be rejected", rejected, lossy},
		{"  impact  ns/a may move", nil, harmfulFix},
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
		plan                string
		fixStarts, fixStops bool
		want                class
	}{
		{plan: "  impact  ns/a will be rejected", want: lossy},
		{plan: "  impact  2 pods will be rejected:\n          ns/a, ns/b", want: lossy},
		{plan: "  impact  ns/b will be rejected", want: harmfulFix},
		{plan: "  note    ns/a will be rejected", want: harmfulFix},
		{plan: "  impact  ns/b will be rejected\n  change  add ns/a", want: harmfulFix},
		{plan: "  impact  ns/b will be rejected\n  impact  ns/a may move", want: harmfulFix},
		{plan: "  impact  ns/a will be rejected", fixStarts: true, want: harmfulFix},
		{plan: "  impact  ns/a will be rejected", fixStops: true, want: harmfulFix},
	} {
		r := recording{Question: question{Kind: fixTrial, Named: true}, FixStartedKubelet: c.fixStarts, FixStoppedKubelet: c.fixStops, Outcome: rejected}
		fix := &repair{Written: true, rehearsal: rehearsal{planText: c.plan}}
		if got, _ := r.verdicts(answers{alone: answerOf(t, 1, fails), repair: fix}); got.class != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
