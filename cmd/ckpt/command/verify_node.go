package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// nodes answers for one node, or for several.
func (o *verifyOptions) nodes(cmd *cobra.Command, env Env, found *places, format report.Format) error {
	flags, err := o.nodeWhere(cmd)
	if err != nil {
		return err
	}
	type answered struct {
		place
		answer report.NodeAnswer
		code   int
		err    error // of the answer
	}
	judge := func(_ *worker, p place) answered {
		if p.err != nil {
			return answered{place: p}
		}
		w, name := flags, filepath.Base(p.path)
		w.Archive, w.Root, w.Bare = p.Archive, p.Root, p.Bare
		result, err := o.assess(cmd, env, w, p.several)
		if err != nil {
			return answered{p, report.NodeAnswer{Name: name}, exitUndecided, err}
		}
		a := o.view(cmd, result)
		a.Name = cmp.Or(a.Name, name)
		return answered{p, a, int(result.Outcome), nil}
	}
	show := o.display.options(env)
	several := report.NewNodes(cmd.OutOrStdout(), format, show)
	code, many, some := exitGood, false, false
	var unread error // about the last part of the input that could not be read
	var only report.NodeAnswer
	shown := newProgress(cmd.ErrOrStderr(), env.Getenv, "nodes", found.part)
	defer shown.clear()
	for r, err := range inOrder(cmd.Context(), counting(found.all), workers(), judge) {
		shown.clear()
		var why *exitError
		switch {
		case err != nil:
			return err
		case r.place.err != nil:
			if unread != nil {
				note(cmd, unread.Error())
			}
			unread, code = r.place.err, worse(code, exitUndecided)
			continue
		case r.err != nil && (!r.several || !errors.As(r.err, &why)):
			return o.tellUndecided(cmd, format, r.err)
		case r.err != nil:
			r.answer.Partial(r.err)
		case r.several && (o.steps || format == report.NPD || format == report.Prom):
			return errors.New("--steps, and the outputs npd and prom, are for one node; there are several")
		}
		code, some = worse(code, r.code), true
		if many = r.several; many {
			err = several.Add(r.answer, r.path)
		} else {
			only = r.answer
		}
		if err != nil {
			return undecided(err)
		}
		shown.step()
	}
	if !some {
		return o.tellUndecided(cmd, format, undecided(unread))
	}
	shown.clear()
	if many {
		err = several.Close(unread)
	} else {
		only.Partial(unread)
		err = report.WriteNode(cmd.OutOrStdout(), format, only, show)
	}
	if err != nil {
		return undecided(err)
	}
	if unread != nil {
		return &exitError{code, unread}
	}
	return exit(code)
}

// nodeWhere checks the flags that are about a node.
func (o *verifyOptions) nodeWhere(cmd *cobra.Command) (w host.Options, err error) {
	for _, s := range o.set {
		if !strings.Contains(s, "=") {
			return w, fmt.Errorf("--set: %q is not FIELD=VALUE", s)
		}
	}
	if o.kind+o.policy != "" {
		return w, errors.New("--kind and --policy are for single files, not for a node")
	}
	w, err = o.where(cmd, o.set)
	w.Pods, w.PodCache = o.pods, new(host.PodCache)
	return w, err
}

// assess reads and assesses one node, which may be one of several.
func (o *verifyOptions) assess(cmd *cobra.Command, env Env, w host.Options, several bool) (*assess.Result, error) {
	snap, err := readNode(cmd.Context(), w)
	if err != nil {
		return nil, err
	}
	if o.steps {
		for _, text := range snap.Notes {
			note(cmd, text)
		}
	}
	return assessInTime(cmd, env, snap, o.assessOptions(w, snap, several))
}

func assessInTime(cmd *cobra.Command, env Env, snap *node.Snapshot, o assess.Options) (*assess.Result, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), cmp.Or(env.Patience, defaultPatience))
	defer cancel()
	result, err := assess.Node(ctx, snap, o)
	return result, undecided(err)
}

// assessOptions translates the flags for the node at w.
func (o *verifyOptions) assessOptions(w host.Options, snap *node.Snapshot, several bool) assess.Options {
	how := assess.Options{Settings: o.set, Strict: o.strict, Several: several, Brief: several && o.output == string(report.Text),
		Copied: w.IsCopy(snap, o.root), LastResort: o.asPreflight}
	if !several && w.Archive == nil {
		found := o.nodeFlags
		found.root = w.Root
		how.Flags = found.again()
	}
	return how
}

// view prepares a result for output.
func (o *verifyOptions) view(cmd *cobra.Command, result *assess.Result) report.NodeAnswer {
	a := report.AnswerOf(result)
	if a.Denied != "" {
		a.Denied = withSudo(cmd, cmd.Flags().Args()...)
	}
	a.Steps = o.steps
	if g := result.Snapshot.Gaps.Find(gap.Machine); g != nil && o.asPreflight && result.Outcome == assess.Unknown {
		a.Undecided = g.Err.Error()
	}
	if o.output == string(report.JSON) || o.output == string(report.JSONL) {
		for _, name := range a.Files {
			verdict := judge(name, result.Snapshot.Files[name], kubelet.Options{Releases: result.Releases})
			a.FileVerdicts = append(a.FileVerdicts, report.File{Name: name, Verdict: verdict})
		}
	}
	return a
}

// tellUndecided gives a program that reads the output a form that says why there
// is no answer. People are told on standard error.
func (o *verifyOptions) tellUndecided(cmd *cobra.Command, form report.Format, why error) error {
	if code := (*exitError)(nil); form == report.Text || !errors.As(why, &code) || code.code != exitUndecided {
		return why
	}
	var a report.NodeAnswer
	a.Partial(why)
	if err := report.WriteNode(cmd.OutOrStdout(), form, a, report.Options{}); err != nil {
		return undecided(err)
	}
	return why
}
