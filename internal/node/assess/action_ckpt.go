package assess

import (
	"cmp"
	"fmt"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// A ckptCommand is a run of ckpt that an answer suggests.
type ckptCommand struct {
	*Scenario
	place place
	// verb is the subcommand. args are the flags and paths that do not depend on the place, with a space before each.
	verb, args string
	// path is the PATH argument of a command whose place is inNamedDir. It is "" if args name the files.
	path string
	// flags replace those of the user, unless they are nil.
	flags *NodeFlags
	// earlier are the steps that the operator takes before this command.
	earlier []Action
	// precedesSteps is set for an alternative that asks the question again, before any step is taken.
	precedesSteps bool
	// asksForAdvice is set for a ckpt verify on which no start of the kubelet depends.
	asksForAdvice bool
	intro         string // the words before the command in a step
	// freshPodList has kubectl list the pods. Otherwise the command gets a list only if the current command has one.
	freshPodList bool
	allowLoss    bool
	delay        time.Duration // how long to wait before the run
}

// line returns the command as a shell line. If withSudo is set, it has sudo where that is needed.
func (c ckptCommand) line(withSudo bool) string {
	isRemote := c.isRemote(c.place)
	flags := FlagsAfter(*cmp.Or(c.flags, &c.Flags), c.earlier)
	switch {
	case isRemote:
		flags.Local = ""
	case c.place == inNamedDir:
		flags.Local, withSudo = c.Dir.Flags, withSudo && c.Dir.Sudo
	}
	line := "ckpt " + c.verb + flags.String()
	if c.path != "" {
		line += " " + termtext.ShellPath(c.path)
	}
	line += c.args
	if withSudo {
		line = "sudo " + line
	}

	// Without the list of pods, ckpt fix might refuse a repair that the current answer has promised.
	given := c.PodList
	if isRemote && hasPodList(c.Node) {
		given = "-" // the user's file is not on the node
	}
	if pipename.Is(given) && c.mayLackAPIServer() {
		given = ""
	}
	if c.freshPodList {
		given = "-"
	}
	line = RepeatPodList(line, given, c.Node, isRemote || !c.isRemote(inNodeShell))

	if c.allowLoss {
		line += " --allow-loss"
	}
	if c.delay > 0 {
		line = fmt.Sprintf("sleep %.0f && %s", c.delay.Seconds(), line)
	}
	return line
}

// String returns the command for use in a note or a hint. For a step of a solution, see step.
func (c ckptCommand) String() string { return c.where(c.place) + c.line(true /* withSudo */) }

func (c ckptCommand) step() Action { return Action{}.running(c) }

// stepToAsk returns the step that runs ckpt verify for further advice. intro is the text before the command.
func (c ckptCommand) stepToAsk(intro string) Action {
	c.asksForAdvice, c.intro = true, intro
	return c.step()
}

// running returns a copy of the action that runs c.
func (a Action) running(c ckptCommand) Action {
	a.ckpt, a.Kind, a.AllowLoss = &c, Manual, c.allowLoss
	a.Run = c.line(true /* withSudo */)
	a.Text = c.whereToStep(c.place) + c.intro + a.Run
	if c.verb == "fix" {
		a.Kind, a.Command = RunFix, c.line(false /* withSudo */)
	}
	return a
}

// withPodList returns a copy of a run of ckpt, into which kubectl pipes the node's pods.
func (a Action) withPodList() Action {
	c := *a.ckpt
	c.freshPodList = true
	return a.running(c)
}

func (a Action) allowingLoss() Action {
	c := *a.ckpt
	c.allowLoss = true
	return a.running(c)
}

// inNamedDir returns a copy of a ckpt fix action that works on path, and not on the node that it was copied from.
func (a Action) inNamedDir(path string) Action {
	c := *a.ckpt
	c.place, c.path, c.args = inNamedDir, path, commands{c.Scenario}.releaseFlag()
	return a.running(c)
}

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
	return !n.IsTalos() && n.Distribution != "Bottlerocket"
}

// RepeatPodList adds to a ckpt command the same list of pods that the current run got. given is the value of --pods in
// the current run: a file, a pipe, or "" for none. A pipe can be read only once, so in its place
// kubectl supplies the list again; n and runsOnNode are then as for [WithPodList].
func RepeatPodList(command, given string, n *node.Snapshot, runsOnNode bool) string {
	switch {
	case given == "":
		return command
	case pipename.Is(given):
		return WithPodList(command, n, runsOnNode)
	}
	return command + " --pods " + termtext.ShellPath(given)
}
