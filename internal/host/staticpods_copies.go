package host

import (
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/collections"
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
		extendsName := func(m staticManifest) bool {
			return isNamedLikeManifest(m.path) && strings.HasPrefix(file.path, m.path)
		}
		isBackup := slices.ContainsFunc(valid, extendsName) // such as api.yaml.bak
		isMeant := isBackup || (isNamedLikeManifest(file.path) && file.stem() == valid[0].spec.Name)
		if mistake, ok := errors.AsType[inventory.MistakeError](file.err); ok && mistake.Pod != "" {
			isMeant = mistake.Pod == valid[0].spec.Name
		}
		isListed := slices.ContainsFunc(valid, func(m staticManifest) bool { return m.path == file.path }) // only other releases refuse it
		if isMeant && !isListed {
			copies = append(copies, staticManifest{path: file.path, written: file.content.Written})
		}
	}
	slices.SortFunc(copies, func(a, b staticManifest) int { return strings.Compare(a.path, b.path) })
	return copies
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
	// so that edit replaces the pod too. A file such as api.yaml.broken is more likely new, unless the directory has had no new file.
	changed = copies[chosen].written
	hasNoNewFile := !r.files.modTime(path.Dir(copies[chosen].path)).After(lastStart(r.files))
	for _, refused := range copies[chosen+1:] {
		if (isNamedLikeManifest(refused.path) || hasNoNewFile) && refused.written.After(changed) {
			changed = refused.written
		}
	}
	return copies[chosen], changed
}
