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

// find returns a problem if the kubelet refuses one of its flags. It is needed only on a node whose configuration files
// are missing, where no start is simulated that would show this. Such a flag stops the kubelet whatever those files
// say. It returns nil if the command line itself is in doubt.
func (ch refusedArgumentCheck) find() []problem.Problem {
	isStartSimulated := ch.Node.FilesOnlyGap() == nil
	if isStartSimulated || mayHideFlags(ch.Node) {
		return nil
	}
	settings := ch.settings()
	// Unreadable is set if the kubelet fails early in loading its flags and files. Refusals then has its error messages
	// in order, each with the single faults that it reports.
	if !settings.Unreadable {
		return nil
	}
	firstFault := settings.Refusals[0].Faults[0]
	if isFlag := strings.HasPrefix(firstFault.Path, "--"); !isFlag {
		return nil
	}
	return []problem.Problem{{Cause: problem.BadArgument, Field: firstFault.Path, Stops: true,
		Finding: finding.ConfigRefused.At(firstFault.Path, firstFault.Text)}}
}

// mayHideFlags reports whether missing information makes it uncertain which flags the kubelet gets or knows. That is so
// if ckpt cannot simulate this kubelet, or if a part of its configuration is unknown. The --config file and the
// drop-ins do not count, because they contain no flags.
func mayHideFlags(n *node.Snapshot) bool {
	line := n.Source.Line
	return slices.ContainsFunc(n.Gaps, func(g gap.Gap) bool {
		isConfigFile := line.Config != "" && g.Path == line.Config
		isDropIn := line.DropInDir != "" && strings.HasPrefix(g.Path+"/", line.DropInDir+"/")
		return g.Part == gap.Model || (g.Part == gap.Config && !isConfigFile && !isDropIn)
	})
}

// describe words a fault of the kubelet's command line. If an argument (p.Arg) or a flag's value (p.Was) is refused,
// the cause is the kubelet's own reason. In any other case, the fault is that the flag p.Field is unknown.
func (ch refusedArgumentCheck) describe(p problem.Problem) Problem {
	if p.Arg != "" || p.Was != "" {
		return Problem{headline: "its command line is not valid", cause: words.InOneLine(p.Text)}
	}
	return Problem{headline: "flag " + p.Field + " is unknown"}
}

// candidates returns edits of the command line that may correct what the kubelet refuses, the preferred one first. That
// is an invalid argument (p.Arg), a flag with a refused value (p.Was), or else an unknown flag (p.Field).
func (ch refusedArgumentCheck) candidates(p problem.Problem) []candidate {
	arg := cmp.Or(p.Arg, p.Field)
	edit := func(instruction string, change func(config.Line) config.Line) Action {
		a := lineAction(ch.Node, arg, instruction, change)
		a.Flag = p.Field
		return a
	}
	flag, _, _ := strings.Cut(arg, "=")
	if quoted, ok := quotedFlagFault(ch.Node, flag); ok {
		return quoted.corrections
	}
	if boolFlags := ch.Node.Source.Line.BoolFlagsBefore(p.Arg); boolFlags != nil {
		instruction, join := joiningBoolValue(boolFlags, arg)
		return []candidate{changing(edit(instruction, join))}
	}
	// ckpt knows no right value for an argument that it tells the operator to "correct", so the simulation removes it.
	dropArg := func(l config.Line) config.Line { return l.Without(arg) }
	if p.Arg != "" {
		return []candidate{changing(ch.edit.choosingArgument(edit("correct or remove "+ch.edit.argumentPhrase(p), dropArg)))}
	}
	if p.Was != "" {
		return []candidate{changing(ch.edit.choosingArgument(edit("correct "+arg, dropArg)))}
	}
	// The flag is unknown. If a known one is similar, renaming it is better than removing it.
	remove := edit("remove "+arg, dropArg)
	if n := ch.Node; kubeadmRemovesFlag(n, remove) {
		needsRepair := !n.Kubelet.Running && (n.Kubelet.Outage.IsFailure() || ch.installedKubeletStops())
		remove = leavingFlagToKubeadm(remove, needsRepair)
	}
	meant := config.SuggestFlag(ch.Start.Release, arg)
	if meant == "" {
		return []candidate{changing(remove)}
	}
	rename := edit("change "+arg+" to "+meant, func(l config.Line) config.Line { return l.Renamed(arg, meant) })
	rename.Value = meant
	return []candidate{changing(rename), givingUp(remove)}
}

// joiningBoolValue returns the edit that turns "--flag true" into "--flag=true", for each of the boolean flags that is
// followed by value as a separate argument. instruction is for the operator, and change is for the simulation.
func joiningBoolValue(flags []string, value string) (instruction string, change func(config.Line) config.Line) {
	var replacements []string
	for _, flag := range flags {
		replacements = append(replacements, flag+" "+value+" to "+flag+"="+value)
	}
	change = func(line config.Line) config.Line {
		line = line.Without(value)
		for _, flag := range flags {
			line = line.WithValue(flag, value)
		}
		return line
	}
	return "change " + words.And(replacements...), change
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
