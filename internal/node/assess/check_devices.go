package assess

import (
	"errors"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// returningPodsCheck is for a device file that is lost while no pod runs, as after a boot. Only that file tells a starting
// kubelet which resources are devices. Without it, pods that return before their device plugin start without devices.
type returningPodsCheck struct{ baseCheck }

// podsReturn is the Cause of this check's problem.
const podsReturn problem.Cause = "pods-return"

// find returns a problem if pods that request devices will return. It is only a warning if the pods' requests are unknown,
// or if nothing shows a device plugin. A plugin may have removed its socket when the node was shut down.
func (ch returningPodsCheck) find() []problem.Problem {
	const file = startup.DeviceCheckpoint
	if !ch.Node.Running.Idle() || ch.Node.Only != "" {
		return nil
	}
	row, loss, hadPlugin := ch.lossOfFile()
	if loss == "" {
		return nil
	}
	in := ch.startInput()
	requesting, unknown := in.ReturningPodsWithDevices()
	p := problem.Problem{File: file, Cause: podsReturn, Pods: requesting, Uncertain: true,
		Text: loss + ". Pods that return before their device plugin then get no devices"}
	p.Finding = kubelet.Finding{Code: row.Code, Severity: row.Severity, Path: file, Message: p.Text,
		Hint: ch.command.checkAfterPluginsRegister().Text}
	switch {
	case requesting != nil:
		p.Warning = !hadPlugin
		p.Finding.Message += ". This may affect " + namedPods(ch.Node, requesting)
	case unknown != nil && hadPlugin:
		p.Warning = true
	default:
		return nil
	}
	return []problem.Problem{p}
}

// lossOfFile says why the starting kubelet will know no resource of a device plugin; loss is "" if it will know some.
// hadPlugin is set if the node shows that it has had a plugin.
func (ch returningPodsCheck) lossOfFile() (row finding.Row, loss string, hadPlugin bool) {
	const file = startup.DeviceCheckpoint
	in := ch.startInput()
	hasSocket := in.PluginSockets == startup.SocketsFound
	isRefusal := func(p problem.Problem) bool {
		return isOneOf(p, finding.DevicesIgnored) && p.Ignored == "" && p.Cause != problem.FileDirectory
	}
	switch {
	case slices.ContainsFunc(ch.startProblems(), isRefusal):
		return finding.DevicesIgnored, "the kubelet cannot read " + file, true
	case in.Discarded[file] != nil:
		return finding.FileMissing, file + " is deleted before the kubelet starts", true
	case in.IsMissing(file):
		return finding.FileMissing, file + " is missing", hasSocket
	case hasSocket && in.DeviceFileIsBlank():
		return finding.EntryMissing, file + " lists no devices", true
	}
	return finding.Row{}, "", false
}

func (ch returningPodsCheck) describe(p problem.Problem) Problem {
	headline := "may start " + podsPhrase(ch.Node, p.Pods) + " without " + words.Plural(len(p.Pods), "its", "their") + " devices"
	if len(p.Pods) > maxNamedPods { // the headline only counts them
		return Problem{headline: headline, cause: p.Finding.Message}
	}
	return Problem{headline: headline, cause: p.Text}
}

// candidates returns a repair of the file if there is one, and then the start with a later check. Keeping the kubelet down
// would not help, because the plugins can register only with a running kubelet.
func (ch returningPodsCheck) candidates(p problem.Problem) (all []candidate) {
	if ch.fixesWithoutLoss(p) {
		all = append(all, candidate{actions: []Action{ch.fixAction(p)}})
	}
	steps := []Action{ch.command.checkAfterPluginsRegister()}
	if !ch.Node.Kubelet.Running || ch.Planned {
		steps = append([]Action{ch.startOrRestart()}, steps...)
	}
	const why = "ckpt cannot prevent this, because a device plugin can register only with a running kubelet"
	return append(all, candidate{actions: steps, note: note{text: why}, letsLossHappen: true})
}

// returningPodsGap returns a gap if pods with extended resources will return to a node without a device file, and it is
// unknown whether the node has a device plugin; otherwise nil.
func (e evidence) returningPodsGap() *gap.Gap {
	lacksPlugin := func(p problem.Problem) bool { return p.Cause == podsReturn && p.Warning && p.Pods != nil }
	if !e.Node.PluginSockets.IsInDoubt() || !slices.ContainsFunc(e.problems(), lacksPlugin) {
		return nil
	}
	why := errors.New("it is unknown whether the node has a device plugin")
	return &gap.Gap{Part: gap.Pods, Err: why, Next: e.command.checkAfterPluginsRegister().Text}
}

// canRewriteDeviceFile reports whether the device file is lost or outdated, and the restart of a device plugin can bring it
// back. A missing file counts only if pods may have devices.
func (ch checker) canRewriteDeviceFile() bool {
	const file = startup.DeviceCheckpoint
	in := ch.startInput()
	_, isDeletedByNode := in.Discarded[file]
	switch {
	case !ch.Node.Kubelet.Running, in.PluginSockets != startup.SocketsFound, in.Only != "":
		return false
	case isDeletedByNode, in.Directories[file]:
		return false
	case in.IsMissing(file):
		requesting, unknown := in.PodsRequestingDevices()
		return len(requesting)+len(unknown) > 0
	case ch.Node.DeviceFileMayBeOlder:
		return in.CompareDevices().Unlisted != nil // a simulated step may have ended the pods
	}
	// A kubelet whose format ckpt does not know would write the same file again.
	return in.IsBroken(file) && badFileCheck{baseCheck{ch}}.unverifiableField(file) == ""
}

// deviceFileGap returns a gap if the device manager's file is missing or blank, and it is unknown whether running pods have
// devices; otherwise nil. The pods' requests alone do not tell, since an extended resource need not be a device.
func (e evidence) deviceFileGap() *gap.Gap {
	const file = startup.DeviceCheckpoint
	in := e.startInput()
	_, isDeletedByNode := in.Discarded[file] // deletedFileCheck reports that
	if isDeletedByNode || in.Only != "" || !in.Running.HasRunningPods() {
		return nil
	}
	// Pods have devices if they request extended resources, and the node has the socket of a device plugin. Each case
	// below knows only one of these two facts.
	requesting, withUnknownRequests := in.PodsRequestingDevices()
	mayHavePlugin := in.PluginSockets.IsInDoubt() && len(requesting) > 0
	showsPlugin := in.PluginSockets == startup.SocketsFound || in.PluginSockets == startup.SocketsSilent
	mayHaveRequests := showsPlugin && len(requesting) == 0 && len(withUnknownRequests) > 0
	mayBeDevices := podsHave(e.Node, requesting, "extended resources") + ", which may be devices"
	var why string
	switch {
	case mayHavePlugin && in.IsMissing(file):
		why = "there is no " + file + ", and " + mayBeDevices
	case mayHavePlugin && in.DeviceFileIsBlank():
		why = file + " lists no devices, and " + mayBeDevices
	case mayHaveRequests && in.IsMissing(file):
		why = "the node has the socket of a plugin, but no " + file + ", so devices in use may be given to other pods"
	default:
		return nil
	}
	next := putBackText(file) + "; otherwise " + e.adviceWithoutBackup()
	switch silent := e.Node.SilentSockets; {
	case e.canRewriteDeviceFile():
		next = inOneLine(e.command.rewriteDeviceFile())
	case mayHaveRequests && in.PluginSockets == startup.SocketsFound && e.mayGetSpecs() && !e.mayLackAPIServer():
		next = "find out which pods have devices: " + e.command.questionWithPodList()
	case mayHavePlugin && e.nodeShowsMore():
		next = e.command.verifyOnNode()
	case silent != nil:
		next = "nothing answers at " + termtext.ShellPath(silent[0]) + ". If its plugin was removed for good, delete that socket and check again. " +
			"If the plugin is still installed, " + next
	case in.PluginSockets == startup.SocketsSilent: // an archive does not name the socket
		next = "a socket does not answer, and ckpt verify on the node names it. If its plugin is still installed, " + next
	}
	return &gap.Gap{Part: gap.Pods, Err: errors.New(why), Next: next}
}
