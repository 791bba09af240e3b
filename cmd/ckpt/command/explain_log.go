package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/host/unpack"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/logscan"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// scanLog searches blob, a file or its start, for known messages. It returns nil if blob is no log, as for an archive
// or a state file.
func scanLog(blob []byte) *logscan.Report {
	text := charset.Decode(blob)
	switch sniff.Guess(text) {
	case sniff.Text, sniff.JSON, sniff.YAML, sniff.HTML, sniff.XML: // any kind of text may be a log
	case sniff.Binary, sniff.LeadingNULs: // a log may have control characters, and zeros after a power cut
	default:
		return nil
	}
	found, _ := logscan.Read(bytes.NewReader(text)) // reading from memory cannot fail
	if !found.IsLog {
		return nil
	}
	return found
}

// readLog reads the log at path to its end, compressed or not, and returns the messages in it that ckpt knows.
//
// It returns nil and no error if the input is anything but a pure log, such as a state file, with or without lines of a
// log around it. The caller then reads the input again in another way. To allow that for a pipe, readLog puts
// back the bytes that it has read.
//
// With anyText, a text counts as a log even if it is empty, or does not look like a log.
func (o *explainOptions) readLog(cmd *cobra.Command, path string, anyText bool) (*logscan.Report, error) {
	var in io.Reader
	pipe := pipesOf(cmd)[path]
	if pipe != nil {
		const patience = 3 * time.Second
		reminder := time.AfterFunc(patience, func() {
			printNote(cmd, "waiting for the end of "+report.DisplayName(path)+"; press Ctrl-C for an answer about the log so far")
		})
		defer reminder.Stop()
		in = untilInterrupt{pipe}
	} else {
		file, err := o.openLog(cmd, path)
		if file == nil { // if err is nil too, the caller tries path as a state file and reports the failure then
			return nil, err
		}
		defer file.Close()
		in = &cancellableReader{ctx: cmd.Context(), r: file}
	}
	// The start of the input shows whether it is a log. The search for pasted state files takes up to paste.MaxSize
	// bytes. One more byte is read, so that the search skips a longer input instead of taking its start for all of it.
	head, err := io.ReadAll(io.LimitReader(in, paste.MaxSize+1))
	if err != nil {
		return nil, err
	}
	isEmptyPipe := pipe != nil && len(head) == 0 // as after a grep that found no line
	countsAsLog := isEmptyPipe || isLogWithoutStateFile(path, head, anyText)
	if !countsAsLog {
		if pipe != nil {
			pipe.Unread(head)
		}
		return nil, nil
	}
	text, err := unpack.Decompress(io.MultiReader(bytes.NewReader(head), in))
	if err != nil {
		return nil, err
	}
	return logscan.Read(charset.NewReader(text))
}

// untilInterrupt is a reader that treats Ctrl-C as the end of the input. The output of journalctl -f has no other end.
type untilInterrupt struct{ io.Reader }

// Read reads from the wrapped reader, and reports an interrupt (Ctrl-C) as the normal end of the input.
func (r untilInterrupt) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if errors.Is(err, context.Canceled) {
		err = io.EOF
	}
	return n, err
}

// openLog opens the file at path below --root. If it is missing there, path is tried without --root, because people
// save a log beside the copy of a node, as in: ckpt explain --root node-07 kubelet.log.
//
// If the file cannot be opened, openLog normally returns nil and no error. The caller then tries path as a state file
// below --root, and reports the failure there. But if the file outside --root may not be read, that later attempt would
// call it missing. So openLog returns this one error itself.
func (o *explainOptions) openLog(cmd *cobra.Command, path string) (input.File, error) {
	file, err := o.newReader(cmd).Open(path)
	if err == nil {
		return file, nil
	}
	isMissingBelowRoot := o.root != "" && input.ReasonOf(err) == input.Missing
	if !isMissingBelowRoot {
		return nil, nil
	}
	file, err = host.NewFileReader("" /* root */, nil /* pipes */).Open(path)
	switch {
	case err == nil:
		return file, nil
	case input.ReasonOf(err) == input.Permission:
		return nil, err
	}
	return nil, nil
}

// isLogWithoutStateFile reports whether the file at path is to be explained as a log. Any text counts if it has a known
// message of the kubelet, even a ticket that only quotes one. But it must have no state file in it, not even a truncated one.
//
// start is the first few MiB of the file, or all of a smaller file. If it is compressed, only the first input.HeadSize
// bytes of its text are examined.
func isLogWithoutStateFile(path string, start []byte, anyText bool) bool {
	text := start
	if sniff.Guess(start).IsPacked() {
		unpacked, err := unpack.Decompress(bytes.NewReader(start))
		if err != nil {
			return false
		}
		text, _ = io.ReadAll(io.LimitReader(unpacked, input.HeadSize)) // a truncated archive still yields its start
	}
	judged := judgement.Of(text, judgement.Question{Name: path})
	if judged.Verdict.Kind != kubelet.Unknown || judged.Readable != nil {
		return false
	}
	isConfig := finding.First(judged.Verdict.Findings, finding.KubeletConfig) != nil
	if anyText && !isConfig && slices.Contains([]sniff.Kind{sniff.Empty, sniff.Text, sniff.YAML}, sniff.Guess(charset.Decode(text))) {
		return true
	}
	// Most logs are recognised by their first lines, which saves scanning all of the text.
	firstLines := text[:min(len(text), input.HeadSize)]
	return scanLog(firstLines) != nil || scanLog(text) != nil
}

// explainIfLog handles ckpt explain if paths are one or more logs, and at most one node. The logs are explained
// together with that node, or with this machine's node if paths name none.
//
// handled is true if the command is finished, with an answer or an error. If it is false, no answer was printed, and
// the caller must explain paths as a node or as state files.
func (o *explainOptions) explainIfLog(cmd *cobra.Command, paths []string) (handled bool, err error) {
	if o.hasSingleFileFlags() { // --kind and --policy say that the paths are state files
		return false, nil
	}
	logs, notLogs, err := o.readLogs(cmd, paths, false /* anyText */)
	if err == nil && o.hasNodeAndMore(cmd, notLogs) { // the user then means the other paths as logs, whatever they look like
		var texts []report.File
		texts, notLogs, err = o.readLogs(cmd, notLogs, true /* anyText */)
		logs = append(logs, texts...)
	}
	if err != nil {
		return true, err
	}
	if logs == nil {
		return false, nil
	}
	hasLogFromPipe := slices.ContainsFunc(logs, func(f report.File) bool { return pipesOf(cmd)[f.Name] != nil })
	if hasLogFromPipe { // Ctrl-C may have ended the input, and must not cancel the answer too
		cmd.SetContext(context.WithoutCancel(cmd.Context()))
	}
	place, err := o.oneNodeIn(cmd, notLogs)
	switch {
	case err != nil:
		return true, err
	case place != nil:
		return true, o.explainLogs(cmd, logs, *place)
	case hasLogFromPipe: // the caller could not read that log again
		notANode := notLogs[len(notLogs)-1] // notLogs is not empty: without paths, oneNodeIn returns this machine's node
		return true, fmt.Errorf("with a log from a pipe, %q must be the directory or archive of one node", notANode)
	}
	return false, nil
}

// readLogs reads the logs among paths, and returns the other paths as notLogs. For anyText, see readLog.
func (o *explainOptions) readLogs(cmd *cobra.Command, paths []string, anyText bool) (logs []report.File, notLogs []string, err error) {
	for i, path := range paths {
		if len(notLogs) > 1 { // only one of them could be the node, so there is no need to read on
			return logs, append(notLogs, paths[i:]...), nil
		}
		log, err := o.readLog(cmd, path, anyText)
		if err != nil {
			return nil, nil, asUndecided(fmt.Errorf("%s: %w", termtext.Sanitize(report.DisplayName(path)), err))
		}
		if log == nil {
			notLogs = append(notLogs, path)
			continue
		}
		notAStateFile := kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateOther}
		logs = append(logs, report.File{Name: path, Log: log, Verdict: notAStateFile})
	}
	return logs, notLogs, nil
}

// hasNodeAndMore reports whether the user has named a node and some other path. With --root, any path that does not exist below
// that directory counts as the other path.
func (o *explainOptions) hasNodeAndMore(cmd *cobra.Command, paths []string) bool {
	return slices.ContainsFunc(paths, func(path string) bool {
		if o.root != "" {
			if _, err := o.newReader(cmd).Stat(path); input.IsAbsent(err) {
				return true
			}
		}
		return len(paths) > 1 && host.FindPlaces(host.Options{Root: o.root}, pipesOf(cmd), []string{path}) != nil
	})
}

// explainLogs prints what the messages of logs mean, followed by the answer for the node at place.
//
// If that node cannot be read, the logs are explained alone, and a note says why. There is no note if this machine has
// no kubelet at all, because it is normal to look at a log on a laptop.
func (o *explainOptions) explainLogs(cmd *cobra.Command, logs []report.File, place host.Options) error {
	if o.who.Asked() {
		return errors.New("--cpu, --numa and --pod need a node or a state file, not a log")
	}
	explained, nodeOutcome, nodeErr := o.readNodeToExplain(cmd, place)
	if nodeErr == nil {
		return o.printLogs(cmd, logs, &explained, nodeOutcome)
	}
	if isUsageError(nodeErr) || cmd.Context().Err() != nil {
		return nodeErr
	}
	err := o.printLogs(cmd, logs, nil /* explained */, assess.Unknown)
	isThisMachine := place.Root == "" && place.Archive == nil
	noKubeletHere := isThisMachine && errors.Is(nodeErr, host.ErrNoKubelet)
	if !noKubeletHere {
		printError(cmd, fmt.Errorf("the node was not checked: %w", nodeErr))
	}
	return err
}

// printLogs prints what the messages of one or more logs mean. Its error carries the exit code. explained and
// nodeOutcome describe the node of the logs. If no node was checked, explained is nil and nodeOutcome is ignored.
func (o *explainOptions) printLogs(
	cmd *cobra.Command, logs []report.File, explained *report.Explained, nodeOutcome assess.Outcome,
) error {
	hasNode := explained != nil
	if hasNode { // the node's answer is printed once, after the last log
		logs[len(logs)-1].LogNode = explained
	}
	show := o.fileOptions(cmd, judgement.Question{})
	show.Content = true
	out, err := o.newPrinter(cmd.OutOrStdout(), show)
	if err != nil {
		return err
	}
	code := assess.Good
	for _, file := range logs {
		outcome := report.LogOutcome(file.Log)
		if hasNode {
			// A message that a pod had to wait is out of date if the pod runs now.
			file.Log.ResolveBy(func(pod string) bool { return runsOn(explained.Node, pod) })
			file.Log.ReopenRefusals(explained.RefusesManifest)
			outcome = report.LogOutcomeOn(file.Log, nodeOutcome)
		}
		code = assess.Worse(code, outcome)
		err = errors.Join(err, out.File(file))
	}
	err = errors.Join(err, out.Close())
	return exitAfterWrite(code, err)
}

// runsOn reports whether the pod called name, given as NAMESPACE/NAME, has a running container on node n and no
// container that waits for a restart.
func runsOn(n *node.Snapshot, name string) bool {
	if n == nil || n.Running == nil {
		return false
	}
	return slices.ContainsFunc(n.Running.AllPods(), func(p running.Pod) bool {
		runs := slices.ContainsFunc(p.Containers, func(c running.Container) bool { return c.Runs })
		crashes := slices.ContainsFunc(p.Containers, func(c running.Container) bool { return c.Crashes })
		return n.PodName(p.UID) == name && runs && !crashes
	})
}
