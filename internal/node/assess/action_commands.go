package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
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

// statePath returns the path of a file in the kubelet's directory, quoted for a shell command. It is normally the path
// by which this process reaches the file. If ckpt reads a copy, the command will run on the node, so it is the node's
// own path.
func (cmd commands) statePath(name string) string {
	dir := cmd.Node.HostDir
	if cmd.isCopy() {
		dir = cmd.Node.Dir
	}
	if name == startup.DeviceCheckpoint {
		name = "device-plugins/" + name
		if root, found := strings.CutSuffix(dir, cmd.Node.Dir); found { // --root-dir does not move this file
			dir = root + node.StateDir
		}
	}
	return termtext.ShellWord(dir + "/" + name)
}
