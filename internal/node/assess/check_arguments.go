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
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// refusedArgumentCheck is for a word of its command line that the kubelet refuses.
type refusedArgumentCheck struct{ baseCheck }

// find finds a flag that the kubelet does not know, on a node whose start cannot be simulated
// because configuration files are missing. Such a flag stops the kubelet whatever those files say. It finds nothing if
// the command line itself is in doubt.
func (ch refusedArgumentCheck) find() []problem.Problem {
	n := ch.Node
	if n.FilesOnlyGap() == nil || mayHideFlags(n) {
		return nil
	}
	c := ch.settings()
	if !c.Unreadable {
		return nil
	}
	firstFault := c.Refusals[0].Faults[0]
	if isFlag := strings.HasPrefix(firstFault.Path, "--"); !isFlag {
		return nil
	}
	return []problem.Problem{{Cause: problem.BadArgument, Field: firstFault.Path, Stops: true,
		Finding: finding.ConfigRefused.At(firstFault.Path, firstFault.Text)}}
}

// mayHideFlags reports whether a gap makes it uncertain which flags the kubelet gets or knows. That is so for a gap
// in ckpt's model, and for one in the configuration unless only the --config file or a drop-in is missing.
func mayHideFlags(n *node.Snapshot) bool {
	line := n.Source.Line
	return slices.ContainsFunc(n.Gaps, func(g gap.Gap) bool {
		isMain := line.Config != "" && g.Path == line.Config
		isDropIn := line.DropInDir != "" && strings.HasPrefix(g.Path+"/", line.DropInDir+"/")
		return g.Part == gap.Model || (g.Part == gap.Config && !isMain && !isDropIn)
	})
}

// describe says that the command line has an invalid argument (p.Arg) or a flag with a refused value (p.Was), or else
// an unknown flag (p.Field).
func (ch refusedArgumentCheck) describe(p problem.Problem) Problem {
	if p.Arg != "" || p.Was != "" {
		return Problem{headline: "its command line is not valid", cause: p.Text}
	}
	return Problem{headline: "flag " + p.Field + " is unknown"}
}

// candidates returns edits of the kubelet's command line. A value in quotes loses them. An invalid argument (p.Arg) is
// joined to the boolean flag whose value it is, or else removed. An unknown flag (p.Field) is renamed if a known flag
// is similar, and otherwise, or as the second choice, removed.
//
// ckpt knows no right value for an argument that it tells the operator to "correct", so the simulation removes it.
func (ch refusedArgumentCheck) candidates(p problem.Problem) []candidate {
	arg := cmp.Or(p.Arg, p.Field)
	edit := func(instruction string, change func(config.Line) config.Line) Action {
		a := lineAction(ch.Node, arg, instruction, change)
		a.Flag = p.Field
		return a
	}
	flag, _, _ := strings.Cut(arg, "=")
	if f, ok := quotedFlagFault(ch.Node, flag); ok {
		return f.corrections
	}
	without := func(l config.Line) config.Line { return l.Without(arg) }
	if flags := ch.Node.Source.Line.BoolFlagsBefore(p.Arg); flags != nil {
		var instructions []string
		for _, flag := range flags {
			instructions = append(instructions, flag+" "+arg+" to "+flag+"="+arg)
		}
		return []candidate{changing(edit("change "+words.And(instructions...), func(l config.Line) config.Line {
			l = l.Without(arg)
			for _, flag := range flags {
				l = l.With(flag + "=" + arg)
			}
			return l
		}))}
	}
	if p.Arg != "" {
		return []candidate{changing(edit("correct or remove "+ch.edit.argumentPhrase(p), without))}
	}
	if p.Was != "" { // a value that breaks a rule
		return []candidate{changing(edit("correct "+arg, without))}
	}
	remove := edit("remove "+arg, without)
	meant := config.SuggestFlag(ch.Start.Release, arg)
	if meant == "" {
		return []candidate{changing(remove)}
	}
	rename := edit("change "+arg+" to "+meant, func(l config.Line) config.Line { return l.Renamed(arg, meant) })
	rename.Value = meant
	return []candidate{changing(rename), givingUp(remove)}
}

// quotedFlagFault checks whether the value of a kubelet flag has quotes around it. If so, it returns the wording of
// that fault with the correction that removes the quotes, and true.
func quotedFlagFault(n *node.Snapshot, flag string) (configFault, bool) {
	_, isQuoted := n.Source.Line.Unquoted(flag)
	if !isQuoted {
		return configFault{}, false
	}
	unquote := lineAction(n, flag, "remove the quotes around the value of "+flag, func(l config.Line) config.Line {
		l, _ = l.Unquoted(flag)
		return l
	})
	return fault("its flags have quotes in them", "no shell removes the quotes, so they become part of the value", changing(unquote)), true
}
