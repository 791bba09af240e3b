//go:build linux

package main

import (
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// advice is the part of an answer of ckpt verify that tells an operator what to do.
type advice struct {
	exit     int
	Kubelets []struct{ Starts bool }
	Answers  []struct {
		Actions []action
		Costs   []string
	}
	Admission []threat
}

// action is one instruction, as data.
type action struct {
	Kind, Text, Run, Command string
	File, Field, Flag, YAML  string
	Pods                     []struct{ UID, Name string }
	Instead                  bool
}

// steps returns the instructions in their order, without alternatives.
func (a advice) steps() (steps []action) {
	for _, answer := range a.Answers {
		steps = append(steps, answer.Actions...)
	}
	return slices.DeleteFunc(steps, func(step action) bool { return step.Instead })
}

// followNode runs the only trial of a node: it gets the node into trouble, and does what ckpt verify advises.
func (j *judge) followNode(b *bench) {
	r := &recording{Name: b.plan.name, Question: question{Release: b.plan.release}}
	result, err := b.followAdvice(r)
	if err != nil {
		r.Unsettled = err.Error()
	}
	r.Followed = &result
	j.lock.Lock()
	defer j.lock.Unlock()
	j.tally.add(os.Stdout, r, answers{})
}

// followAdvice fills in the question and the outcome of a recording. After an error, the trial is unsettled.
func (b *bench) followAdvice(r *recording) (verdict, error) {
	t := b.plan.trials[0]
	// A drain would wait an hour for a terminating pod.
	t.visitors = slices.DeleteFunc(t.visitors, func(w workload) bool { return w.shape == terminating })
	if err := b.setUp(t); err != nil {
		return verdict{}, err
	}
	before, err := b.steadyView()
	if err != nil {
		return verdict{}, err
	}
	intact, err := b.askForAdvice()
	if err != nil {
		return verdict{}, err
	}
	said, err := b.makeTrouble(&r.Question)
	if err != nil {
		return verdict{}, err
	}
	if len(said.steps()) == 0 {
		return verdict{}, fmt.Errorf("ckpt verify ends with %d and advises nothing", said.exit)
	}
	op := &operator{bench: b, remaining: before}
	for _, step := range said.steps() {
		switch err := op.do(step); {
		case errors.Is(err, errNeedsPerson):
			return verdict{uncertain, "this needs a person: " + step.Text}, nil
		case errors.Is(err, errStepFailed):
			return verdict{harmfulFix, fmt.Sprintf("%s: %v", step.Text, err)}, nil
		case err != nil:
			return verdict{}, fmt.Errorf("%s: %w", step.Text, err)
		}
	}
	if err := op.prepareLastStart(r.Question); err != nil {
		return verdict{}, err
	}
	t.question = r.Question
	r.Outcome, err = b.observe(t, op.remaining)
	result := r.Outcome.judgeAdvice(said, intact)
	if err != nil || !r.Outcome.Started {
		return result, err
	}
	for _, step := range said.steps() {
		if step.Kind != "restart-pods" || step.Run == "" {
			continue
		}
		switch err := op.restartPods(step); {
		case errors.Is(err, errStepFailed):
			return verdict{harmfulFix, fmt.Sprintf("%s: %v", step.Text, err)}, nil
		case err != nil:
			return result, err
		}
	}
	return result, nil
}

// makeTrouble fills in a question whose answer is likely to be bad, does to the node what the question takes for done,
// and returns the answer.
func (b *bench) makeTrouble(q *question) (advice, error) {
	seed := fnv.New64a()
	seed.Write([]byte(b.plan.name))
	d := dice{rand.New(rand.NewPCG(seed.Sum64(), 0))}
	draw := func(damage bool) {
		*q = b.plan.randomQuestion(d, b.plan.release, b.releases(), damage)
		if q.Plugin != "" { // no plugin can be prompt after a restart by ckpt fix
			q.Plugin = pluginLate
		}
	}
	for range pick(d, 0, 20, 20) {
		draw(false)
		if q.Kind == restartTrial && !d.oneIn(5) {
			continue
		}
		if err := b.resolveNextVersion(q); err != nil {
			return advice{}, err
		}
		said, err := b.askForAdvice(q.flags()...)
		if err != nil {
			return said, err
		}
		if said.exit != 1 {
			continue
		}
		stopsKubelet := q.Kind == reconfigureTrial && len(said.Kubelets) == 1 && !said.Kubelets[0].Starts
		if !stopsKubelet || d.oneIn(2) {
			return said, nil
		}
		q.Kind = outageTrial
		if err := errors.Join(b.change(*q), b.crash(b.node)); err != nil {
			return said, err
		}
		return b.askForAdvice()
	}
	draw(true)
	q.Kind = damageTrial
	if d.oneIn(2) {
		if err := b.stopKubelet(b.node); err != nil {
			return advice{}, err
		}
	}
	for _, file := range q.Files {
		if err := q.Damage.apply(b.root(b.node) + file); err != nil {
			return advice{}, err
		}
	}
	return b.askForAdvice()
}

// outageTrial is a reconfigureTrial whose change was made without asking, so that the kubelet is in a crash loop.
const outageTrial trialKind = "outage"

// resolveNextVersion sets the full version of a question's next release, if it has one.
func (b *bench) resolveNextVersion(q *question) error {
	if q.NextRelease == "" {
		return nil
	}
	version, err := output(exec.Command(b.binary(q.NextRelease), "--version"))
	q.NextVersion = strings.TrimPrefix(strings.TrimSpace(version), "Kubernetes v")
	return err
}

// ckptOnNode is the ckpt under test, run on the node.
func (b *bench) ckptOnNode() program {
	return func(args ...string) *exec.Cmd { return b.on(b.node, append([]string{"ckpt"}, args...)...) }
}

// askForAdvice runs ckpt verify, and again with the list of pods where the manual says so: if the answer is unknown, or
// if kubectl would refuse its drain.
func (b *bench) askForAdvice(flags ...string) (said advice, err error) {
	args := append([]string{"verify"}, flags...)
	said.exit, err = b.ckptOnNode().run(&said, args...)
	if err != nil {
		return said, err
	}
	refused, err := b.refusesDrain(said)
	if err != nil || (said.exit != 3 && !refused) {
		return said, err
	}
	pods, err := b.podList()
	if err != nil {
		return said, err
	}
	list := b.path(b.node, podsFile)
	if err := machine.Put(list, pods); err != nil {
		return said, err
	}
	said = advice{}
	said.exit, err = b.ckptOnNode().run(&said, append(args, "--pods", list)...)
	return said, err
}

// refusesDrain reports whether some advice has a drain without --force, although a pod has no controller.
func (b *bench) refusesDrain(said advice) (bool, error) {
	isPlainDrain := func(step action) bool {
		return strings.HasPrefix(step.Run, "kubectl drain ") && !strings.HasSuffix(step.Run, " --force")
	}
	if !slices.ContainsFunc(said.steps(), isPlainDrain) {
		return false, nil
	}
	pods, err := b.pods(b.node)
	for _, p := range pods {
		if p.live() && len(p.Metadata.OwnerReferences) == 0 {
			return true, err
		}
	}
	return false, err
}

// judgeAdvice judges what happened after all steps of some advice. intact is the answer from before the trouble.
func (o outcome) judgeAdvice(said, intact advice) verdict {
	var texts []string
	var costs []threat
	unnamedCosts := len(said.Answers[0].Costs)
	for _, step := range said.steps() {
		texts = append(texts, step.Text)
		if step.Kind == "drain" && step.Pods != nil { // they are gone, and one of the costs says so
			unnamedCosts--
			continue
		}
		for _, p := range step.Pods {
			costs = append(costs, threat{Pod: p.UID})
		}
	}
	costUnnamed := len(costs) == 0 && unnamedCosts > 0
	after := "after: " + strings.Join(texts, "; ")
	beyondCosts := o.unannounced(costs)
	unnamed := o.unannounced(slices.Concat(costs, said.Admission, intact.Admission))
	switch {
	case !o.Started:
		return verdict{harmfulFix, "the kubelet did not start: " + o.Error + "; " + after}
	case beyondCosts == "":
		return verdict{right, after}
	case unnamed == "", costUnnamed:
		return verdict{uncertain, "ckpt had warned, but no step names the pod: " + beyondCosts + "; " + after}
	}
	return verdict{harmfulFix, unnamed + "; " + after}
}
