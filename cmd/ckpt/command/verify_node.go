package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/host"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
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
		err    error // of the answer
	}
	judge := func(_ *worker, p place) answered {
		if p.err != nil {
			return answered{place: p}
		}
		w := flags
		w.Archive, w.Root, w.Bare = p.Archive, p.Root, p.Bare
		a, err := o.answer(cmd, env, w, p.several)
		a.Name = cmp.Or(a.Name, p.name)
		return answered{p, a, err}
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
			unanswered(&r.answer, r.err)
		case r.several && (o.steps || format == report.NPD || format == report.Prom):
			return errors.New("--steps, and the outputs npd and prom, are for one node; there are several")
		}
		code, some = worse(code, o.code(r.answer)), true
		if many = r.several; many {
			err = several.Add(r.answer, r.name)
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
		only.Steps = o.steps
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

// onNode answers for one file of the node in root, with what the node tells; known is
// false if that is nothing.
func (o *verifyOptions) onNode(cmd *cobra.Command, env Env, root, file string) (known bool, err error) {
	w, err := o.nodeWhere(cmd)
	if err != nil {
		return true, err
	}
	w.Root = root
	o.file = file
	a, err := o.answer(cmd, env, w, false)
	if err != nil || a.Denied != "" || !slices.Contains(a.Files, file) || o.code(a) == exitUndecided {
		return false, nil
	}
	if err := report.WriteNode(cmd.OutOrStdout(), report.Text, a, o.display.options(env)); err != nil {
		return true, undecided(err)
	}
	return true, exit(o.code(a))
}

// nodeWhere checks the flags that are about a node.
func (o *verifyOptions) nodeWhere(cmd *cobra.Command) (w host.Where, err error) {
	for _, s := range o.set {
		if !strings.Contains(s, "=") {
			return w, fmt.Errorf("--set: %q is not FIELD=VALUE", s)
		}
	}
	if o.kind+o.policy != "" {
		return w, errors.New("--kind and --policy are for single files, not for a node")
	}
	w, err = o.where(cmd, o.set)
	w.Pods = o.pods
	return w, err
}

// answer answers for one node. Of several, instructions are for the node itself.
func (o *verifyOptions) answer(cmd *cobra.Command, env Env, w host.Where, several bool) (a report.NodeAnswer, err error) {
	n, err := host.Read(cmd.Context(), w)
	var setting *host.SettingError
	if errors.As(err, &setting) {
		return a, err
	}
	if err != nil {
		return a, undecided(err)
	}
	if o.steps {
		for _, text := range n.Notes {
			note(cmd, text)
		}
	}
	a.Node, a.Name = n, n.Name
	q := &n.Question
	flags := ""
	if !several && w.Archive == nil {
		found := o.nodeFlags
		found.root = w.Root
		flags = found.again()
	}
	if g := n.Gaps.Denied(); g != nil {
		a.Denied = "sudo ckpt verify" + flags
		a.Undecided = g.Path + " cannot be read: permission denied"
		return a, nil
	}
	own := n.Kubelet.Release
	if own == "" && n.NoKubelet() && w.Releases == nil {
		return a, undecided(fmt.Errorf("there is no kubelet: %s does not exist", n.HostDir))
	}
	named := len(w.Releases) > 0 && (own != "" || n.Kubelet.Running)
	if w.Releases == nil && own != "" {
		q.Releases = []string{own}
	}
	a.OwnUnknown = len(q.Releases) == 0
	if a.Answers, err = preflight.Start(*q); err != nil {
		return a, undecided(err)
	}
	text := o.output == string(report.Text)
	if o.strict || !text { // which does not show it
		a.Report = preflight.Explain(*q, a.Answers)
		if n.NoDir {
			a.Report.Findings = append(a.Report.Findings, finding.NoDirectory.At(n.Dir, n.Dir))
		}
	}
	copied := w.Archive != nil || w.Root != o.root && !n.Live
	if !several || !text { // a table has no notes
		a.Notes = report.PlainEnv(n, copied)
		a.Report.Findings = append(a.Report.Findings, a.Notes...)
	}
	a.Files = slices.Sorted(maps.Keys(q.Files))
	ctx, cancel := context.WithTimeout(cmd.Context(), cmp.Or(env.Patience, defaultPatience)) // for all releases together
	defer cancel()
	for i, answer := range a.Answers {
		s := report.Start{Node: n, Answer: answer, Settings: o.set, File: o.file, Flags: flags, Several: several,
			Planned: len(o.set) > 0 || named && answer.Release != own,
			Copied:  copied,
			Find:    func(q preflight.Question) *remedy.Plan { return fixes(ctx, env, q, answer.Release) }}
		if several && a.OwnUnknown && text && i < len(a.Answers)-1 {
			s.Find = nil // people are shown the newest release at most
		}
		bad := answer.Error != "" || slices.ContainsFunc(answer.Steps, func(st preflight.Step) bool { return st.Warning != "" })
		if s.Find != nil && (bad || q.Running.Known()) && // the containers may tell what a lost file said
			len(preflight.Problems(*q, answer)) > 0 {
			s.Plan = s.Find(*q)
		}
		a.Told = append(a.Told, s.Tell())
	}
	if len(o.set) > 0 {
		now := *q
		now.Config = n.Configured
		a.Plan = o.set
		if a.Now, err = preflight.Start(now); err != nil {
			return a, undecided(err)
		}
	}
	if !text {
		for _, name := range a.Files {
			a.FileVerdicts = append(a.FileVerdicts, report.File{Name: name, Verdict: judge(name, q.Files[name], kubelet.Options{Releases: q.Releases})})
		}
	}
	return a, nil
}

// fixes asks what ckpt fix would do; nil: nothing.
func fixes(ctx context.Context, env Env, q preflight.Question, release string) *remedy.Plan {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(env.Patience, defaultPatience))
	defer cancel()
	if ctx.Err() != nil {
		return nil
	}
	q.Releases = []string{release}
	p, err := remedy.Find(ctx, q)
	if err != nil {
		return nil
	}
	return &p
}

// code is the exit code for a node. If it is not known which kubelet it has, only what
// is true of all is an answer.
func (o *verifyOptions) code(a report.NodeAnswer) int {
	if a.Undecided != "" {
		return exitUndecided
	}
	code, alike := exitGood, true
	for _, t := range a.Told {
		code = worse(code, int(t.Outcome))
		alike = alike && t.Outcome == a.Told[0].Outcome
	}
	if a.OwnUnknown && !alike {
		return exitUndecided
	}
	for _, f := range a.Report.Findings {
		if o.strict && f.Severity == kubelet.SeverityWarning && f.Code != "start-undecided" {
			code = worse(code, exitBad)
		}
	}
	return code
}

// tellUndecided gives a program that reads the output a form that says why there
// is no answer. People are told on standard error.
func (o *verifyOptions) tellUndecided(cmd *cobra.Command, form report.Format, why error) error {
	if code := (*exitError)(nil); form == report.Text || !errors.As(why, &code) || code.code != exitUndecided {
		return why
	}
	var a report.NodeAnswer
	unanswered(&a, why)
	if err := report.WriteNode(cmd.OutOrStdout(), form, a, report.Options{}); err != nil {
		return undecided(err)
	}
	return why
}

// unanswered says why there is no answer.
func unanswered(a *report.NodeAnswer, why error) {
	a.Undecided = why.Error()
	a.Report.Findings = append(a.Report.Findings, kubelet.Finding{Code: "start-undecided", Severity: kubelet.SeverityWarning, Message: why.Error()})
}
