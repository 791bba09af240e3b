package command

import (
	"cmp"
	"errors"
	"iter"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// verifyFiles prints a verdict for each of the files. A file in a node's kubelet directory is judged as part of that
// node. The error carries the worst exit code.
func (o *verifyOptions) verifyFiles(cmd *cobra.Command, found host.SingleFiles, format report.Format) (err error) {
	paths := found.Paths
	nodes := &fileNodes{o: o, cmd: cmd, cache: new(host.Cache)}
	flags, err := nodes.flagsForFiles(paths)
	if err != nil {
		return err
	}
	defer nodes.noteWhatWasNotChecked()
	// The answer for one file on its node reads like the node's own, without the file's name before it.
	if format == report.Text && len(paths) == 1 {
		result, err := nodes.assessFile(paths[0])
		if err != nil {
			return err
		}
		if result != nil {
			err = report.WriteNode(cmd.OutOrStdout(), format, o.nodeAnswer(cmd, result), o.reportOptions())
			return exitAfterWrite(result.Outcome, err)
		}
	}
	reader := o.newReader(cmd)
	question, err := nodes.question(flags, reader, paths)
	if err != nil {
		return err
	}
	show := o.fileOptions(cmd, question)
	show.Strict = o.strict
	out := cmd.OutOrStdout()
	if o.env.Columns == 0 { // a pipe or a file is faster with a few large writes than with one for each verdict
		buffered := newDelayed(out)
		defer func() {
			if writeErr := buffered.close(); writeErr != nil {
				err = asUndecided(writeErr)
			}
		}()
		out = buffered
	}
	verdicts, err := report.NewPrinter(out, format, show)
	if err != nil {
		return err
	}
	how := judgeOptions{question: question, strict: o.strict, onNode: nodes.assessFile, wholeNodes: nodes.notGood(found)}
	if format != report.Prom && format != report.NPD { // these show neither a cause nor a fix
		how.search = searchWithin(cmd.Context(), o.patience(), kubelet.Hints{})
	}
	return o.judgeAll(cmd, reader, paths, verdicts, how)
}

// judgeOptions say how files are judged.
type judgeOptions struct {
	question judgement.Question // without a name and a search
	// search looks for the cause of a file's damage. It may be nil.
	search judgement.Search
	strict bool // a warning makes a file bad
	// explains is set by ckpt explain. Every damaged file is then searched, and a log is scanned in full.
	explains bool
	// judgeLogs gives exit code 1 to a log that shows a fault.
	judgeLogs bool
	// onNode assesses a file as part of its node. If it is nil, every file is judged alone.
	onNode func(name string) (*assess.Result, error)
	// wholeNodes yields the answers that are printed after those for the files.
	wholeNodes iter.Seq2[report.File, error]
}

// maxFailedSearches limits the searches that find no repair in one ckpt verify. Such a search
// tries every edit, which may take seconds.
const maxFailedSearches = 20

// judgeAll judges the files at paths, including those within directories, and prints each with p as soon as it is
// judged. Its error carries the worst exit code of any file.
func (o *console) judgeAll(cmd *cobra.Command, r *input.Reader, paths []string, p printer, how judgeOptions) error {
	code := assess.Good
	status := newProgress(o.env, "files", fractionDone(r.Expand(paths)))
	failedSearches := 0
	var failure error
	for item, err := range inOrder(cmd.Context(), r.Expand(paths), workerCount(), how.judgeItem) {
		f := item.file
		// The searches run one by one. That bounds their memory, and makes it predictable which files are searched.
		if err == nil && item.toSearch != nil && (failedSearches < maxFailedSearches || how.explains) {
			f = how.judgeContent(f.Name, item.toSearch, f.OnNode, how.search)
			if len(f.Explanations) > 0 && f.Fix.Steps == nil {
				failedSearches++
			}
			err = cmd.Context().Err()
		}
		if err != nil {
			failure = err // returned only after p is closed, so that JSON output stays valid
			break
		}
		code = assess.Worse(code, f.Outcome(how.strict))
		logShowsFault := f.Log != nil && report.LogOutcome(f.Log) == assess.Bad
		if how.judgeLogs && logShowsFault {
			code = exitBad
		}
		status.clearLine()
		if err := p.File(f); err != nil {
			return asUndecided(err)
		}
		status.advance()
	}
	status.clearLine()
	if failure == nil {
		for f, err := range how.wholeNodes {
			if err != nil {
				failure = err
				break
			}
			code = assess.Worse(code, f.Outcome(how.strict))
			if err := p.File(f); err != nil {
				return asUndecided(err)
			}
		}
	}
	if err := p.Close(); err != nil {
		return asUndecided(err)
	}
	return cmp.Or(failure, exitWith(code))
}

// judgedItem is a file that was judged without a search. toSearch has its bytes if a search may find out more.
type judgedItem struct {
	file     report.File
	toSearch []byte
}

// judgeItem reads one file and judges it, on its node if it has one. A read error is recorded in the result.
func (how judgeOptions) judgeItem(w *worker, item input.Item) judgedItem {
	content, err := item.Load(w.buf)
	w.buf = content.Bytes // the worker reuses the buffer for its next file
	var onNode *assess.Result
	if (err == nil || input.IsAbsent(err)) && how.onNode != nil {
		var nodeErr error
		onNode, nodeErr = how.onNode(item.Name)
		err = cmp.Or(nodeErr, err)
	}
	if err != nil {
		f := report.File{Name: item.Name, OnNode: onNode}
		f.Verdict, f.Failure = unreadableVerdict(item.Name, err, how.question.Options)
		// If the file is too large, content still has its start. That is enough to say that the file is a log, but not to
		// draw conclusions from the log.
		if !how.judgeLogs {
			f.Log = scanLog(content.Bytes)
		}
		return judgedItem{file: f}
	}
	result := judgedItem{file: how.judgeContent(item.Name, content.Bytes, onNode, nil /* search */)}
	if result.file.NeedsSearch && how.search != nil && (onNode == nil || how.explains) {
		result.toSearch, w.buf = orEmpty(content.Bytes), nil
	}
	return result
}

// judgeContent judges the bytes of the named file. onNode is the answer of the file's node, or nil.
func (how judgeOptions) judgeContent(name string, blob []byte, onNode *assess.Result, search judgement.Search) report.File {
	q := how.question
	q.Name, q.Search = name, search
	if onNode != nil { // the node's answer covers --set and the other flags
		q.Policies, q.Unchecked = nil, nil
	}
	judged := judgement.Of(blob, q)
	f := reportOfFile(judged, blob)
	f.OnNode = onNode

	// Text that is no state file may be a log, and a pasted file may come with lines of a log.
	isUnrecognised := f.Verdict.Kind == kubelet.Unknown && f.Driver == nil && f.StateFile == nil
	switch {
	case how.explains && (isUnrecognised || f.Pasted != nil || f.Readable != nil):
		f.Log = scanLog(blob)
	case isUnrecognised: // the start is enough to recognise a log
		f.Log = scanLog(blob[:min(len(blob), input.HeadSize)])
	}
	if isUnrecognised && f.Log != nil && len(f.Verdict.Findings) > 0 {
		f.Verdict.Findings[0].Hint = "the file is a log or a list of events; run ckpt explain"
	}
	return f
}

// reportOfFile converts the judgement of blob to the form that package report prints.
func reportOfFile(judged judgement.File, blob []byte) report.File {
	f := report.File{Name: judged.Name, Driver: judged.Driver, Explanations: judged.Explanations, Readable: judged.Readable}
	if judged.IsProgramState {
		f.CheckState(blob) // lists the file's versions
	}
	f.Verdict = judged.Verdict
	f.Details = judged.Details
	for _, inner := range judged.Pasted {
		f.Pasted = append(f.Pasted, reportOfFile(inner, nil))
	}
	return f
}

// unreadableVerdict returns the verdict of a file that could not be read, and the reason.
func unreadableVerdict(name string, err error, opts kubelet.Options) (kubelet.Verdict, *report.Failure) {
	v := kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateUnreadable}
	fail := &report.Failure{Reason: string(input.IO), Message: err.Error()}
	if e, ok := errors.AsType[*input.Error](err); ok {
		fail.Reason, fail.Message = string(e.Reason), e.Message
		switch e.Reason {
		case input.Missing, input.DanglingLink:
			v.State = kubelet.StateMissing
		case input.Directory, input.NoFiles:
			// A directory may have taken the place of a state file. Its name then shows which kind of file the kubelet expects.
			opts.FileName = name
			v = kubelet.JudgeDirectory(opts)
		}
	}
	return v, fail
}
