package host

import (
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// copiesOf returns the files of a pod that has a valid manifest, in the order in which the kubelet reads them. An invalid file counts
// if it is clearly meant for the pod. It has no spec.
func (files manifestFiles) copiesOf(pod node.Pod) []staticManifest {
	valid := files.valid[pod]
	copies := slices.Clone(valid)
	for _, file := range files.invalid {
		isListed := slices.ContainsFunc(valid, func(m staticManifest) bool { return m.path == file.path }) // only other releases refuse it
		if file.isCopyOf(valid) && !isListed {
			copies = append(copies, staticManifest{path: file.path, written: file.content.Written})
		}
	}
	slices.SortFunc(copies, func(a, b staticManifest) int { return strings.Compare(a.path, b.path) })
	return copies
}

// isCopyOf reports whether the file is clearly meant for the pod that has these valid manifests. The pod's name in the file
// decides. If that name cannot be read, the file's own name decides.
func (f invalidFile) isCopyOf(valid []staticManifest) bool {
	podName := valid[0].spec.Name
	if mistake, ok := errors.AsType[inventory.MistakeError](f.err); ok && mistake.Pod != "" {
		return mistake.Pod == podName
	}
	isBackup := slices.ContainsFunc(valid, func(m staticManifest) bool { // as api.yaml.bak is of api.yaml
		return isNamedLikeManifest(m.path) && strings.HasPrefix(f.path, m.path)
	})
	return isBackup || (isNamedLikeManifest(f.path) && f.stem() == podName)
}

// describeCopies returns what the snapshot records of the files of a pod.
func describeCopies(pod node.Pod, copies []staticManifest) inventory.ManifestCopies {
	describe := func(m staticManifest) inventory.ManifestCopy {
		return inventory.ManifestCopy{File: secret.Path(m.path), Invalid: m.spec == nil, RefusedBy: m.refusedBy, HasReferences: m.references != nil}
	}
	return inventory.ManifestCopies{Pod: pod.String(), Files: collections.MapSlice(copies, describe)}
}

// manifestToRun returns the file from which the node's kubelet runs a pod. If that kubelet refuses all copies, it returns the last
// one with a spec, because the pod may still run. changed is the time of the last edit that may replace the pod.
func (r staticPodReader) manifestToRun(pod node.Pod, copies []staticManifest) (manifest staticManifest, changed time.Time) {
	if len(copies) == 1 {
		return copies[0], copies[0].written
	}
	chosen := describeCopies(pod, copies).ChosenBy(r.snap.InstalledSettings())
	for i, m := range slices.Backward(copies) {
		if chosen < 0 && m.spec != nil {
			chosen = i
		}
	}
	// The pod may have run from a later file until an edit made that file invalid. A pod's UID depends on the path of its manifest,
	// so that edit replaces the pod too.
	//
	// A file such as api.yaml.broken is usually new, and then the pod never ran from it. So such a file counts only if the
	// directory shows that no file was added since the kubelet's last start.
	changed = copies[chosen].written
	mayHaveNewFile := r.files.modTime(path.Dir(copies[chosen].path)).After(lastStart(r.files))
	for _, refused := range copies[chosen+1:] {
		if (isNamedLikeManifest(refused.path) || !mayHaveNewFile) && refused.written.After(changed) {
			changed = refused.written
		}
	}
	if arrived := r.arrivalOfBackup(copies[chosen], copies[:chosen]); arrived.After(changed) {
		changed = arrived
	}
	return copies[chosen], changed
}

// changedManifests returns the changed files of each static pod whose manifest counts as edited or rewritten.
func (r staticPodReader) changedManifests(specs []inventory.Spec, manifests manifestFiles) (changed []inventory.ChangedManifest) {
	for _, spec := range specs {
		if spec.Manifest != inventory.Edited && spec.Manifest != inventory.Rewritten {
			continue
		}
		copies := manifests.copiesOf(nameOf(&spec))
		chosen, _ := r.manifestToRun(nameOf(&spec), copies)
		// A file whose name sorts after the chosen one counts too, because the pod may have run from it until it became invalid.
		touched := slices.DeleteFunc(copies, func(m staticManifest) bool { return m.path < chosen.path || !m.written.After(lastStart(r.files)) })
		switch {
		case spec.Manifest == inventory.Edited:
			changed = append(changed, inventory.ChangedManifest{Pod: spec.UID, File: chosen.path})
		case len(touched) == 0: // the file is a backup that seems to be new; see arrivalOf
			changed = append(changed, inventory.ChangedManifest{Pod: spec.UID, File: chosen.path, Touched: path.Dir(chosen.path)})
		default:
			for _, m := range touched {
				changed = append(changed, inventory.ChangedManifest{Pod: spec.UID, File: m.path, Touched: m.path})
			}
		}
	}
	return changed
}

// arrivalOfBackup returns when winner, the file that the kubelet will run, appeared in the directory. It returns the zero time
// unless winner is a backup that is new since the kubelet's last start. earlier are the pod's files whose names sort before winner.
func (r staticPodReader) arrivalOfBackup(winner staticManifest, earlier []staticManifest) time.Time {
	// A change time is also new after chmod, or after the files were moved out and back. The sign of that is an earlier manifest with a
	// new change time and an old modification time. An earlier backup shows nothing, because it may be new too.
	isOnlyTouched := func(m staticManifest) bool {
		return isNamedLikeManifest(m.path) && !r.arrivalOf(m.path).IsZero() && !m.written.After(lastStart(r.files))
	}
	if isNamedLikeManifest(winner.path) || slices.ContainsFunc(earlier, isOnlyTouched) {
		return time.Time{}
	}
	return r.arrivalOf(winner.path)
}

// arrivalOf returns the latest time at which a file can have been put into its directory. It returns the zero time if the file was
// already there at the kubelet's last start.
//
// Tools such as mv, sed -i.bak and cp -p leave the old modification time on a file, so only the change time of its inode shows
// that it is new. chmod sets that time too, but does not change the directory.
func (r staticPodReader) arrivalOf(file string) time.Time {
	if !r.snap.Live { // in a copy of a node, every inode is new
		return time.Time{}
	}
	info, err := r.files.stat(file)
	dir, dirErr := r.files.stat(path.Dir(file))
	if err != nil || dirErr != nil || !isInstalledSinceStart(r.files, info) || !isInstalledSinceStart(r.files, dir) {
		return time.Time{}
	}
	return slices.MinFunc([]time.Time{input.ChangeTime(info), dir.ModTime()}, time.Time.Compare)
}
