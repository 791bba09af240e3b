package assess

import (
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// commands makes the ckpt commands that an answer suggests.
type commands struct{ *Scenario }

// verifyAt returns the ckpt verify command that repeats the user's question for the whole node, and not for a single file.
func (cmd commands) verifyAt(p place) ckptCommand {
	return ckptCommand{Scenario: cmd.Scenario, place: p, verb: "verify", args: cmd.questionFlags()}
}

func (cmd commands) verify() string       { return cmd.verifyAt(here).String() }
func (cmd commands) verifyOnNode() string { return cmd.verifyAt(onNodeItself).String() }

// questionWithPodList returns a shell line that repeats the user's ckpt command, with kubectl piping a fresh list of
// pods into it. If that command cannot be repeated, the line runs ckpt verify instead.
func (cmd commands) questionWithPodList() string {
	switch {
	case cmd.Question != "" && cmd.Several: // the list has the pods of all nodes
		return WithPodList(cmd.Question, nil, false /* runsOnNode */)
	case cmd.Question != "":
		return WithPodList(cmd.Question, cmd.Node, !cmd.isRemote(inNodeShell))
	}
	verify := cmd.verifyAt(atFiles)
	verify.freshPodList = true
	return verify.String()
}

// fix returns the action that runs ckpt fix with args, each of which has a space before it.
func (cmd commands) fix(p place, args string) Action {
	return ckptCommand{Scenario: cmd.Scenario, place: p, verb: "fix", args: args}.step()
}

// questionFlags returns the user's --kubelet, --strict and --set, each with a space before it.
func (cmd commands) questionFlags() (flags string) {
	var versions []string
	for _, r := range cmd.Node.Releases {
		versions = append(versions, cmd.versionAsked(r))
	}
	if len(versions) > 0 {
		flags = " --kubelet " + strings.Join(versions, ",")
	} else {
		flags = cmd.keptReleaseFlag(cmd.Node.Kubelet.Release)
	}
	if cmd.Strict {
		flags += " --strict"
	}
	return flags + SetFlags(cmd.Settings)
}

// versionAsked returns the value of --kubelet for a minor release such as "1.36". If the user gave that release with a
// patch number, such as "1.36.2", the result is what the user wrote. Otherwise it is release.
func (cmd commands) versionAsked(release string) string {
	for _, version := range cmd.Versions {
		if strings.HasPrefix(strings.TrimPrefix(version, "v"), release+".") {
			return termtext.ShellWord(version)
		}
	}
	return release
}

// statePath returns the path of a file in the kubelet's directory, quoted for a command such as rm or mv, which acts on a link itself.
func (cmd commands) statePath(name string) string {
	file := cmd.Node.PathOf(name)
	return termtext.ShellPath(path.Join(cmd.pathForCommand(path.Dir(file)), path.Base(file)))
}

// copyCommand returns the command that copies one file in the kubelet's directory to another. cp would follow a link out of the
// root, so the command names the link's target. program is cp with its options.
func (cmd commands) copyCommand(program, from, to string) string {
	quote := func(name string) string { return termtext.ShellPath(cmd.pathForCommand(cmd.Node.PathOf(name))) }
	return "sudo " + program + " " + quote(from) + " " + quote(to)
}

// pathForCommand normally returns the path by which this process reaches a path of the node. If ckpt reads a copy, the command will
// run on the node, so the path stays as it is.
func (cmd commands) pathForCommand(onNode string) string {
	if cmd.isCopy() {
		return onNode
	}
	return cmd.Node.HostPath(onNode)
}
