package report

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// nasty is a node of which every name is meant to harm a terminal.
func nasty(t testing.TB) simulation {
	t.Helper()
	const evil = "\x1b[2J\u202epod\n\"\\\u2028"
	failed := startup.Step{Stage: startup.StageCPUStart, Error: "pod: " + evil + " overlaps", Path: "entries." + evil, File: evil, Machine: strings.Repeat("1,", 400) + "1"}
	passed := startup.Step{Stage: startup.StageConfig, OK: true}
	warned := startup.Step{Stage: startup.StageDevices, OK: true, Path: evil, Warning: "the kubelet forgets " + evil}
	a := startup.Result{Release: "1.36", Error: failed.Error, Stage: failed.Stage, Steps: []startup.Step{passed, failed, failed, failed, failed, warned}}
	b := a
	b.Release = "1.37"
	c := startup.Result{Release: "1.35", Starts: true, Stage: startup.StageStarted, ReservedCPUs: evil, Steps: []startup.Step{passed, warned}}
	d := startup.Result{Release: "1.34", Random: true, Error: evil, Possible: []string{evil, ""}, Stage: failed.Stage, Steps: []startup.Step{failed}}
	e := startup.Result{Release: "1.33", Undecided: evil, Steps: []startup.Step{{Stage: startup.StageCPUNew, Warning: evil}}}
	f := startup.Result{Release: "1.32", Error: "panic: " + evil, Panics: true, Steps: []startup.Step{failed}}
	var lost []startup.Holder
	for range 23 {
		lost = append(lost, startup.Holder{Pod: evil, CPUs: evil, Memory: map[string]uint64{evil: 1 << 30}, Devices: map[string]int{evil: 3}})
	}
	return simulation{Answers: []startup.Result{f, e, d, c, a, b}, Plan: []string{evil}, Now: []startup.Result{c},
		Report: assess.Report{
			Findings: []kubelet.Finding{{Code: "some-code", Severity: kubelet.SeverityError, Message: evil}, {Code: "other-code", Severity: kubelet.SeverityWarning, Message: evil, Hint: evil}},
			Advice:   []assess.Advice{{Code: "some-code", File: evil, Do: evil, Instead: []string{evil}, Deleting: evil, Lost: lost}},
		}}
}

func TestNodeSafety(t *testing.T) {
	a := NodeAnswer{simulation: nasty(t), Node: &node.Snapshot{}, Name: "\x1b[2J", Steps: true}
	const evil = "\x1b[2J\u202epod\n"
	for _, answer := range a.Answers {
		a.Told = append(a.Told, releaseAnswer{Release: answer.Release, Outcome: assess.Bad, Stops: true, Problems: []string{evil}, Fix: []string{evil},
			Sentence: " will not start: " + evil, fullSentence: " will not start: " + evil, causes: []string{evil}, Rows: []page.Row{{Label: "cause", Text: evil}, {Label: "fix", Text: evil}}})
	}
	a.main = a.Told[0]
	out := map[Format]*bytes.Buffer{}
	for _, form := range Formats() {
		out[form] = &bytes.Buffer{}
		if err := WriteNode(out[form], form, a, Options{Width: 80}); err != nil {
			t.Fatal(err)
		}
		text := out[form].String()
		if form == TSV {
			text = strings.ReplaceAll(text, "\t", " ")
		}
		checkText(t, text, 0)
	}
	line := out[NPD].String()
	if strings.Count(line, "\n") != 1 || strings.IndexFunc(line, func(r rune) bool { return r > '~' }) >= 0 {
		t.Errorf("for node-problem-detector: %q", line)
	}
	if metrics := out[Prom].String(); strings.Count(metrics, "pod") != strings.Count(metrics, "running pods") {
		t.Errorf("a pod's name in a metric:\n%s", out[Prom])
	}
	var back struct {
		Kubelets []startup.Result
	}
	if err := json.Unmarshal(out[JSON].Bytes(), &back); err != nil {
		t.Fatal(err)
	}
	if got, want := back.Kubelets[0].Error, a.Answers[0].Error; got != want {
		t.Errorf("JSON changes the error to %q from %q", got, want)
	}
}

// What is true of several releases is said once.
func TestJoined(t *testing.T) {
	var a NodeAnswer
	for _, release := range []string{"1.34", "1.35", "1.36", "1.37"} {
		told := releaseAnswer{Release: release, Sentence: " will start."}
		if release == "1.35" {
			told = releaseAnswer{Release: release, Sentence: " will not start: no.", Outcome: assess.Bad, Stops: true, Problems: []string{"no"}, group: 1}
		}
		a.Told = append(a.Told, told)
	}
	a.main = a.Told[1]
	var page bytes.Buffer
	if err := WriteNode(&page, Text, a, Options{}); err != nil {
		t.Fatal(err)
	}
	const want = "kubelets 1.34 and 1.36–1.37 will start.\n\nkubelet 1.35 will not start: no.\n"
	if got := page.String(); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := a.line(), "no: kubelet 1.35 will not start"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestMachineSafety(t *testing.T) {
	m := Machine{NoNUMA: true, Lost: "\x1b[2J", Notes: []string{"a\nb\u202e"}}
	for i := range 300 {
		m.Nodes = append(m.Nodes, machine.Node{ID: i, Cores: []machine.Core{{Socket: i, Threads: []int{2 * i}}}})
	}
	for _, width := range []int{40, 80} {
		var out bytes.Buffer
		if err := MachineTable(&out, m, Options{Width: width}); err != nil {
			t.Fatal(err)
		}
		checkText(t, out.String(), width)
	}
}
