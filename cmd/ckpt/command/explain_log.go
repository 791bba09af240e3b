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

// scanLog returns what blob, a file or its start, says as a log; nil if it is none.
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

// isOnlyALog reports whether a file that starts with head is a log, without a state file in it.
func isOnlyALog(path string, head []byte) bool {
	if judgeBytes(path, head, kubelet.Options{}).Kind != kubelet.Unknown || readablePart(head) != nil {
		return false
	}
	// A log shows itself in its first lines, unless it is a page of prose with a message somewhere.
	return scanLog(head[:min(len(head), input.HeadSize)]) != nil || scanLog(head) != nil
}

// explainIfLog explains paths if one is a log, and a second, if any, its node.
func (o *explainOptions) explainIfLog(cmd *cobra.Command, env Env, paths []string) (isLog bool, err error) {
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
			place, err = onlyNode(cmd, o.root, paths[1-i])
		}
		if err == nil && place == nil && path == input.Stdin {
			err = fmt.Errorf("beside a log on standard input, %q must be a node's directory or archive", paths[1-i])
		}
		if err != nil || place == nil { // without a node, each is explained as a single file
			return err != nil, err
		}
		return true, o.explainLog(cmd, env, report.File{Name: path, Log: found}, *place)
	}
	return false, nil
}

// explainLog says what the messages of a log mean, and goes on to the node at place, if a kubelet is there.
func (o *explainOptions) explainLog(cmd *cobra.Command, env Env, f report.File, place host.Options) error {
	if o.who.Asked() {
		return errors.New("--cpu, --numa and --pod ask about a node or a state file, not a log")
	}
	f.Verdict = kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateOther}
	code := report.LogOutcome(f.Log)
	node, outcome, err := o.readExplained(cmd, env, place)
	isThisMachine := place.Root == "" && place.Archive == nil
	var unreadable *exitError
	switch {
	case err == nil:
		f.LogNode, code = &node, report.LogOutcomeOn(f.Log, outcome)
	case !errors.As(err, &unreadable) || cmd.Context().Err() != nil:
		return err
	case !isThisMachine || !errors.Is(err, host.ErrNoKubelet):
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
