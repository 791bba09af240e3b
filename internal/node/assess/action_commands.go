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

// WithPodList returns a shell line in which kubectl pipes the pods of the node n into a ckpt command. If n is nil or
// its name is unknown, kubectl lists the pods of all nodes.
//
// runsOnNode says that the line is run in the node's own file system. kubectl then uses the kubelet's credentials,
// which may list only that node's pods. Otherwise it uses the user's credentials. A command with --root does not count
// as running on the node, because the paths in the kubelet's credentials are wrong from outside the mount.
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

// RepeatPodList adds to a ckpt command the same list of pods that the current run got. given is the value of --pods in
// the current run: a file, "-" for standard input, or "" for none. Standard input can be read only once, so for "-" a
// kubectl pipe supplies the list again; n and runsOnNode are then as for [WithPodList].
func RepeatPodList(command, given string, n *node.Snapshot, runsOnNode bool) string {
	switch given {
	case "":
		return command
	case "-":
		return WithPodList(command, n, runsOnNode)
	}
	return command + " --pods " + termtext.ShellWord(given)
}

// commandHere prepares a ckpt command that the user is to run in the same place as the current one. If the current run
// was given a list of pods with --pods, the returned command gets that list too.
func (cmd commands) commandHere(command string) string {
	if cmd.PodList == "-" && cmd.mayLackAPIServer() {
		return command
	}
	return RepeatPodList(command, cmd.PodList, cmd.Node, cmd.isOnNode())
}

// commandOnNode prepares a ckpt command that the user is to run on the node itself. If the current run was given a list
// of pods, it puts a kubectl pipe in front that supplies such a list again. Without the list, ckpt fix might refuse a
// repair that the current answer has promised.
func (cmd commands) commandOnNode(command string) string {
	if hasPodList(cmd.Node) && !cmd.mayLackAPIServer() {
		const runsOnNode = true
		return WithPodList(command, cmd.Node, runsOnNode)
	}
	return command
}

// verify returns a ckpt verify command line that repeats the user's question for the whole node, and not for a single
// file. It is to be run in the same place as the current command.
func (cmd commands) verify() string {
	return cmd.commandHere(cmd.verifyLine(cmd.Flags))
}

// verifyOnNode returns an instruction to run ckpt verify on the node itself, with the same question. It leaves out the
// flags that only say where a copy of the node's files is.
func (cmd commands) verifyOnNode() string {
	return onNode + cmd.commandOnNode(cmd.verifyLine(cmd.PortableFlags))
}

// questionWithPodList returns a shell line that repeats the user's ckpt command, with kubectl piping a fresh list of
// pods into it. If that command cannot be repeated, the line runs ckpt verify instead. For a copy of a node, that line
// is preceded by the words that say to run it on the node.
func (cmd commands) questionWithPodList() string {
	switch {
	case cmd.Question != "" && cmd.Several:
		const runsOnNode = false // the question is about several nodes, so the list has the pods of all nodes
		return WithPodList(cmd.Question, nil, runsOnNode)
	case cmd.Question != "":
		return WithPodList(cmd.Question, cmd.Node, cmd.isOnNode())
	case cmd.isCopy():
		return cmd.questionOnNodeWithPodList()
	}
	return WithPodList(cmd.verifyLine(cmd.Flags), cmd.Node, cmd.isOnNode())
}

// questionOnNodeWithPodList returns an instruction to run ckpt verify on the node itself, with the same question and
// with kubectl piping the list of pods into it.
func (cmd commands) questionOnNodeWithPodList() string {
	const runsOnNode = true
	return onNode + WithPodList(cmd.verifyLine(cmd.PortableFlags), cmd.Node, runsOnNode)
}

// isOnNode reports whether ckpt runs in the node's own file system, and reads neither a copy nor a mount of it.
func (cmd commands) isOnNode() bool { return !cmd.isCopy() && !cmd.Node.IsBelowRoot() }

// hasPodList reports whether a list of pods was given, to this command or to ckpt collect.
func hasPodList(n *node.Snapshot) bool { return n.Specs.Listed || n.Specs.ListFault != "" }

// verifyLine returns a ckpt verify command line that repeats the user's question. flags are the flags that locate the
// node, each with a space before it.
func (cmd commands) verifyLine(flags string) string {
	return "sudo ckpt verify" + flags + cmd.questionFlags()
}

// questionFlags returns the user's --kubelet, --strict and --set, each with a space before it.
func (cmd commands) questionFlags() (flags string) {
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
	return flags + setFlags(cmd.Settings)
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

// fix returns the action that runs ckpt fix with flags, each of which has a space before it. The command normally
// repeats the flags that locate the node's files. It leaves them out, and is meant for the node itself, in two cases:
// if ckpt reads a copy of the files, or if needsNode says that the fix needs to see the live node.
func (cmd commands) fix(flags string, needsNode bool) Action {
	if runsHere := !cmd.isCopy() && !needsNode; runsHere {
		a := Action{Kind: RunFix, fixLine: "ckpt fix" + cmd.Flags + flags, runsOnNode: cmd.isOnNode(), withoutSudo: cmd.withoutSudo}
		return a.completedBy(cmd.commandHere)
	}
	a := Action{Kind: RunFix, fixLine: "ckpt fix" + cmd.PortableFlags + flags, runsOnNode: true}
	if !cmd.Several { // in an answer about several nodes, "on the node" goes without saying
		a.where = onNode
	}
	return a.completedBy(cmd.commandOnNode)
}

// completedBy returns a copy of a ckpt fix action with Command, Run and Text filled in from its bare command line,
// fixLine. addPodList returns a command line with the list of pods added, if there is one.
func (a Action) completedBy(addPodList func(command string) string) Action {
	a.Command, a.Run = addPodList(a.fixLine), addPodList("sudo "+a.fixLine)
	if a.withoutSudo {
		a.Run = a.Command
	}
	a.Text = a.where + a.Run
	return a
}

// withPodList returns a copy of a ckpt fix action in which kubectl pipes the pods of the node n into the command. The
// copy does not have --allow-loss.
func (a Action) withPodList(n *node.Snapshot) Action {
	a.AllowLoss = false
	// completedBy builds the command again from a.fixLine, which never has --allow-loss.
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

// statePath returns the path of a file in the kubelet's directory, quoted for a shell command. It is normally the path
// by which this process reaches the file. If ckpt reads a copy, the command will run on the node, so it is the node's
// own path.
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
