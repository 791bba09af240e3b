package report

import (
	"context"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// This file keeps released names that the command no longer uses. They forward to package assess.

// Start is a kubelet that is asked about, on its node.
type Start struct {
	Node   *node.Snapshot
	Answer startup.Result
	// Plan is what ckpt fix would do, and Find makes the plan for another question.
	Plan *remedy.Plan
	Find func(startup.Input) *remedy.Plan
	// Planned is set if another release or configuration is asked about than the node has.
	Planned bool

	// These are the fields of assess.Options.
	Settings        []string
	File            string
	Copied, Several bool
	Flags           string
}

func (s *Start) assessOptions() assess.Options {
	return assess.Options{Settings: s.Settings, File: s.File, Copied: s.Copied, Several: s.Several, Flags: s.Flags}
}

// assessStart assesses the start with package assess, and returns its answer.
func (s *Start) assessStart() *assess.Answer {
	subject := assess.Scenario{Options: s.assessOptions(), Node: s.Node, Start: s.Answer, Plan: s.Plan, Find: s.Find, Planned: s.Planned}
	return new(subject.Assess())
}

// Tell assesses the start, and returns the answer as a sentence with labelled rows.
func (s *Start) Tell() Told { return rowsOf(s.assessStart()) }

// Advised reports whether ckpt verify answers with ckpt fix, if only as an alternative.
func (s *Start) Advised() bool { return s.assessStart().AdvisesFix() }

// RestartHarms reports whether a kubelet runs that would not come back with the new files, or
// would take something from pods.
func (f *Fix) RestartHarms() bool {
	a := f.nodeAssessment()
	return a != nil && a.RestartHarms()
}

// nodeAssessment returns f.Assessment. If only f.Node is set, it first computes and stores it. It is nil without a
// node, or if that fails.
func (f *Fix) nodeAssessment() *assess.Fix {
	if f.Assessment == nil && f.Node != nil {
		if before, err := assess.Node(context.Background(), f.Node.Node, f.Node.assessOptions()); err == nil {
			f.Assessment, _ = assess.Review(before, f.Node.Plan) // it fails only where Node does
		}
	}
	return f.Assessment
}

// PlainEnv says that a node's file holds the environment variables of pods, and who can read it.
func PlainEnv(n *node.Snapshot, copied bool) []kubelet.Finding {
	return assess.PlainEnvFindings(n, copied)
}
