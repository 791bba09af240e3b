package assess

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// withoutDeletedFiles returns the node as its kubelet will find it. Some nodes delete state files before each start,
// and those files are moved from Files to Discarded. A file stays if its deletion is uncertain.
// isReconfigured says that the kubelet's settings or release are changed before that start.
func withoutDeletedFiles(snap *node.Snapshot, isReconfigured bool) *node.Snapshot {
	atStart := *snap
	atStart.Files = maps.Clone(snap.Files)
	atStart.Discarded = startup.Files{}
	maps.Copy(atStart.Discarded, snap.Discarded)
	for _, deletion := range deletionsByFile(snap) {
		file := deletion.Name
		if _, isDiscarded := snap.Discarded[file]; isDiscarded {
			continue
		}
		if deletion.When == node.Always || talosWillDelete(snap, deletion, isReconfigured) {
			atStart.Discarded[file] = copyOfFile(snap.Files, file)
			delete(atStart.Files, file)
		}
	}
	return &atStart
}

// copyOfFile returns a copy of the content of the named file. The result is nil only if the file does not exist, and
// not for an empty file.
func copyOfFile(files startup.Files, name string) []byte {
	blob, exists := files[name]
	if !exists {
		return nil
	}
	return append([]byte{}, blob...)
}

// possibleDeletionOf returns the script that may delete the file of p, if that file is intact and stops the kubelet. Otherwise it
// returns nil. Such scripts exist to delete a file that no longer fits, so the failure may never happen.
func possibleDeletionOf(snap *node.Snapshot, p problem.Problem) *node.Deletion {
	if !p.Stops || snap.IsBroken(p.File) {
		return nil
	}
	return findFirst(deletionsByFile(snap), func(d node.Deletion) bool { return d.Name == p.File && d.When == node.Maybe })
}

// deletionsByFile returns the commands and programs that delete state files before the kubelet starts, with one entry
// for each file that they delete. A command that may delete any state file gets an entry for every state file.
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
	return "read " + cmp.Or(d.File, d.By) + "; if a command in it can delete a state file, remove that command before the kubelet restarts" +
		reloadAfterEditOf(d.File)
}

// refusalOf simulates the kubelet's start, and returns the first problem for which the kubelet
// refuses a state file, or nil if there is none. Of several releases, the newest that refuses the file counts.
func refusalOf(snap *node.Snapshot, file string) *problem.Problem {
	q := snap.Input
	q.Releases = releasesToSimulate(snap)
	starts, _ := startup.Start(q) // evaluate reports the error
	for _, start := range slices.Backward(starts) {
		for _, p := range problem.Find(q, start) {
			if p.Stops && p.File == file {
				return &p
			}
		}
	}
	return nil
}

// deletedBy names what deletes a state file, such as "ExecStartPre in FILE".
func deletedBy(d node.Deletion) string {
	if d.File == "" {
		return d.By
	}
	return d.By + " in " + d.File
}

// isAboutChangedSetting reports whether p is a conflict between a setting and a state file that was written for another value.
func isAboutChangedSetting(p problem.Problem) bool {
	return isOneOf(p, finding.PolicyChanged, finding.ReservedCPUs, finding.ReservedMemory)
}

// isOneOf reports whether the problem p has the code of one of the given findings.
func isOneOf(p problem.Problem, rows ...finding.Row) bool {
	return slices.ContainsFunc(rows, func(row finding.Row) bool { return row.Code == p.Code })
}
