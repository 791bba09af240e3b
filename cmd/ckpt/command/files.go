package command

import (
	"bytes"
	"errors"
	"iter"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// rootFlag is --root, below which a command reads its paths.
type rootFlag struct {
	root string
}

func (o *rootFlag) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.root, "root", "", "read the node's files below `DIR`, such as /host")
}

// newReader returns a reader of state files below --root, for which "-" is the command's standard input.
func (o *rootFlag) newReader(cmd *cobra.Command) *input.Reader {
	return host.NewFileReader(o.root, cmd.InOrStdin())
}

// readBytes returns the bytes of one file below --root, or of standard input for "-".
func (o *rootFlag) readBytes(cmd *cobra.Command, path string) ([]byte, error) {
	r := o.newReader(cmd)
	r.Known = nil            // Known lists the files to look for in a directory, but path must be a file
	if path == input.Stdin { // ReadFile cannot read standard input, but Expand yields it as its only item
		for item := range r.Expand([]string{path}) {
			c, err := item.Load(nil)
			return c.Bytes, err
		}
	}
	c, err := r.ReadFile(path, nil)
	return c.Bytes, err
}

// printer prints the results for files, one after the other. Close prints whatever has to wait for the last file.
type printer interface {
	File(report.File) error
	Close() error
}

// judgeOptions say how files are judged.
type judgeOptions struct {
	opts   kubelet.Options
	strict bool // a warning makes a file bad
	// settings say what flags such as --set and --machine mean for a file that is judged without its node.
	settings fileSettings
	// judgeLogs is set by ckpt explain. A log is then scanned in full, and gives exit code 1 if it shows a fault.
	// Without judgeLogs, a log is only recognised, so that the answer can say that it is not a state file.
	judgeLogs bool
	// onNode assesses a file as part of its node. If it is nil, every file is judged alone.
	onNode func(name string) (*assess.Result, error)
	// diagnose searches for the cause of a file's damage. If it is nil, there is no search.
	diagnose diagnoser
	// findPasted looks for state files within pasted text. It needs diagnose.
	findPasted bool
	// showSecrets leaves the checkpoints of drivers unmasked.
	showSecrets bool
}

// judgeItem reads one file and returns all that is to be printed about it: its verdict and, if the options ask for
// them, its node's answer and a diagnosis. A read error is recorded in the result.
func (how judgeOptions) judgeItem(w *worker, item input.Item) report.File {
	content, err := item.Load(w.buf)
	w.buf = content.Bytes // the worker reuses the buffer for its next file
	f := report.File{Name: item.Name}
	if err == nil && how.onNode != nil {
		f.OnNode, err = how.onNode(item.Name)
	}
	if err != nil {
		f.Verdict, f.Failure = unreadableVerdict(item.Name, err, how.opts)
		// If the file is too large, content still has its start. That is enough for ckpt verify to say that the file is a
		// log. ckpt explain, which sets judgeLogs, must not draw conclusions from a part of a log.
		if !how.judgeLogs {
			f.Log = scanLog(content.Bytes)
		}
		return f
	}
	how.judgeContent(&f, content.Bytes)
	return f
}

// judgeContent judges blob, the content of f, and stores all results in f. It first reads blob as a state file of the
// kubelet. If it is not one, it tries blob as the file of another program, and then as a log. If the options ask for
// it, judgeContent also searches for the cause of any damage, and for state files within pasted text.
func (how judgeOptions) judgeContent(f *report.File, blob []byte) {
	f.Verdict = judgeBytes(f.Name, blob, how.opts)
	// --set can give one policy for the CPU manager and another for the memory manager. Only now is it known which of
	// them applies, so the file is judged again. For a file on its node, the node's assessment applies --set instead.
	if policy := how.settings.policies[f.Verdict.Kind]; policy != "" && f.OnNode == nil {
		how.opts.Policy = policy
		f.Verdict = judgeBytes(f.Name, blob, how.opts)
	}
	recogniseMistake(&f.Verdict, f.Name, blob)
	if f.Verdict.Kind == kubelet.Unknown {
		how.recogniseDriver(f, blob)
		f.CheckState(blob) // also for a driver's file, since a driver may write its checkpoint with a checkpoint.State
	} else if how.mayBeProgramState(*f) {
		relabelProgramState(f, blob)
	}
	isLibraryFile := f.StateFile != nil // another program has written the file with ckpt's checkpoint library
	if f.Verdict.Kind == kubelet.Unknown && f.Driver == nil && !isLibraryFile {
		how.addLog(f, blob)
	}
	if how.diagnose != nil && !isLibraryFile && isWorthDiagnosing(f.Verdict, blob) {
		f.Explanations = how.diagnose(f.Name, blob)
	}
	if how.findPasted && !isLibraryFile {
		how.addPasted(f, blob)
	}
	how.settings.reportUnchecked(f)
}

// isWorthDiagnosing reports whether to search for damage in blob, whose verdict is v. A flawless file needs no search.
// Nor does plain text that starts with "[", as a shell prompt may: the search would take it for a damaged JSON array.
func isWorthDiagnosing(v kubelet.Verdict, blob []byte) bool {
	isFlawless := v.State == kubelet.StateOK && len(v.Findings) == 0
	isBracketedText := v.Kind == kubelet.Unknown && bytes.HasPrefix(blob, []byte("[")) && sniff.Guess(blob) == sniff.Text
	return !isFlawless && !isBracketedText
}

// recogniseDriver sets f.Driver if blob, the content of f, is the checkpoint of a DRA driver. It then drops the findings
// that came from reading blob as a kubelet's file.
func (how judgeOptions) recogniseDriver(f *report.File, blob []byte) {
	f.Driver = dradriver.Read(blob)
	if f.Driver == nil {
		return
	}
	f.Verdict.Findings = nil
	if !how.showSecrets {
		*f.Driver = f.Driver.Masked()
	}
}

// relabelProgramState checks whether another program has written blob with the library type checkpoint.State. Such a file
// can have the same JSON fields as a kubelet's file, so f may have been taken for one. In that case, relabelProgramState
// sets f.StateFile and corrects the verdict.
func relabelProgramState(f *report.File, blob []byte) {
	f.CheckState(blob)
	if f.StateFile != nil { // CheckState has replaced the findings; keep its findings, and reset the rest of the verdict
		f.Verdict = kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateOther, Findings: f.Verdict.Findings}
	}
}

// mayBeProgramState reports whether f, which looks like a kubelet's file, may really belong to another program.
// Programs can store their own state with this module's type checkpoint.State, and such a file can have the same JSON
// fields as a kubelet's. It must not be reported as a broken kubelet's file.
//
// There is doubt only if f has findings, and its kind was guessed from the content alone, without --kind, a node or a
// well-known file name.
func (how judgeOptions) mayBeProgramState(f report.File) bool {
	kindWasGuessed := how.opts.Kind == "" && f.OnNode == nil && kubelet.KindOfName(f.Name) == ""
	return kindWasGuessed && len(f.Verdict.Findings) > 0
}

// addLog checks whether blob, the content of f, is a log. If so, it stores the messages that ckpt knows in f.Log, and
// changes the hint of f's first finding to suggest ckpt explain.
//
// ckpt explain sets how.judgeLogs, and needs all messages. ckpt verify only has to recognise a log, so for it only the
// start of blob is scanned.
func (how judgeOptions) addLog(f *report.File, blob []byte) {
	if !how.judgeLogs {
		blob = blob[:min(len(blob), input.HeadSize)]
	}
	f.Log = scanLog(blob)
	if f.Log != nil && len(f.Verdict.Findings) > 0 {
		f.Verdict.Findings[0].Hint = "the file is a log or a list of events; run ckpt explain"
	}
}

// judgeAll judges the files at paths, including those within directories, and prints each with p as soon as it is
// judged. Its error carries the worst exit code of any file.
func (o *console) judgeAll(cmd *cobra.Command, r *input.Reader, paths []string, p printer, how judgeOptions) error {
	how.showSecrets = o.showSecrets
	workers := workerCount()
	if how.diagnose != nil {
		// A diagnosis may print its progress, which must not mix with the output for other files. With one worker, inOrder
		// starts on a file only after the previous file has been printed.
		workers = 1
	}
	code := assess.Good
	status := newProgress(o.env, "files", fractionDone(r.Expand(paths)))
	var interrupted error
	for f, err := range inOrder(cmd.Context(), r.Expand(paths), workers, how.judgeItem) {
		if err != nil {
			interrupted = err // returned only after p is closed, so that JSON output stays valid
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
	if err := p.Close(); err != nil {
		return asUndecided(err)
	}
	if interrupted != nil {
		return interrupted
	}
	return exitWith(code)
}

// fractionDone returns a function for a progress line, which turns a number of finished items into a fraction of all
// items. That needs the total, and counting all items is slow. So the first call of the function starts a goroutine
// that counts them, and the function returns 0 until the count is ready.
func fractionDone(all iter.Seq[input.Item]) func(done int) float64 {
	var total atomic.Int64
	startCounting := sync.OnceFunc(func() {
		go func() {
			n := int64(0)
			for range all {
				n++
			}
			total.Store(n)
		}()
	})
	return func(done int) float64 {
		startCounting()
		if n := total.Load(); n > 0 {
			return float64(done) / float64(n)
		}
		return 0
	}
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

// console is the Env in which a command runs, with --no-color and --show-secrets.
type console struct {
	env         Env
	noColor     bool
	showSecrets bool
}

func (o *console) addFlags(cmd *cobra.Command) {
	o.addColorFlag(cmd)
	showSecretsFlag(cmd, &o.showSecrets)
}

// addColorFlag defines only --no-color, for a command that has no secrets to show.
func (o *console) addColorFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.noColor, "no-color", false, "do not use colours")
}

// reportOptions returns the width, colour and secret settings for output. Colour needs a terminal, and is off with
// --no-color, NO_COLOR or TERM=dumb.
func (o *console) reportOptions() report.Options {
	return report.Options{
		Width:       o.env.Columns,
		Color:       o.env.Columns > 0 && !o.noColor && o.env.Getenv("NO_COLOR") == "" && o.env.Getenv("TERM") != "dumb",
		ShowSecrets: o.showSecrets,
	}
}

// textOrJSON are the output formats of several commands.
var textOrJSON = []string{"text", "json"}

// outputFlag defines -o with its forms, the first of which is the default. It sets cmd.PreRunE to refuse any other.
func outputFlag(cmd *cobra.Command, value *string, forms ...string) {
	cmd.Flags().StringVarP(value, "output", "o", forms[0], "output `FORMAT`: "+strings.Join(forms, ", "))
	completeFlag(cmd, "output", forms)
	cmd.PreRunE = func(*cobra.Command, []string) error { return checkValue("--output", *value, forms) }
}
