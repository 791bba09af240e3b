package assess

import (
	"cmp"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// argumentCheck is about a word of its command line that the kubelet refuses.
func argumentCheck() check {
	return check{
		findings:   []finding.Row{finding.ConfigRefused},
		causes:     []problem.Cause{problem.BadArgument},
		describe:   (*Scenario).describeArgument,
		candidates: (*Scenario).argumentCandidates,
	}
}

func (s *Scenario) describeArgument(p problem.Problem) Problem {
	if p.Arg != "" {
		return Problem{headline: "its command line is not valid", cause: p.Text}
	}
	return Problem{headline: "flag " + p.Field + " is unknown"}
}

// argumentCandidates correct a misspelt flag, or else remove the argument.
func (s *Scenario) argumentCandidates(p problem.Problem) []candidate {
	arg := cmp.Or(p.Arg, p.Field)
	where, file := s.persistentLocation(config.Place{Flag: arg})
	edit := func(instruction string, change func(config.Line) config.Line) Action {
		return Action{Kind: CorrectConfig, File: file, Flag: p.Field, Text: "in " + where + " " + instruction,
			effect: func(n *node.Snapshot) {
				n.Source.Line = change(n.Source.Line)
				n.Config = n.Source.Config()
			}}
	}
	without := func(l config.Line) config.Line { return l.Without(arg) }
	if p.Arg != "" { // which may hold a secret
		return []candidate{changing(edit("correct or remove that argument", without))}
	}
	remove := edit("remove "+arg, without)
	meant := config.SuggestFlag(s.Start.Release, arg)
	if meant == "" {
		return []candidate{changing(remove)}
	}
	rename := edit("change "+arg+" to "+meant, func(l config.Line) config.Line { return l.Renamed(arg, meant) })
	rename.Value = meant
	return []candidate{changing(rename), givingUp(remove)}
}
