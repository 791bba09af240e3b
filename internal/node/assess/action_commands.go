package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// commands writes command lines that reach this node from wherever ckpt was run.
type commands struct{ *Scenario }

// onNode starts an instruction that cannot be followed where ckpt runs.
const onNode = "on the node: "

// WithPodList returns a shell line that pipes the pods of node n into a ckpt command. A line that runs on the node uses
// the kubelet's credentials, which may list only that node's pods. Otherwise kubectl uses the user's own. That includes
// a command with --root, since the paths in the kubelet's credentials are wrong beside a mount. If n is nil, the line
// lists all pods.
func WithPodList(command string, n *node.Snapshot, runsOnNode bool) string {
	kubectl, selector := "kubectl", ""
	if n != nil && n.Name != "" {
		selector = " --field-selector " + termtext.ShellWord("spec.nodeName="+n.Name)
		if runsOnNode && n.Kubeconfig != "" && hasShell(n) {
			kubectl = "sudo kubectl --kubeconfig " + termtext.ShellWord(n.Kubeconfig)
		}
	}
	return kubectl + " get pods -A" + selector + " -o json | " + command + " --pods -"
}

// hasShell reports whether the node has an ordinary shell, in which kubectl could run.
func hasShell(n *node.Snapshot) bool {
	return n.Distribution != "Talos" && n.Distribution != "Bottlerocket"
}

// RepeatPodList returns command with the list of pods that was given as --pods: a file, "-", or "" for none. Standard
// input can be read only once, so a pipe supplies that list anew.
func RepeatPodList(command, given string, n *node.Snapshot, runsOnNode bool) string {
	switch given {
	case "":
		return command
	case "-":
		return WithPodList(command, n, runsOnNode)
	}
	return command + " --pods " + termtext.ShellWord(given)
}

// commandHere completes a ckpt command that runs where this one does, with the same list of pods.
func (cmd commands) commandHere(command string) string {
	return RepeatPodList(command, cmd.PodList, cmd.Node, cmd.isOnNode())
}

// commandOnNode completes a ckpt command that runs on the node while this one reads a copy. Without the list of pods,
// ckpt fix may refuse there what it has promised here.
func (cmd commands) commandOnNode(command string) string {
	if hasPodList(cmd.Node) {
		return WithPodList(command, cmd.Node, true)
	}
	return command
}

// verify returns the command line that asks the same question about this whole node.
func (cmd commands) verify() string {
	return cmd.commandHere(cmd.verifyLine(cmd.Flags))
}

// verifyOnNode is verify to be run on the node itself, without the flags that locate a copy.
func (cmd commands) verifyOnNode() string {
	return onNode + cmd.commandOnNode(cmd.verifyLine(cmd.PortableFlags))
}

// questionWithPodList returns the line that asks the user's question again, with a new list of pods.
func (cmd commands) questionWithPodList() string {
	switch {
	case cmd.Question != "" && cmd.Several:
		return WithPodList(cmd.Question, nil, false)
	case cmd.Question != "":
		return WithPodList(cmd.Question, cmd.Node, cmd.isOnNode())
	case cmd.isCopy():
		return cmd.questionOnNodeWithPodList()
	}
	return WithPodList(cmd.verifyLine(cmd.Flags), cmd.Node, cmd.isOnNode())
}

// askAgainWithPodList returns the step that checks the node with a list of pods once the advised changes are made. A
// copy does not have those changes, so the node itself is asked.
func (cmd commands) askAgainWithPodList() Action {
	ask := cmd.questionWithPodList()
	if cmd.isCopy() {
		ask = cmd.questionOnNodeWithPodList()
	}
	a := Action{Kind: Manual, Text: ask, Run: strings.TrimPrefix(ask, onNode)}
	if !cmd.Planned && !cmd.Node.Kubelet.Running && cmd.Node.Running.HasRunningPods() {
		a.note = "stop the kubelet's service first, or the kubelet may restart by itself before you have seen the new answer"
	}
	return a
}

func (cmd commands) questionOnNodeWithPodList() string {
	return onNode + WithPodList(cmd.verifyLine(cmd.PortableFlags), cmd.Node, true)
}

// isOnNode reports whether ckpt runs in the node's own file system, and reads neither a copy nor a mount of it.
func (cmd commands) isOnNode() bool { return !cmd.isCopy() && !cmd.Node.IsBelowRoot() }

// hasPodList reports whether a list of pods was given, to this command or to ckpt collect.
func hasPodList(n *node.Snapshot) bool { return n.Specs.Listed || n.Specs.ListFault != "" }

// verifyLine returns ckpt verify with flags that locate the node, and those that repeat the user's question: --kubelet,
// --strict and --set.
func (cmd commands) verifyLine(flags string) string {
	var versions []string
	for _, r := range cmd.Node.Releases {
		versions = append(versions, cmd.versionAsked(r))
	}
	if len(versions) > 0 {
		flags += " --kubelet " + strings.Join(versions, ",")
	}
	if cmd.Strict {
		flags += " --strict"
	}
	return "sudo ckpt verify" + flags + setFlags(cmd.Settings)
}

// versionAsked returns a minor release as the user wrote it in --kubelet if that had a patch number, such as "1.36.2"
// for "1.36". Otherwise it returns release.
func (cmd commands) versionAsked(release string) string {
	for _, version := range cmd.Versions {
		if strings.HasPrefix(strings.TrimPrefix(version, "v"), release+".") {
			return termtext.ShellWord(version)
		}
	}
	return release
}

// fix returns the action that runs ckpt fix with flags, each of which has a space before it. The command
// normally repeats the flags that locate the node's files. For a copy, or if needsNode says that only the node has the
// evidence, it is to be run "on the node" and lacks them.
func (cmd commands) fix(flags string, needsNode bool) Action {
	a := Action{Kind: RunFix, fixLine: "ckpt fix" + cmd.PortableFlags + flags, runsOnNode: true}
	switch {
	case cmd.Several: // "on the node" goes without saying
	case cmd.Copied, needsNode:
		a.where = onNode
	default:
		a.fixLine, a.runsOnNode = "ckpt fix"+cmd.Flags+flags, cmd.isOnNode()
		return a.completedBy(cmd.commandHere)
	}
	return a.completedBy(cmd.commandOnNode)
}

// completedBy returns a copy of a ckpt fix action with Command, Run and Text filled in. complete adds the list of pods,
// if any, to the action's fixLine.
func (a Action) completedBy(complete func(command string) string) Action {
	a.Command, a.Run = complete(a.fixLine), complete("sudo "+a.fixLine)
	a.Text = a.where + a.Run
	return a
}

// withPodList returns a copy of a ckpt fix action that gets a new list of the pods of n, and accepts no loss.
func (a Action) withPodList(n *node.Snapshot) Action {
	a.AllowLoss = false
	return a.completedBy(func(command string) string { return WithPodList(command, n, a.runsOnNode) })
}

// allowingLoss returns a copy of a ckpt fix action with --allow-loss added.
func (a Action) allowingLoss() Action {
	const flag = " --allow-loss"
	a.AllowLoss = true
	a.Command += flag
	a.Run += flag
	a.Text += flag
	return a
}

// statePath returns the path of a file in the kubelet's directory, quoted for a shell command.
func (cmd commands) statePath(name string) string {
	dir := cmd.Node.HostDir
	if cmd.isCopy() {
		dir = cmd.Node.Dir
	}
	for _, f := range kubelet.Files() {
		if f.Name == name {
			return termtext.ShellWord(f.Path(dir))
		}
	}
	return termtext.ShellWord(dir + "/" + name)
}
