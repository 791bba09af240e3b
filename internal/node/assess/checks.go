package assess

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// A check is one kind of problem: how it is found, how it is worded, and what may solve it. Each
// is declared in a file check_*.go, and listed in checks.
type check struct {
	// findings are those whose problems the check describes. One that only warns needs none.
	findings []finding.Row
	// find returns its problems and warnings. It is nil if package problem derives them from the
	// simulated start.
	find func(*Scenario) []problem.Problem
	// hides reports whether one of its problems makes another not worth reporting. It may be nil.
	hides func(own, other problem.Problem) bool
	// describe words a problem. It is not called for a warning.
	describe func(*Scenario, problem.Problem) Problem
	// candidates returns the ways that may solve a problem, the preferred one first.
	candidates func(*Scenario, problem.Problem) []candidate
}

// A candidate is one way that may solve a problem.
type candidate struct {
	actions []Action
	// note is printed if the candidate is advised.
	note string
}

// checks are in the order in which their problems are reported, after those of the simulated start.
func checks() []check {
	return []check{
		configCheck(),
		reservedSumCheck(),
		badFileCheck(),
		policyChangeCheck(),
		cpusCheck(),
		reservedCPUsCheck(),
		memoryCheck(),
		contradictionCheck(),
		doubleAssignmentCheck(),
		unlistedCheck(),
		ignoredPodLevelCheck(),
		readmissionCheck(),
		lostAllocationsCheck(),
		disabledManagerCheck(),
		unsupportedPodLevelCheck(),
		policyTurnedOffCheck(),
		maskedCheck(),
		deletedCheck(),
	}
}

// checkOf returns the check that describes a problem. Any other fault is one within a state file.
func checkOf(p problem.Problem) check {
	for _, c := range checks() {
		if c.describes(p) {
			return c
		}
	}
	return contradictionCheck()
}

func (c check) describes(p problem.Problem) bool {
	return slices.ContainsFunc(c.findings, func(row finding.Row) bool { return row.Code == p.Code })
}

// startProblems returns the problems that the simulated start shows. The result is cached.
func (s *Scenario) startProblems() []problem.Problem {
	if s.ofStart == nil {
		s.ofStart = new(problem.Find(s.Node.Input, s.Start))
	}
	return *s.ofStart
}

// findProblems returns the problems and warnings of all checks. If s.File is set, it keeps only that file's
// problems and their causes.
func (s *Scenario) findProblems() []problem.Problem {
	found := slices.Clone(s.startProblems())
	for _, c := range checks() {
		if c.find != nil {
			found = append(found, c.find(s)...)
		}
	}
	found = withoutHidden(found)
	if s.File == "" {
		return found
	}
	return slices.DeleteFunc(slices.Clone(found), func(p problem.Problem) bool {
		followsFromP := func(own problem.Problem) bool { return own.File == s.File && own.FollowsFrom(p) }
		return p.File != s.File && !slices.ContainsFunc(found, followsFromP)
	})
}

// withoutHidden drops the problems that another one hides.
func withoutHidden(found []problem.Problem) []problem.Problem {
	for _, own := range slices.Clone(found) {
		if hides := checkOf(own).hides; hides != nil {
			found = slices.DeleteFunc(found, func(other problem.Problem) bool { return hides(own, other) })
		}
	}
	return found
}

// decisiveProblems returns the problems that make an outcome bad: all but warnings and consequences of other
// problems.
func decisiveProblems(found []problem.Problem) []problem.Problem {
	return slices.DeleteFunc(slices.Clone(found), func(p problem.Problem) bool { return p.Warning || p.Consequence })
}

// describe turns a problem into the text that an operator reads (headline and cause) and the actions that solve
// it.
func (s *Scenario) describe(p problem.Problem) Problem {
	c := checkOf(p)
	d := c.describe(s, p)
	if c.candidates != nil {
		if all := c.candidates(s, p); len(all) > 0 {
			d.Actions, d.note = all[0].actions, cmp.Or(all[0].note, d.note)
		}
	}
	if d.Actions == nil {
		s.addFileActions(&d, p)
	}
	d.Problem = p
	if slices.ContainsFunc(d.Actions, acceptsLoss) {
		if c := s.plannedChange(p); c != nil {
			d.losers = c.Loses
		}
	}
	return d
}
