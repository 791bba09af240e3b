package host

import (
	"bytes"
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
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

// releasesRefusing returns the releases that refuse a static pod for its pod-level resources, and the reason of the oldest. It
// tries all releases, because an archive must serve a question about any of them.
func (r staticPodReader) releasesRefusing(pod *inventory.StaticPod) (releases []string, why error) {
	if !pod.HasPodLevel {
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

// podNames returns the names of the pods for which the file may be meant. isWiped is set if the file is named like a manifest,
// but is empty or has only NUL bytes, as after a failed write.
func (f invalidFile) podNames() (names map[string]bool, isWiped bool) {
	extension := path.Ext(f.path)
	isNamedLikeManifest := slices.Contains([]string{".yaml", ".yml", ".json", ".manifest"}, extension)
	text := commentLine().ReplaceAll(f.content.Bytes, nil)
	isCommentedOut := len(text) < len(f.content.Bytes) && len(bytes.Trim(text, "- \t\r\n")) == 0 // which stops the pod on purpose
	isBinary := !isNamedLikeManifest && bytes.Contains(text, []byte{0})                          // such as an archive of manifests
	if isCommentedOut || isBinary {
		return nil, false
	}
	names = map[string]bool{strings.TrimSuffix(path.Base(f.path), extension): true}
	for _, match := range nameField().FindAllSubmatch(text, -1) {
		names[string(match[1])] = true
	}
	return names, isNamedLikeManifest && len(bytes.Trim(text, "\x00 \t\r\n")) == 0
}

// matchInvalidFiles returns the running static pods that have an invalid manifest and no valid one, sorted by UID. uids are the
// UIDs of the node's pods by name. A file that belongs to no running pod is left out, because the kubelet only skips it.
func (r staticPodReader) matchInvalidFiles(
	manifests manifestFiles, uids map[node.Pod][]string, evidence inventory.Evidence,
) (all []inventory.InvalidManifest) {
	byPod := map[string]inventory.InvalidManifest{}
	for _, file := range manifests.invalid {
		if r.hasOutlivedReading(file) {
			continue
		}
		names, isWiped := file.podNames()
		for pod, candidates := range uids {
			uid := candidates[0] // a running pod comes first
			hasValid := slices.ContainsFunc(manifests.valid[pod], func(m staticManifest) bool { return !m.isRefused || file.releases == nil })
			lacksManifest := running.IsStaticUID(uid) && evidence.Cgroups[uid] != nil && !hasValid
			_, hasMatch := byPod[uid]
			// A file that was already empty when the pod was created cannot be its manifest.
			mayBeWipedManifest := isWiped && !hasMatch && r.isNewerThanPod(file.content.Written, uid, evidence.Cgroups[uid])
			isMeant := names[strings.TrimSuffix(pod.Name, "-"+r.snap.Name)] || mayBeWipedManifest
			if lacksManifest && isMeant {
				byPod[uid] = inventory.InvalidManifest{Pod: uid, File: secret.Path(file.path), Why: secret.Text(file.err.Error()),
					Releases: file.releases}
			}
		}
	}
	for _, manifest := range sorted.All(byPod) {
		all = append(all, manifest)
	}
	return all
}

// hasOutlivedReading reports whether the node's pods still run although a kubelet like the simulated one has started with this file.
// That kubelet has then accepted the file, or none of the pods depends on it.
func (r staticPodReader) hasOutlivedReading(file invalidFile) bool {
	n := r.snap
	if file.releases != nil && !slices.Contains(file.releases, n.Kubelet.Release) { // the node's own kubelet shows nothing about others
		return false
	}
	isOtherRelease := len(n.Releases) > 0 && n.Settings().Release != n.Kubelet.Release
	isSameKubelet := n.Kubelet.Running && n.Since.Config == nil && !n.Since.Binary && !isOtherRelease
	return isSameKubelet && !file.content.Written.After(lastStart(r.files))
}
