package kubelet

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// Convert returns the exact bytes that a kubelet of another release, with the given gates, writes for the content
// of a file. It ignores o.Releases and o.Gates.
//
// Convert fails if that kubelet would lose part of the content. It also fails for a corrupt or damaged file,
// because a new checksum would hide the damage. To accept a loss, or to name a format, use [Migrate].
func Convert(blob []byte, version string, gates map[string]bool, o Options) ([]byte, error) {
	o.Releases, o.Gates = nil, nil
	v := Judge(blob, o)
	switch {
	case v.has(finding.UnknownField):
		return nil, errors.New("the file has fields that no known release writes")
	case !v.intact():
		return nil, fmt.Errorf("the file is %s", v.State)
	}
	c, err := kindNamed(v.Kind).convert(&v, conversionGoal{release: version, gates: gates}, &o)
	if err == nil && len(c.lost) > 0 {
		err = &format.LossError{Text: "kubelet " + c.answer.Release + " would lose " + strings.Join(c.lost, ", "), Paths: c.lost}
	}
	return c.blob, err
}

// intact reports whether the content is what a kubelet wrote.
func (v *Verdict) intact() bool {
	if v.has(finding.WrongKind) || v.Content == nil {
		return false
	}
	return v.State != StateCorrupt || v.has(finding.KubeletsFault(""))
}

// conversionGoal is the kubelet that a file is converted for.
type conversionGoal struct {
	release string
	gates   map[string]bool
	// approximate also converts between formats that record different things.
	approximate bool
}

// conversion is a file as another kubelet writes it.
type conversion struct {
	blob   []byte
	format string
	// content is what blob says, and back is the same in the layout of the source.
	content, back any
	answer        Answer // also set if the conversion fails because the kubelet refuses it
	lost          []string
	losses        func() []format.Loss // lost, with reasons
	gaps          []format.Loss        // what the kubelet needs and the source does not record
	unassigned    string               // says which CPUs are in no cpuset because of the losses; "" if none are
}

func (k typed[S]) convert(v *Verdict, goal conversionGoal, o *Options) (c conversion, err error) {
	r, to, err := k.writer(goal.release, goal.gates)
	if err != nil {
		return c, err
	}
	node := o.node()
	node.Policy = cmp.Or(node.Policy, v.Policy)
	said, from := v.Content.(*S), k.version(v.Format)
	relayout := func(content *S, from, to *format.Version[S]) (*S, error) {
		if from.Name == to.Name {
			return content, nil
		}
		if near, _ := k.Approximate(content, from, to); near != nil && goal.approximate {
			return near, nil
		}
		return k.Convert(content, from, to, &node)
	}
	content, err := relayout(said, from, to)
	if err != nil {
		return c, err
	}
	// Convert back, to find what the conversion has lost.
	back, err := relayout(content, to, from)
	if err != nil {
		return c, err
	}
	lost := k.Lost(said, back)
	held := format.Restore(k.Kind, content, r, &node)
	if held.Outcome == format.Refused {
		c.answer = answerOf(k.Name(), format.Answer[S]{Kubelet: r, Restored: held})
		return c, fmt.Errorf("kubelet %s would refuse it: %s", r.Release, c.answer.Error)
	}
	blob, err := to.Encode(k.ToWrite(content, held.Held))
	if err != nil {
		return c, err
	}
	says, err := format.Open(k.Kind, blob).As(to)
	if err != nil {
		return c, err
	}
	a, err := k.readBack(blob, r, *o)
	if err != nil {
		return c, err
	}
	back, err = relayout(says, to, from)
	if err != nil {
		return c, err
	}
	lost = slices.Concat(lost, k.Lost(k.Canonical(content), says), a.Lost)
	losses := func() []format.Loss { return format.Losses(k.Kind, said, lost, r, &node) }
	_, gaps := k.Approximate(said, from, to)
	unassigned, _ := k.Without(said, back)
	return conversion{
		blob: blob, format: k.Name() + "/" + to.Name, content: says, back: back,
		answer: a, lost: lost, losses: losses, gaps: gaps, unassigned: unassigned,
	}, nil
}

// convertTo converts a file for goal, and checks that the result has the format id, unless id is empty. If goal
// has no release, it uses the newest release that writes the format. If goal has no gates either, it uses the
// setting that loses least.
func convertTo(v *Verdict, id string, goal conversionGoal, o *Options) (c conversion, err error) {
	if err := CheckGates(goal.release, goal.gates); err != nil {
		return c, err
	}
	k := kindNamed(v.Kind)
	if goal.release != "" {
		c, err = k.convert(v, goal, o)
		if err == nil && id != "" && id != c.format {
			err = errors.New("this kubelet writes " + c.format)
		}
		return c, err
	}
	if id == "" {
		return c, errors.New("a release or a format is required")
	}
	err = errors.New("no release writes this kind of file in that format")
	for _, w := range slices.Backward(k.kubelets()) { // within a release, the default gates come last
		otherRelease := goal.release != "" && goal.release != w.Release.String()
		if writes, _, _ := k.example(w); writes != id || otherRelease {
			continue
		}
		goal.release = w.Release.String()
		if goal.gates != nil {
			return convertTo(v, id, goal, o)
		}
		next, failed := k.convert(v, conversionGoal{goal.release, w.Changed(), goal.approximate}, o)
		losesNoMore := failed == nil && len(next.lost) <= len(c.lost)
		if err != nil || losesNoMore {
			c, err = next, failed
		}
	}
	return c, err
}

// differencesOfHalves lists where the legacy half of a file differs in meaning from the data half,
// which is the one that is converted.
func (k typed[S]) differencesOfHalves(blob []byte, v *Verdict) (losses []format.Loss, err error) {
	legacy, data, err := k.version(v.Format).BothHalves(blob, v.Content.(*S))
	if legacy == nil || err != nil {
		return nil, err
	}
	for _, c := range Changes(legacy, data) {
		losses = append(losses, format.Contradiction(c.Path, c.Old, c.New))
	}
	return losses, nil
}
