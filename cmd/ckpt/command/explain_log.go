package command

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/node/logscan"
	"github.com/kubeckpt/ckpt/internal/text/charset"
)

// scanLog searches blob, a file or its start, for known messages. It returns nil if blob is no log, as for an archive
// or a state file.
func scanLog(blob []byte) *logscan.Report {
	text := charset.Decode(blob)
	switch sniff.Guess(text) {
	case sniff.Text, sniff.JSON, sniff.YAML, sniff.HTML, sniff.XML:
	case sniff.Binary, sniff.LeadingNULs: // a log may have control characters, and zeros after a power cut
	default:
		return nil
	}
	found, _ := logscan.Read(bytes.NewReader(text)) // which cannot fail
	if !found.IsLog {
		return nil
	}
	return found
}

// readLog reads the log at path to its end. It returns nil if the path is something else, such as a state file that
// was pasted with lines of a log; standard input is then still at its start.
func (o *explainOptions) readLog(cmd *cobra.Command, path string) (*logscan.Report, error) {
	in := cmd.InOrStdin()
	if path != input.Stdin {
		file, err := o.openLog(cmd, path)
		if err != nil {
			return nil, nil // whoever reads it next says why
		}
		defer file.Close()
		in = file
	}
	head, err := io.ReadAll(io.LimitReader(in, paste.MaxSize+1))
	if err != nil {
		return nil, asUndecided(fmt.Errorf("%s: %w", report.DisplayName(path), err))
	}
	whole := io.MultiReader(bytes.NewReader(head), in)
	if path == input.Stdin {
		cmd.SetIn(whole)
	}
	if !isOnlyALog(path, head) {
		return nil, nil
	}
	found, err := logscan.Read(&cancellableReader{cmd.Context(), charset.NewReader(whole)})
	if err != nil {
		return nil, asUndecided(fmt.Errorf("%s: %w", report.DisplayName(path), err))
	}
	return found, nil
}

// openLog opens a file below --root or else outside it, since people save a log beside the copy of its node.
func (o *explainOptions) openLog(cmd *cobra.Command, path string) (input.File, error) {
	file, err := o.newReader(cmd).Open(path)
	if why := (*input.Error)(nil); errors.As(err, &why) && why.Reason == input.Missing {
		return host.NewFileReader("", nil).Open(path)
	}
	return file, err
}

// isOnlyALog reports whether a file that starts with head is a log, and has neither a state file nor a readable part
// of one in it.
func isOnlyALog(path string, head []byte) bool {
	if judgeBytes(path, head, kubelet.Options{}).Kind != kubelet.Unknown || readablePart(head) != nil {
		return false
	}
	// A log shows itself in its first lines, unless it is a page of prose with a message somewhere.
	return scanLog(head[:min(len(head), input.HeadSize)]) != nil || scanLog(head) != nil
}

// explainIfLog explains a log if paths are a log alone, or a log and a node in either order; a log alone is explained
// with this node. For other paths, or with --kind or --policy, it prints nothing and returns false. handled is true
// whenever there is an error.
func (o *explainOptions) explainIfLog(cmd *cobra.Command, env Env, paths []string) (handled bool, err error) {
	if len(paths) > 2 || o.kind+o.policy != "" {
		return false, nil
	}
	for i, path := range paths {
		found, err := o.readLog(cmd, path)
		if err != nil {
			return true, err
		}
		if found == nil {
			continue
		}
		place := &host.Options{Root: o.root}
		if len(paths) == 2 {
			other := paths[1-i]
			place, err = onlyNode(cmd, o.root, other)
			switch {
			case err != nil:
				return true, err
			case place == nil && path == input.Stdin:
				return true, fmt.Errorf("beside a log on standard input, %q must be a node's directory or archive", other)
			case place == nil: // each is explained as a single file
				return false, nil
			}
		}
		return true, o.explainLog(cmd, env, report.File{Name: path, Log: found}, *place)
	}
	return false, nil
}

// explainLog prints what the messages of the log f mean, followed by the answer for the node at place. If that node
// cannot be read, the log is explained alone, with a note unless this machine simply has no kubelet.
func (o *explainOptions) explainLog(cmd *cobra.Command, env Env, f report.File, place host.Options) error {
	if o.who.Asked() {
		return errors.New("--cpu, --numa and --pod ask about a node or a state file, not a log")
	}
	f.Verdict = kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateOther}
	code := report.LogOutcome(f.Log)
	node, outcome, err := o.readNodeToExplain(cmd, env, place)
	isThisMachine := place.Root == "" && place.Archive == nil
	noKubeletHere := isThisMachine && errors.Is(err, host.ErrNoKubelet)
	var unreadable *exitError
	switch {
	case err == nil:
		f.LogNode, code = &node, report.LogOutcomeOn(f.Log, outcome)
	case !errors.As(err, &unreadable) || cmd.Context().Err() != nil: // wrong usage, or an interrupt
		return err
	case !noKubeletHere:
		defer printNote(cmd, "the node was not checked: "+err.Error())
	}
	show := o.fileOptions(cmd, env, nil)
	show.Content = true
	p, err := o.newPrinter(cmd.OutOrStdout(), show)
	if err != nil {
		return err
	}
	if err := errors.Join(p.File(f), p.Close()); err != nil {
		return asUndecided(err)
	}
	return exitWith(int(code))
}
