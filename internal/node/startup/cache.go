package startup

import (
	"bytes"
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Cache keeps decoded state files for a question and all its copies, so that a proposed
// change to one file does not decode the others again.
type Cache struct {
	files map[string][]*openedFile // every content that a name has had
	fresh []freshStart
	// Starts counts the simulated starts.
	Starts int
}

type openedFile struct {
	blob []byte
	*kubelet.Opened
	// verdict says what it is, which of a good file is the same whoever reads it; nil: not
	// known yet.
	verdict *kubelet.Verdict
	// explanations say what damaged it, once diagnosed is set.
	explanations []kubelet.Explanation
	diagnosed    bool
}

// judge answers, and keeps what counts for every question.
func (f *openedFile) judge(o kubelet.Options) kubelet.Verdict {
	v := f.Judge(o)
	if v.State == kubelet.StateOK {
		f.verdict = &v
	}
	return v
}

// open returns a state file to judge.
func (q *Input) open(name string) *openedFile {
	c, blob := cmp.Or(q.Cache, new(Cache)), q.Files[name]
	for _, f := range c.files[name] {
		if bytes.Equal(f.blob, blob) {
			return f
		}
	}
	if c.files == nil {
		c.files = map[string][]*openedFile{}
	}
	f := &openedFile{blob: blob, Opened: kubelet.Open(blob)}
	c.files[name] = append(c.files[name], f)
	return f
}

// Content returns what a state file says, even if it is damaged; nil: it cannot be read.
func (q *Input) Content(name string) any { return q.Verdict(name).Content }

// Verdict says what a state file is; nothing of one that is missing. What kubelets do with
// it is not asked here.
func (q *Input) Verdict(name string) kubelet.Verdict {
	if _, found := q.Files[name]; !found {
		return kubelet.Verdict{}
	}
	f := q.open(name)
	o := kubelet.Options{Kind: kubelet.KindOfName(name), FileName: name, Containers: q.Containers}
	if f.verdict == nil { // one kubelet is enough for most
		o.Releases = []string{q.newest()}
		f.judge(o)
	}
	if f.verdict == nil {
		o.Releases = nil
		v := f.Judge(o)
		f.verdict = &v
	}
	return *f.verdict
}

// Findings returns what is wrong in a state file for the kubelets that are asked about.
func (q *Input) Findings(name string) []kubelet.Finding {
	o := kubelet.Options{Kind: kubelet.KindOfName(name), FileName: name, Releases: q.Releases, Containers: q.Containers}
	return q.open(name).Judge(o).Findings
}

// Diagnose searches for what damaged a state file, with hints from the others. The search can
// take seconds and does not depend on the release, so it runs once for each content.
func (q *Input) Diagnose(ctx context.Context, name string) []kubelet.Explanation {
	f := q.open(name)
	if !f.diagnosed {
		var others []any
		for _, other := range StateFiles {
			if content := q.Content(other.Name); content != nil && other.Name != name {
				others = append(others, content)
			}
		}
		o := kubelet.DiagnoseOptions{Options: kubelet.Options{FileName: name, Containers: q.Containers}, Hints: kubelet.HintsOf(others...)}
		f.explanations, f.diagnosed = kubelet.Diagnose(ctx, f.blob, o), true
	}
	return slices.Clone(f.explanations)
}

// freshStart is the start of a CPU manager without a file, and what it depends on.
type freshStart struct {
	config  Config
	machine machine.Machine
	answer  Result
}

// freshCPUs simulates the CPU manager of the one release in q without its file, once for each
// configuration and machine. Its CPU state is nil if the manager does not start.
func (q *Input) freshCPUs() Result {
	c, settings := cmp.Or(q.Cache, new(Cache)), q.Settings()
	for _, f := range c.fresh {
		if f.answer.Release == q.Releases[0] && reflect.DeepEqual(&f.config, &settings.Config) && reflect.DeepEqual(&f.machine, &q.Machine) {
			return f.answer
		}
	}
	fresh := *q
	fresh.Files, fresh.Backups, fresh.Only = nil, nil, kubelet.CPU
	answers, err := Start(fresh)
	if err != nil {
		return Result{}
	}
	c.fresh = append(c.fresh, freshStart{settings.Config, q.Machine, answers[0]})
	return answers[0]
}
