package command

import (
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
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// files is which files a command reads: its arguments and --root.
type files struct {
	root string
}

func (o *files) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.root, "root", "", "`DIR` with the node's files, such as /host")
}

func (o *files) reader(cmd *cobra.Command) *input.Reader {
	return host.Reader(o.root, cmd.InOrStdin())
}

// read returns the bytes of one file.
func (o *files) read(cmd *cobra.Command, path string) ([]byte, error) {
	r := o.reader(cmd)
	r.Known = nil
	// Expand would take a directory apart.
	if path == input.Stdin {
		for item := range r.Expand([]string{path}) {
			c, err := item.Load(nil)
			return c.Bytes, err
		}
	}
	c, err := r.ReadFile(path, nil)
	return c.Bytes, err
}

// printer writes one file after the other; Close writes what is left to say.
type printer interface {
	File(report.File) error
	Close() error
}

// judging is how files are judged.
type judging struct {
	opts   kubelet.Options
	strict bool // warnings count
	// onNode assesses a file as part of its node; nil: every file is judged alone.
	onNode func(name string) (*assess.Result, error)
	// also may add to what is printed; nil: nothing is added.
	also func(*report.File, []byte)
}

// judgeAll judges the files that paths stand for and prints each as soon as it
// is judged. Its error carries the exit code of the worst.
func judgeAll(cmd *cobra.Command, env Env, r *input.Reader, paths []string, p printer, how judging) error {
	one := func(w *worker, item input.Item) report.File {
		c, err := item.Load(w.buf)
		w.buf = c.Bytes
		f := report.File{Name: item.Name}
		if err == nil && how.onNode != nil {
			f.OnNode, err = how.onNode(item.Name)
		}
		switch {
		case err != nil:
			f.Verdict, f.Failure = unread(item.Name, err, how.opts)
		default:
			f.Verdict = judge(item.Name, c.Bytes, how.opts)
			if f.Verdict.Kind == kubelet.Unknown {
				if f.Driver = dradriver.Read(c.Bytes); f.Driver != nil {
					f.Verdict.Findings = nil // it is no file of the kubelet, and is none to be
				}
				f.CheckState(c.Bytes)
			}
			if how.also != nil && f.StateFile == nil {
				more := f // a copy, so that f stays off the heap where there is no also
				how.also(&more, c.Bytes)
				f = more
			}
		}
		return f
	}
	n := workers()
	if how.also != nil {
		n = 1 // it may tell what it does
	}
	code := exitGood
	shown := newProgress(cmd.ErrOrStderr(), env.Getenv, "files", partOf(r.Expand(paths)))
	var interrupted error
	for f, err := range inOrder(cmd.Context(), r.Expand(paths), n, one) {
		if err != nil {
			interrupted = err
			break
		}
		code = worse(code, codeOf(f, how.strict))
		shown.clear()
		if err := p.File(f); err != nil {
			return undecided(err)
		}
		shown.step()
	}
	shown.clear()
	if err := p.Close(); err != nil {
		return undecided(err)
	}
	if interrupted != nil {
		return interrupted
	}
	return exit(code)
}

// partOf says how much of all is done. They are counted meanwhile, once somebody asks,
// since finding them takes long as well.
func partOf(all iter.Seq[input.Item]) func(done int) float64 {
	var total atomic.Int64
	count := sync.OnceFunc(func() {
		go func() {
			n := int64(0)
			for range all {
				n++
			}
			total.Store(n)
		}()
	})
	return func(done int) float64 {
		count()
		if n := total.Load(); n > 0 {
			return float64(done) / float64(n)
		}
		return 0
	}
}

// unread is the verdict of a file whose bytes could not be had.
func unread(name string, err error, opts kubelet.Options) (kubelet.Verdict, *report.Failure) {
	v := kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateUnreadable}
	fail := &report.Failure{Reason: string(input.IO), Message: err.Error()}
	var e *input.Error
	if errors.As(err, &e) {
		fail.Reason, fail.Message = string(e.Reason), e.Message
		switch e.Reason {
		case input.Missing, input.DanglingLink:
			v.State = kubelet.StateMissing
		case input.Directory, input.NoFiles:
			opts.FileName = name
			v = kubelet.JudgeDirectory(opts)
		}
	}
	return v, fail
}

// codeOf returns the exit code that one file asks for.
func codeOf(f report.File, strict bool) int {
	if f.OnNode != nil {
		return int(f.OnNode.Outcome)
	}
	if f.Driver != nil && f.Driver.Corrupt {
		return exitBad
	} else if f.Driver != nil {
		return exitGood
	}
	if f.Verdict.Kind == kubelet.Unknown && f.StateFile == nil {
		return exitUndecided
	}
	for _, finding := range f.Verdict.Findings {
		if finding.Severity == kubelet.SeverityError || strict && finding.Severity == kubelet.SeverityWarning {
			return exitBad
		}
	}
	return exitGood
}

// display is how a command prints: the flags of colour and secrets.
type display struct {
	noColor     bool
	showSecrets bool
}

func (o *display) addFlags(cmd *cobra.Command) {
	o.addColorFlag(cmd)
	showSecretsFlag(cmd, &o.showSecrets)
}

// addColorFlag is for a command that has no secrets to show.
func (o *display) addColorFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.noColor, "no-color", false, "print no colours")
}

func (o *display) options(env Env) report.Options {
	return report.Options{
		Width:       env.Columns,
		Color:       env.Columns > 0 && !o.noColor && env.Getenv("NO_COLOR") == "" && env.Getenv("TERM") != "dumb",
		ShowSecrets: o.showSecrets,
	}
}

// textOrJSON are the forms of several commands.
var textOrJSON = []string{"text", "json"}

// outputFlag defines -o with its forms, the first of which is the default.
func outputFlag(cmd *cobra.Command, value *string, forms ...string) {
	cmd.Flags().StringVarP(value, "output", "o", forms[0], "`FORM` of the output: "+strings.Join(forms, ", "))
	complete(cmd, "output", forms)
}

func showSecretsFlag(cmd *cobra.Command, show *bool) {
	cmd.Flags().BoolVar(show, "show-secrets", false, "do not mask values that look like secrets")
}
