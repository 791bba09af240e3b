package remedy

import (
	"context"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// FindForFile plans the change of one state file, with this name and the content blob, whose node is not known. It only
// undoes damage and, if releases names a release, converts the file for it. It returns nil if there is nothing to do,
// or nothing that is safe.
func FindForFile(ctx context.Context, name string, blob []byte, releases []string) *Change {
	change := planForFile(ctx, name, blob, releases)
	if change == nil && len(releases) == 0 {
		return restoreOlderCopy(ctx, name, blob)
	}
	return change
}

// planForFile plans the change of one state file without any knowledge of its node. It returns nil if no remedy helps.
func planForFile(ctx context.Context, name string, blob []byte, releases []string) *Change {
	p := planner{ctx: ctx, fileOnly: true, input: startup.Input{Releases: releases, Files: startup.Files{name: blob}}}
	if c := p.planChange(name); c.Steps != nil {
		return c
	}
	return nil
}

// restoreOlderCopy plans to undo damage to the copy of the state that a file keeps for older kubelets. Only those
// kubelets notice such damage, so the plan is made for the newest of them. It returns nil if that copy is intact, or if
// the plan would do more than restore it: nobody has asked to convert the file.
func restoreOlderCopy(ctx context.Context, name string, blob []byte) *Change {
	verdict := kubelet.Judge(blob, kubelet.Options{FileName: name, Releases: startup.Releases()})
	isCorrupt := slices.ContainsFunc(verdict.Findings, func(f kubelet.Finding) bool { return f.Code == finding.LegacyMismatch.Code })
	if !isCorrupt {
		return nil
	}
	release, found := newestRefusingRelease(verdict)
	if !found {
		return nil
	}
	change := planForFile(ctx, name, blob, []string{release})
	if change == nil || slices.ContainsFunc(change.Steps, func(s Step) bool { return s.Does != Restore }) {
		return nil
	}
	return change
}

func newestRefusingRelease(verdict kubelet.Verdict) (release string, found bool) {
	for _, answer := range slices.Backward(verdict.Kubelets) {
		if answer.Verdict == kubelet.Refused {
			return answer.Release, true
		}
	}
	return "", false
}
