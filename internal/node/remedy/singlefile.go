package remedy

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// SingleFile applies remedies to a copy of one state file, whose node is not known. The caller decides which remedies the
// file needs, and judges the result.
type SingleFile struct {
	Change // New is the file after the steps so far
	// Original is the file before it was edited, if a checksum proves that. The plan of a reseal takes the edit from it.
	Original []byte

	options kubelet.Options
	names   edits.File
	old     *kubelet.Opened // Old, which is decoded only once
}

// Refusal says why a single file cannot be fixed.
type Refusal struct {
	Condition   string   // completes the sentence "FILE is …"
	Cause       string   // may be empty
	CutShort    bool     // the search for the damage has reached its limit
	WayOut      []string // the user's steps, in order; if there are none, ckpt fix on the node may help
	Alternative string   // another way out; may be empty
	// LossyRelease is the release for which a conversion would lose data. The pods then have to leave the node, and
	// package assess has those steps. No step in WayOut ends a pod.
	LossyRelease string
}

// NewSingleFile starts a change without steps for the file blob. o says how to read the file; its releases and gates are
// ignored. names has the file's kind and the names of its pods.
func NewSingleFile(blob []byte, o kubelet.Options, names edits.File) *SingleFile {
	o.Releases, o.Gates = nil, nil
	unchanged := Change{File: o.FileName, Old: blob, New: blob, Loses: []startup.Holder{}}
	return &SingleFile{Change: unchanged, options: o, names: names, old: kubelet.Open(blob)}
}

func (f *SingleFile) judge(blob []byte) kubelet.Verdict {
	if bytes.Equal(blob, f.Old) {
		return f.old.Judge(f.options)
	}
	return kubelet.Judge(blob, f.options)
}

// apply makes step the last step of the change, and lists the values that it changes.
func (f *SingleFile) apply(step *Step) *Step {
	step.Changes = []kubelet.Change{}
	before, after := f.judge(f.New).Content, f.judge(step.newBytes).Content
	if before != nil && after != nil {
		step.Changes = secret.Changes(kubelet.Changes(before, after)) // plans go to logs and the journal
	}
	step.file = f.names
	f.New = step.newBytes
	f.Steps = append(f.Steps, *step)
	return &f.Steps[len(f.Steps)-1]
}

// Restore undoes the file's damage, if one of the explanations proves what the original was.
func (f *SingleFile) Restore(explanations []kubelet.Explanation) {
	r := restoration{damaged: f.New, options: f.options}
	step := r.choose(explanations, r.isFreeOfFindings)
	if step == nil {
		return
	}
	f.names.Kind = f.judge(step.newBytes).Kind // the damage may have hidden the kind
	step = f.apply(step)
	step.Undone = new(secret.Explanation(*step.Undone))
	step.What = step.describeRestore()
}

// Convert writes the file as a kubelet with this release and these gates does. It leaves a file alone that no checksum
// confirms, because the new checksum would hide that. It returns a refusal if the kubelet would lose something.
func (f *SingleFile) Convert(release string, gates map[string]bool) *Refusal {
	v := f.judge(f.New)
	if !mayConvert(v) {
		return nil
	}
	blob, err := kubelet.Convert(f.New, release, gates, f.options)
	if err != nil {
		return f.refuseConversion(v, release, err)
	}
	if !bytes.Equal(blob, f.New) {
		step := f.apply(conversionTo(blob))
		step.What = step.describe(f.File, []string{release})
	}
	return nil
}

// refuseConversion names the pods or claims that keep a file from being converted. err is the conversion's error. The
// result is nil if the conversion has failed for another reason than a loss.
func (f *SingleFile) refuseConversion(v kubelet.Verdict, release string, err error) *Refusal {
	loss, isLoss := errors.AsType[*format.LossError](err)
	if !isLoss {
		return nil
	}
	return &Refusal{
		Condition:    "from another release, and contains data that kubelet " + release + " does not support",
		Cause:        "a conversion would lose data of " + f.ownersOf(v.Content, loss.Paths),
		LossyRelease: release,
	}
}

// ownersOf names the claims or pods that have data at the paths of a file's content. If no path leads to a single claim
// or pod, all of them are affected.
func (f *SingleFile) ownersOf(content any, paths []string) string {
	steps := map[string]bool{}
	for _, path := range paths {
		for step := range strings.SplitSeq(path, ".") {
			steps[step] = true
		}
	}
	var all, affected []string
	add := func(name string, isAffected bool) {
		all = append(all, name)
		if isAffected {
			affected = append(affected, name)
		}
	}
	noun := "pod"
	if state, isDRA := content.(*kubelet.DRAState); isDRA {
		noun = "claim"
		for i, claim := range state.List() {
			add(claim.Namespace+"/"+claim.ClaimName, steps[fmt.Sprintf("ClaimInfoStateList[%d]", i)])
		}
	} else {
		cpu, _ := content.(*kubelet.CPUState)
		for entry := range holdings.Entries(content) {
			losesPodEntry := entry.Container == holdings.WholePod && steps["podEntries"]
			losesBaseline := cpu != nil && cpu.Baselines[entry.Pod] != nil && steps["baselines"]
			add(f.names.NameOf(entry.Pod), steps[entry.Pod] || losesPodEntry || losesBaseline)
		}
	}
	if affected == nil {
		affected = all
	}
	names := sorted.Unique(affected)
	const maxNamed = 10
	switch {
	case len(names) == 0:
		return "the file"
	case len(names) > maxNamed:
		names = append(names[:maxNamed], fmt.Sprint(len(names)-maxNamed, " more"))
	}
	return words.Plural(len(names), noun, noun+"s") + " " + words.And(names...)
}
