package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/migrate"
)

// stateFileAt finds out from the end of path which of the kubelet's state files it is. It reports false if path does
// not end in the name of any of them.
func stateFileAt(path string) (kubelet.File, bool) {
	for _, f := range kubelet.Files() {
		if strings.HasSuffix("/"+filepath.ToSlash(path), "/"+f.Name) {
			return f, true
		}
	}
	return kubelet.File{}, false
}

// followRename adjusts the in-place migration of f if the target release reads that file under another name, or not at
// all. For example, kubelet 1.33 renamed pod_status_manager_state to allocated_pods_state, so a migration across that
// release must write the file under the other name.
//
// stateFile says which of the kubelet's files f is, and earlier are the files that were converted before f.
func (o *migrateOptions) followRename(f *migratedFile, stateFile kubelet.File, earlier []*migratedFile) {
	// With --format, the conversion chooses the release. If that conversion has failed, release is empty.
	release := cmp.Or(o.to.Release, f.Release)
	isSkipped := f.Unused != ""
	if release == "" || isSkipped {
		return
	}
	targetReadsIt := stateFile.Span.Has(release)
	isConverted := f.code == exitGood
	otherName, wasRenamed := startup.OtherName[stateFile.Name]
	if !wasRenamed { // this file has only ever had one name
		if isConverted && !targetReadsIt {
			f.markUnusedAndLost("kubelet " + release + " keeps no such file")
			f.keepOnlyResizeLosses(earlier) // this affects only actuated_pods_state; any other file stays lost as a whole
		}
		return
	}
	otherPath := strings.TrimSuffix(f.File, stateFile.Name) + otherName
	if _, err := o.source.reader.Stat(otherPath); host.IsMissing(err) {
		if isConverted && !targetReadsIt { // the result becomes a new file with the name that the target reads
			f.Out, f.old = otherPath, nil
			f.Info = fmt.Sprintf("kubelet %s uses the file name %s; %s stays as it is", release, otherName, stateFile.Name)
		}
		return
	}
	// The file exists under both names. Only the one that the target reads may be written.
	if targetReadsIt {
		o.checkOtherFileIsOlder(f, otherPath, otherName)
	} else {
		o.deferToOtherFile(f, otherPath, fmt.Sprintf("kubelet %s reads %s instead, which ", release, otherName))
	}
}

// checkOtherFileIsOlder guards the migration of a state file that exists under two names, as it does after an upgrade
// to the release that renamed it. f is the file that the target release reads, and otherPath is the file with the other
// name.
//
// Only the modification times show which of the two is stale, and rewriting f would make f look like the current one.
// So unless the other file is older, this records a loss in f, which prevents the write without --allow-loss. The
// migration of a whole directory needs no such guard, because it compares the two files.
func (o *migrateOptions) checkOtherFileIsOlder(f *migratedFile, otherPath, otherName string) {
	// order is negative if f is older than the other file, and 0 if both have the same time.
	order, err := compareModTimes(o.source.reader, f.File, otherPath)
	otherMayBeCurrent := err == nil && order <= 0
	isRewrittenAlone := !o.source.isDir && !f.Same && f.code == exitGood
	if isRewrittenAlone && otherMayBeCurrent {
		const reason = "it lies beside this file and is not older: migrate the directory, which compares them"
		f.Losses = append(f.Losses, migrate.Loss{Path: otherName, Reason: reason})
	}
}

// deferToOtherFile handles a state file that exists under two names, of which the target release reads only the one at
// otherPath. It marks f, the file that is not read, as skipped, and decides whether that loses anything.
//
// Nothing is lost if both files convert to the same bytes, or if the other file is good and newer. Otherwise f's
// content counts as lost, unless f could not be converted and so already has an error. reasonPrefix starts the sentence
// that tells the user why f is skipped.
func (o *migrateOptions) deferToOtherFile(f *migratedFile, otherPath, reasonPrefix string) {
	order, statErr := compareModTimes(o.source.reader, f.File, otherPath)
	other := o.convertFile(otherPath)
	otherIsNewer := order < 0
	isConverted := f.code == exitGood
	switch {
	case statErr != nil:
		f.Error, f.code = statErr.Error(), exitUndecided
	case isConverted && bytes.Equal(f.new, other.new):
		f.markUnused(reasonPrefix + "says the same, as far as its format can")
	case otherIsNewer && other.source.State == kubelet.StateOK:
		f.markUnused(reasonPrefix + "is newer: this one is stale")
	case isConverted:
		f.markUnusedAndLost(reasonPrefix + "differs, and is broken or not newer")
		if len(f.Losses) > 0 {
			stale := o.source.shownToMove(otherPath)
			f.Info = fmt.Sprintf("to keep this file's state, run `mv -n %s %s` and migrate again",
				termtext.ShellPath(stale), termtext.ShellPath(stale+".stale"))
		}
	}
}

// compareModTimes returns -1, 0 or +1 if file a is older than, as old as, or newer than file b.
func compareModTimes(r *input.Reader, a, b string) (int, error) {
	x, errA := r.Stat(a)
	y, errB := r.Stat(b)
	if err := cmp.Or(errA, errB); err != nil {
		return 0, err
	}
	return x.ModTime().Compare(y.ModTime()), nil
}

// markUnused marks f as a file that is not written, because the target release does not read it. why is the reason
// to show the user. The results of converting f no longer matter then, so its losses, findings and error are cleared.
func (f *migratedFile) markUnused(why string) {
	f.Unused = why
	f.Losses, f.Gaps, f.Differences = nil, nil, nil
	f.Findings, f.Then, f.Warning = nil, nil, ""
	f.Error, f.isFaulty, f.code = "", false, exitGood
	f.betterGates, f.betterGatesKeepAll = nil, false
}

// markUnusedAndLost is like markUnused, but also records each non-empty field of the file as a loss.
func (f *migratedFile) markUnusedAndLost(why string) {
	f.markUnused(why)
	const whyLost = "the kubelet does not read this file"
	fields, err := nonEmptyFields(f.source.Content)
	if err != nil { // one loss without a path stands for the whole file
		f.Losses = []migrate.Loss{{Reason: whyLost}}
		return
	}
	for _, name := range fields {
		f.Losses = append(f.Losses, migrate.Loss{Path: name, Reason: whyLost})
	}
}

// nonEmptyFields returns the sorted JSON names of the top-level fields of a decoded state file that are not null or
// empty. Each kind of file has its own Go type, so the fields are found by way of JSON.
func nonEmptyFields(content any) (names []string, err error) {
	blob, err := json.Marshal(content)
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(blob, &fields); err != nil {
		return nil, err
	}
	emptyValues := []string{"null", "{}", "[]", `""`}
	for name, value := range sorted.All(fields) {
		if !slices.Contains(emptyValues, string(value)) {
			names = append(names, name)
		}
	}
	return names, nil
}

// keepOnlyResizeLosses corrects the losses of f, an actuated_pods_state that the target release does not read. At first
// its whole content counts as lost. But the file mostly repeats allocated_pods_state, which the target does read. The
// two differ only while a pod is being resized, so only those differences are really lost.
//
// earlier are the files that were converted before f. f stays unchanged unless a successfully converted
// allocated_pods_state is among them.
func (f *migratedFile) keepOnlyResizeLosses(earlier []*migratedFile) {
	for _, other := range earlier {
		isAllocatedFile := other.Kind == f.Kind && filepath.Base(other.File) == startup.AllocatedPods
		if len(f.Losses) > 0 && isAllocatedFile && other.code == exitGood {
			f.Losses = resizeLosses(f, other)
		}
	}
}

// resizeLosses returns a loss for each value in which actuated_pods_state differs from allocated_pods_state.
func resizeLosses(actuated, allocated *migratedFile) (losses []migrate.Loss) {
	for _, c := range kubelet.Changes(actuated.source.Content, allocated.source.Content) {
		losses = append(losses, migrate.Loss{Path: c.Path, Reason: startup.AllocatedPods + " differs, and this file is not read"})
	}
	return losses
}
