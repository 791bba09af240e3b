package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// otherFileName maps each name of the pods' state file to the other: 1.33 renamed it, and no kubelet reads both.
var otherFileName = map[string]string{startup.PodStatusManager: startup.AllocatedPods, startup.AllocatedPods: startup.PodStatusManager}

// stateFileAt returns the kubelet's state file whose name path ends in.
func stateFileAt(path string) (kubelet.File, bool) {
	for _, f := range kubelet.Files() {
		if strings.HasSuffix("/"+filepath.ToSlash(path), "/"+f.Name) {
			return f, true
		}
	}
	return kubelet.File{}, false
}

// followRename handles a file f that is migrated in place although the target release may read it under another name,
// or not at all. stateFile says which of the kubelet's files f is, and earlier are the files converted before it.
//
// If the target has no such file, f is skipped and its content counts as lost. If the target has renamed the file, f is
// written under the new name, unless that exists. If both names exist, only the file that the target reads is written,
// and their modification times say which is stale. Rewriting f alone therefore counts as a loss if the other file is at
// least as new.
func (o *migrateOptions) followRename(r *input.Reader, f *migratedFile, stateFile kubelet.File, earlier []*migratedFile) {
	release := cmp.Or(o.to.Release, f.Release)
	if release == "" || f.Unused != "" {
		return
	}
	otherName, targetReadsIt := otherFileName[stateFile.Name], stateFile.Span.Has(release)
	if otherName == "" {
		if !targetReadsIt && f.code == exitGood {
			f.skipAsLost("kubelet " + release + " keeps no such file")
			f.keepOnlyResizeLosses(earlier)
		}
		return
	}
	otherPath := strings.TrimSuffix(f.File, stateFile.Name) + otherName
	if _, err := os.Lstat(otherPath); errors.Is(err, fs.ErrNotExist) {
		if !targetReadsIt && f.code == exitGood {
			f.Out, f.old = otherPath, nil
			f.Info = fmt.Sprintf("kubelet %s keeps this in %s; %s stays as it is", release, otherName, stateFile.Name)
		}
		return
	}
	if !targetReadsIt {
		o.deferToOtherFile(r, f, otherPath, fmt.Sprintf("kubelet %s reads %s instead, which ", release, otherName))
		return
	}
	// A new modification time would make the other file look stale.
	order, err := compareModTimes(f.File, otherPath)
	rewrittenAlone := !o.isDir && !f.Same && f.code == exitGood
	if err == nil && order <= 0 && rewrittenAlone {
		const reason = "it lies beside this file and is not older: migrate the directory, which compares them"
		f.Losses = append(f.Losses, loss{Path: otherName, Reason: reason})
	}
}

// deferToOtherFile marks f as skipped, because the target release reads the file at otherPath instead. Nothing is lost
// if both convert to the same bytes, or if the other file is good and newer. Otherwise f's content counts as lost; if f
// could not be converted, it keeps that error. reasonPrefix starts the sentence that tells the user why f is skipped.
func (o *migrateOptions) deferToOtherFile(r *input.Reader, f *migratedFile, otherPath, reasonPrefix string) {
	order, err := compareModTimes(f.File, otherPath)
	c, readErr := r.ReadFile(otherPath, nil)
	other := o.convertFile(otherPath, c.Bytes, readErr)
	otherIsNewer := order < 0
	switch {
	case err != nil:
		f.Error, f.code = err.Error(), exitUndecided
	case f.code == exitGood && bytes.Equal(f.new, other.new):
		f.skipWithoutLoss(reasonPrefix + "says the same, as far as its format can")
	case otherIsNewer && other.source.State == kubelet.StateOK:
		f.skipWithoutLoss(reasonPrefix + "is newer: this one is stale")
	case f.code == exitGood:
		f.skipAsLost(reasonPrefix + "differs, and is broken or not newer")
		if len(f.Losses) > 0 {
			f.Info = fmt.Sprintf("to keep this file's state, run `mv -n %s %s` and migrate again",
				termtext.ShellWord(otherPath), termtext.ShellWord(otherPath+".stale"))
		}
	}
}

// compareModTimes returns -1, 0 or +1 if file a is older than, as old as, or newer than file b.
func compareModTimes(a, b string) (int, error) {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	if err := errors.Join(errA, errB); err != nil {
		return 0, err
	}
	return x.ModTime().Compare(y.ModTime()), nil
}

// skipWithoutLoss marks f as not to be written, for the reason why, and clears its losses, findings and error.
func (f *migratedFile) skipWithoutLoss(why string) {
	f.Losses, f.Gaps, f.Then, f.Findings, f.Differences = nil, nil, nil, nil, nil
	f.Unused, f.Error, f.code = why, "", exitGood
}

// skipAsLost marks f as not to be written, for the reason why, and records each of its non-empty fields as a loss.
func (f *migratedFile) skipAsLost(why string) {
	f.skipWithoutLoss(why)
	const reason = "the kubelet does not read this file"
	var fields map[string]json.RawMessage
	if blob, err := json.Marshal(f.source.Content); err != nil || json.Unmarshal(blob, &fields) != nil {
		f.Losses = []loss{{Reason: reason}}
	}
	for name, value := range sorted.All(fields) {
		if !slices.Contains([]string{"null", "{}", "[]", `""`}, string(value)) {
			f.Losses = append(f.Losses, loss{Path: name, Reason: reason})
		}
	}
}

// keepOnlyResizeLosses shortens f.Losses for an actuated_pods_state that the target release does not read. That file
// mostly repeats allocated_pods_state, which the target does read. So only the differences between the two files are
// lost, and those are the pod resizes that are under way. f stays unchanged unless earlier, the files that were
// converted before f, has a successfully converted allocated_pods_state.
func (f *migratedFile) keepOnlyResizeLosses(earlier []*migratedFile) {
	for _, other := range earlier {
		isAllocatedFile := other.Kind == f.Kind && filepath.Base(other.File) == startup.AllocatedPods
		if len(f.Losses) > 0 && isAllocatedFile && other.code == exitGood {
			f.Losses = nil
			for _, c := range kubelet.Changes(f.source.Content, other.source.Content) {
				f.Losses = append(f.Losses, loss{Path: c.Path, Reason: startup.AllocatedPods + " differs, and this file is not read"})
			}
		}
	}
}
