package report

import (
	"context"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// This file keeps released names that the command no longer uses. They forward to internal packages.

// Start is the simulated start of one kubelet release on a node, with what is needed to assess it.
type Start struct {
	Node   *node.Snapshot
	Answer startup.Result
	// Plan is what ckpt fix would do, and Find computes the plan for another input.
	Plan *remedy.Plan
	Find func(startup.Input) *remedy.Plan
	// Planned is set if the question is about a release or configuration that the node does not have yet.
	Planned bool

	// These are the fields of assess.Options.
	Settings        []string
	File            string
	Copied, Several bool
	Flags           string
}

func (s *Start) assessOptions() assess.Options {
	return assess.Options{Settings: s.Settings, File: s.File, Copied: s.Copied, Several: s.Several, Flags: assess.NodeFlags{Local: s.Flags}}
}

// assessStart returns the answer for the simulated start s: whether the kubelet starts, what the problems are, and what
// to do about them.
func (s *Start) assessStart() *assess.Answer {
	subject := assess.Scenario{Options: s.assessOptions(), Node: s.Node, Start: s.Answer, Plan: s.Plan, Find: s.Find, Planned: s.Planned}
	return new(assess.AnswerFor(&subject))
}

// Tell assesses the simulated start of the kubelet, and returns the answer as a sentence with labelled rows.
func (s *Start) Tell() Told { return toldOf(s.assessStart()) }

// Advised reports whether ckpt verify would recommend running ckpt fix after this simulated start of the kubelet. That
// includes advice in which ckpt fix is only one of several alternatives.
func (s *Start) Advised() bool { return s.assessStart().AdvisesFix() }

// Outcome returns the outcome of the fix. It is Bad if the fix failed, was refused or blocked, left a file broken,
// found a backup that it cannot restore, or is a dry run with work to do. Otherwise it is the node's outcome after the
// plan, or Good for a fix of single files. ckpt fix does not use this method for its exit code.
//
// A fix is blocked if something keeps the kubelet's service from starting. An undo never counts as blocked.
func (f *Fix) Outcome() Outcome {
	blocked := f.Obstacle != "" && !f.Undo
	wouldWrite := slices.ContainsFunc(f.Files, func(file Fixed) bool { return file.Path != "" })
	leftBroken := slices.ContainsFunc(f.Files, func(file Fixed) bool { return file.Left != "" }) // Left says what is still wrong
	switch {
	case f.Err != nil, blocked, f.Refused, leftBroken, len(f.Unlogged) > 0:
		return Bad
	case f.DryRun && (f.Start || wouldWrite): // the fix is still to be done
		return Bad
	case f.nodeAssessment() != nil:
		return Outcome(f.Assessment.After.Outcome)
	}
	return Good
}

// RestartHarms reports whether restarting the node's running kubelet with the fixed files would do harm: it would not
// start again, or running pods would lose something.
func (f *Fix) RestartHarms() bool {
	a := f.nodeAssessment()
	return a != nil && a.RestartHarms()
}

// nodeAssessment returns the assessment of the node before and after the fix. If the caller gave only f.Node, the
// assessment is computed on first use. It is nil for a fix of single files, or if the node cannot be assessed.
func (f *Fix) nodeAssessment() *assess.Fix {
	if f.Assessment != nil || f.Node == nil {
		return f.Assessment
	}
	before, err := assess.Node(context.Background(), f.Node.Node, f.Node.assessOptions())
	if err != nil {
		return nil
	}
	f.Assessment, _ = assess.Review(before, f.Node.Plan) // Review fails only for a node on which assess.Node fails too
	return f.Assessment
}

// PlainEnv returns a finding if the node's allocated_pods_state contains the environment variables of pods. The finding
// says who can read them. copied says that the files are a copy, whose permissions may differ from the node's.
func PlainEnv(n *node.Snapshot, copied bool) []kubelet.Finding {
	return assess.PlainEnvFindings(n, copied)
}

// HidePods masks the podList field in the text of an allocated_pods_state, because the pod specs in it may have
// secrets.
func HidePods(text string) string { return secret.HidePods(text) }
