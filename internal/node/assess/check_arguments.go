package assess

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// argumentCheck is about a word of its command line that the kubelet refuses.
func argumentCheck() check {
	return check{
		findings:   []finding.Row{finding.ConfigRefused},
		causes:     []problem.Cause{problem.BadArgument},
		find:       (*Scenario).findUnknownFlagBehindGap,
		describe:   (*Scenario).describeArgument,
		candidates: (*Scenario).argumentCandidates,
	}
}

// findUnknownFlagBehindGap reports an unknown flag where no start is simulated because configuration files are missing.
// Such a flag stops the kubelet whatever those files say. It returns nil if the command line itself is in doubt.
func (s *Scenario) findUnknownFlagBehindGap() []problem.Problem {
	n := s.Node
	if n.FilesOnlyGap() == nil || slices.ContainsFunc(n.Gaps, s.mayHideFlags) {
		return nil
	}
	c := s.settings()
	if !c.Unreadable || !strings.HasPrefix(c.Refusals[0].Faults[0].Path, "--") {
		return nil
	}
	flag, row := c.Refusals[0].Faults[0], finding.ConfigRefused
	return []problem.Problem{{Code: row.Code, Cause: problem.BadArgument, Path: flag.Path, Field: flag.Path, Stops: true,
		Finding: row.At(flag.Path, flag.Text)}}
}

// mayHideFlags reports whether a gap leaves in doubt which flags the kubelet is given or knows: a gap in the model, or
// one in the configuration that is not about the --config file or a drop-in.
func (s *Scenario) mayHideFlags(g gap.Gap) bool {
	line := s.Node.Source.Line
	isMain := line.Config != "" && g.Path == line.Config
	isDropIn := line.DropInDir != "" && strings.HasPrefix(g.Path+"/", line.DropInDir+"/")
	return g.Part == gap.Model || (g.Part == gap.Config && !isMain && !isDropIn)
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
