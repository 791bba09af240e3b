package command

import (
	"context"
	"path"
	"slices"
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/host"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
)

// onItsNode returns what says of a file what the node has against it although it is good
// in itself: only the machine shows that a CPU is offline, or that a kubelet was killed
// between two writes. The node is read once, for the first of its files.
func onItsNode(r *input.Reader, releases []string) func(name string) []kubelet.Finding {
	byFile := sync.OnceValue(func() map[string][]kubelet.Finding { return againstFiles(r.Root, releases) })
	return func(name string) []kubelet.Finding {
		if path.Dir(path.Clean(name)) != node.StateDir || kubelet.KindOfName(name) == "" {
			return nil
		}
		return byFile()[path.Base(name)]
	}
}

// againstFiles returns what the node in root has against its files; nothing if it cannot
// be read.
func againstFiles(root string, releases []string) map[string][]kubelet.Finding {
	n, err := host.Read(context.Background(), host.Where{Root: root, Releases: releases})
	if err != nil || n.Gaps.Has(gap.Config, gap.Machine) {
		return nil
	}
	if own := n.Kubelet.Release; releases == nil && own != "" {
		n.Question.Releases = []string{own}
	}
	answers, err := preflight.Start(n.Question)
	if err != nil {
		return nil
	}
	codes := map[string][]string{} // by file
	for _, a := range answers {
		for _, p := range preflight.Problems(n.Question, a) {
			if p.Stops && p.Code != "state-file-refused" { // which the file itself shows
				codes[p.File] = append(codes[p.File], p.Code)
			}
		}
	}
	found := map[string][]kubelet.Finding{}
	for _, f := range preflight.Explain(n.Question, answers).Findings {
		for file := range codes {
			if f.Severity == kubelet.SeverityError && slices.Contains(codes[file], f.Code) {
				found[file] = append(found[file], f)
			}
		}
	}
	return found
}
