package host

import (
	"bytes"
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// invalidFile is a file in staticPodPath that the kubelet refuses as a manifest.
type invalidFile struct {
	path    string
	content input.Contents
	err     error
	// releases are those that refuse the file. It is nil if all do.
	releases []string
}

// releasesRefusing returns the releases that refuse a static pod, and the reason of the oldest. It tries all releases,
// because an archive must serve a question about any of them.
func (r staticPodReader) releasesRefusing(pod *inventory.StaticPod) (releases []string, why error) {
	if !pod.MayBeRefused() {
		return nil, nil
	}
	for _, release := range startup.Releases() {
		if err := pod.RefusalBy(r.snap.SettingsIn(release)); err != nil {
			releases, why = append(releases, release), cmp.Or(why, err)
		}
	}
	return releases, why
}

var errNoManifest = errors.New("not a manifest: it is not YAML or JSON")

// mayBeManifest reports whether a large file may be a manifest, judging by its first bytes. It is false for a file such as a
// database or an archive.
func mayBeManifest(head []byte) bool {
	if bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff")) { // YAML may be in UTF-16
		return true
	}
	hasKeyOrComment := bytes.ContainsAny(head, ":#")
	return !bytes.Contains(head, []byte{0}) && (hasKeyOrComment || len(bytes.TrimSpace(head)) == 0)
}

var (
	// nameField finds the value of each key "name" in YAML or JSON that may not parse.
	nameField   = lazyregexp.New(`\bname["']?\s*:\s*["']?([a-z0-9][-a-z0-9.]*)`)
	commentLine = lazyregexp.New(`(?m)^[ \t]*#.*`)
)

// entry returns what the snapshot records of the file, apart from its pod.
func (f invalidFile) entry() inventory.InvalidManifest {
	// The YAML error for a key such as null ends with the key's whole value, which may be secret. Masking comes first, because it
	// needs the closing quote of a value.
	why, _, _ := strings.Cut(secret.Text(f.err.Error()), " of type: ")
	return inventory.InvalidManifest{File: secret.Path(f.path), Why: why, Releases: f.releases}
}

// stem returns the file's name without its extension.
func (f invalidFile) stem() string { return strings.TrimSuffix(path.Base(f.path), path.Ext(f.path)) }

func isNamedLikeManifest(file string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json", ".manifest"}, path.Ext(file))
}

// isCommentedOut reports whether the file has only comments, which is a way to stop its pod on purpose.
func (f invalidFile) isCommentedOut() bool {
	text := charset.Decode(f.content.Bytes)
	rest := commentLine().ReplaceAll(text, nil)
	return len(rest) < len(text) && len(bytes.Trim(rest, "- \t\r\n")) == 0
}

// skippedFiles returns the invalid files that are named like a manifest, and are not commented out. It leaves out a file whose
// error is already listed.
func skippedFiles(manifests manifestFiles, listed []inventory.InvalidManifest) (skipped []inventory.InvalidManifest) {
	for _, file := range manifests.invalid {
		if !isNamedLikeManifest(file.path) || file.isCommentedOut() {
			continue
		}
		entry := file.entry()
		isListed := slices.ContainsFunc(listed, func(m inventory.InvalidManifest) bool { return m.File == entry.File && m.References == nil })
		if !isListed {
			skipped = append(skipped, entry)
		}
	}
	return skipped
}

// podNames returns the names of the pods for which the file may be meant. isWiped is set if the file is named like a manifest,
// but is empty or has only NUL bytes, as after a failed write.
func (f invalidFile) podNames() (names map[string]bool, isWiped bool) {
	names = map[string]bool{f.stem(): true}
	if mistake, ok := errors.AsType[inventory.MistakeError](f.err); ok && mistake.Pod != "" {
		names[mistake.Pod] = true
		return names, false
	}
	text := commentLine().ReplaceAll(f.content.Bytes, nil)
	isBinary := !isNamedLikeManifest(f.path) && bytes.Contains(text, []byte{0}) // such as an archive of manifests
	if f.isCommentedOut() || isBinary {
		return nil, false
	}
	for _, match := range nameField().FindAllSubmatch(text, -1) {
		names[string(match[1])] = true
	}
	return names, isNamedLikeManifest(f.path) && len(bytes.Trim(text, "\x00 \t\r\n")) == 0
}

// matchInvalidFiles returns the running static pods that have an invalid manifest and no valid one, sorted by UID. uids are the
// UIDs of the node's pods by name. A file that belongs to no running pod is left out, because the kubelet only skips it.
func (r staticPodReader) matchInvalidFiles(
	manifests manifestFiles, uids map[node.Pod][]string, evidence inventory.Evidence,
) (all []inventory.InvalidManifest) {
	byPod := map[string]inventory.InvalidManifest{}
	for _, file := range manifests.invalid {
		names, isWiped := file.podNames()
		mistake, isMistake := errors.AsType[inventory.MistakeError](file.err)
		hasBadName := isMistake && mistake.Pod == ""
		entry := file.entry()
		isRefusedByOwnKubelet := file.releases == nil || slices.Contains(file.releases, r.snap.Kubelet.Release)
		entry.Outlived = isRefusedByOwnKubelet && r.hasStartedWith(file.content.Written)
		for pod, candidates := range uids {
			uid := candidates[0] // a running pod comes first
			observed := evidence.Cgroups[uid]
			hasValid := slices.ContainsFunc(manifests.valid[pod], func(m staticManifest) bool { return m.refusedBy == nil || file.releases == nil })
			earlier, hasMatch := byPod[uid]
			if observed == nil || hasValid || (hasMatch && entry.Outlived && !earlier.Outlived) {
				continue
			}
			isBackupOfMatch := hasMatch && isNamedLikeManifest(earlier.File) && !isNamedLikeManifest(file.path)
			if isBackupOfMatch && entry.Outlived == earlier.Outlived {
				continue
			}
			// A copy such as api.yaml.orig that no kubelet accepts cannot have started a pod since it was written.
			if file.releases == nil && !isNamedLikeManifest(file.path) && !r.isNewerThanPod(file.content.Written, uid, observed) {
				continue
			}
			name := strings.TrimSuffix(pod.Name, "-"+r.snap.Name)
			isStatic := running.IsStaticUID(uid) || bytes.Contains(file.content.Bytes, []byte(uid)) // a manifest may set any UID
			isMeant := names[name] || (hasBadName && hasOnlyContainers(observed, names)) ||
				(isWiped && (!hasMatch || earlier.Outlived) && r.wasManifestOf(file, name, observed))
			if isStatic && isMeant {
				entry.Pod = uid
				byPod[uid] = entry
			}
		}
	}
	for _, manifest := range sorted.All(byPod) {
		all = append(all, manifest)
	}
	return all
}

// hasOnlyContainers reports whether the names of a pod's containers are known, and are all among names.
func hasOnlyContainers(observed *running.Pod, names map[string]bool) bool {
	known := slices.DeleteFunc(slices.Clone(observed.Containers), func(c running.Container) bool { return c.Name == "" })
	return len(known) > 0 && !slices.ContainsFunc(known, func(c running.Container) bool { return !names[c.Name] })
}

// wasManifestOf reports whether a wiped file was the manifest of a running pod that has none now. name is the pod's name
// without that of the node. The other explanation is that the manifest was moved away, and that the file is unrelated.
func (r staticPodReader) wasManifestOf(wiped invalidFile, name string, observed *running.Pod) bool {
	if !r.isNewerThanPod(wiped.content.Written, observed.UID, observed) { // it was already empty when the pod was created
		return false
	}
	noFileHasMoved := !r.isNewerThanPod(r.files.modTime(path.Dir(wiped.path)), observed.UID, observed)
	return noFileHasMoved || hasOnlyWordsOf(wiped.stem(), name)
}

// hasOnlyWordsOf reports whether a file's name consists of words from a pod's name. Numbers and the word "pod" do not count,
// so 10-apiserver-pod fits the pod kube-apiserver, but kube-vip does not.
func hasOnlyWordsOf(file, pod string) bool {
	wordsOf := func(name string) []string {
		return strings.FieldsFunc(name, func(c rune) bool { return !unicode.IsLetter(c) })
	}
	words := slices.DeleteFunc(wordsOf(file), func(word string) bool { return word == "pod" })
	return len(words) > 0 && !slices.ContainsFunc(words, func(word string) bool { return !slices.Contains(wordsOf(pod), word) })
}

// matchReferences returns the manifests that refer to API objects, sorted by path. It ignores the
// feature gate that forbids this, because an archive must serve a question about any release and any setting.
//
// A pod can have several manifests, such as api.yaml and api.bak. A kubelet runs one that it accepts, so the pod is lost only
// if all have references. The loss is then recorded for the first file that is named like a manifest, or else for the first file.
// Other files with references are returned only if they are named like a manifest.
func (r staticPodReader) matchReferences(
	manifests manifestFiles, uids map[node.Pod][]string, evidence inventory.Evidence,
) (all []inventory.InvalidManifest) {
	// StartedAsConfigured is false if the caller has replaced the node's own feature gates.
	isRefusedByOwnKubelet := r.snap.Kubelet.StartedAsConfigured && inventory.RefusesAPIReferences(r.snap.InstalledSettings())
	for pod, copies := range manifests.valid {
		allRefer := !slices.ContainsFunc(copies, func(m staticManifest) bool { return m.references == nil })
		original := max(0, slices.IndexFunc(copies, func(m staticManifest) bool { return isNamedLikeManifest(m.path) }))
		isNewToKubelet := slices.ContainsFunc(copies, func(m staticManifest) bool { return !r.hasStartedWith(m.written) })
		for i, m := range copies {
			podDependsOnIt := allRefer && i == original
			if m.references == nil || !(podDependsOnIt || isNamedLikeManifest(m.path)) {
				continue
			}
			entry := inventory.InvalidManifest{File: secret.Path(m.path), References: m.references, Outlived: isRefusedByOwnKubelet && !isNewToKubelet}
			if candidates := uids[pod]; podDependsOnIt && len(candidates) > 0 && evidence.Cgroups[candidates[0]] != nil {
				entry.Pod = candidates[0]
			}
			all = append(all, entry)
		}
	}
	slices.SortFunc(all, func(a, b inventory.InvalidManifest) int { return strings.Compare(a.File, b.File) })
	return all
}

// hasStartedWith reports whether a kubelet runs with the node's present binary and configuration, and has started after a
// manifest was written.
func (r staticPodReader) hasStartedWith(written time.Time) bool {
	n := r.snap
	return n.Kubelet.Running && n.Since.Config == nil && !n.Since.Binary && !written.After(lastStart(r.files))
}
