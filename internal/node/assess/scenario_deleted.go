package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// withoutDeletedFiles returns the node as its kubelet will find it. Some nodes delete state files before each start;
// those files are moved from Files to Discarded. If a script may delete a file that the kubelet would refuse, the file
// is removed and a gap is recorded. Files that are discarded already stay so.
func withoutDeletedFiles(snap *node.Snapshot) *node.Snapshot {
	if len(snap.Deleted) == 0 {
		return snap
	}
	then := *snap
	then.Files = maps.Clone(snap.Files)
	then.Gaps = slices.Clone(snap.Gaps)
	then.Discarded = startup.Files{}
	maps.Copy(then.Discarded, snap.Discarded)
	for _, d := range deletionsByFile(snap) {
		if _, done := snap.Discarded[d.Name]; done {
			continue
		}
		unfit := d.When == node.IfUnfit && talosDeletionReason(snap, &snap.Input, d.Name) != ""
		policyChanged := d.When == node.OnPolicyChange && refusalCode(snap, d.Name) == finding.PolicyChanged.Code
		switch {
		case d.When == node.Always, unfit, policyChanged:
			// nil stands for a file that does not exist, so the copy of an empty file must not be nil.
			then.Discarded[d.Name] = nil
			if blob, exists := snap.Files[d.Name]; exists {
				then.Discarded[d.Name] = append([]byte{}, blob...)
			}
			delete(then.Files, d.Name)
		// Such scripts exist to delete a file that no longer fits.
		case d.When == node.Maybe && !snap.IsBroken(d.Name) && refusalCode(snap, d.Name) != "":
			why := fmt.Errorf("the kubelet would refuse %s (%s), but %s may delete the file first", d.Name, refusalCode(snap, d.Name), deletedBy(d))
			then.Gaps = append(then.Gaps, gap.Gap{Part: gap.StateFile, Path: d.Name, Err: why, Next: reviewDeletion(d)})
			delete(then.Files, d.Name)
		}
	}
	return &then
}

// deletionsByFile returns the node's deletions, each with the name of one state file. A command that may delete any
// file is listed once for each.
func deletionsByFile(snap *node.Snapshot) (all []node.Deletion) {
	for _, d := range snap.Deleted {
		for _, f := range startup.StateFiles {
			if d.Name == f.Name || d.Name == node.AnyStateFile {
				all = append(all, node.Deletion{Name: f.Name, By: d.By, File: d.File, When: d.When})
			}
		}
	}
	return all
}

// reviewDeletion returns the next step for a command that may delete a state file.
func reviewDeletion(d node.Deletion) string {
	return "read " + cmp.Or(d.File, d.By) + "; if a command in it can delete a state file, remove that command before the kubelet restarts"
}

// refusalCode simulates the start, and returns the code of the first problem for which the kubelet refuses a file; ""
// if it does not. Of several releases, the newest that refuses it counts.
func refusalCode(snap *node.Snapshot, file string) string {
	q := snap.Input
	q.Releases = releasesToSimulate(snap)
	starts, _ := startup.Start(q) // evaluate reports the error
	for _, start := range slices.Backward(starts) {
		for _, p := range problem.Find(q, start) {
			if p.Stops && p.File == file {
				return p.Code
			}
		}
	}
	return ""
}

// deletedBy names what deletes a state file, such as "ExecStartPre in FILE".
func deletedBy(d node.Deletion) string {
	if d.File == "" {
		return d.By
	}
	return d.By + " in " + d.File
}
