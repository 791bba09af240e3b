package host

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/manifest"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Collection is the result of Collect: the snapshot of a node, and the archive from which it can be read again.
type Collection struct {
	*node.Snapshot
	// Top is the name of the directory that contains everything in Archive. It comes from the node's name, and is safe as a file name.
	Top string
	// Archive is a gzipped tar archive.
	Archive []byte
	// Masked are the paths of the files in which possible secrets were masked, so that they differ from those on the node.
	Masked []string
}

// diagnosisTime is how long the search for the damage in one file may take.
const diagnosisTime = 5 * time.Second

// unsafeInName matches what should not be in a file name: leading dashes and dots, and anything but letters, digits and "-._".
var unsafeInName = regexp.MustCompile(`^[-.]+|[^-.\w]+`)

// Collect reads a node, and packs the files and facts that it has read into an archive, with secrets masked. Reading
// that archive gives the same snapshot.
func Collect(ctx context.Context, opts Options) (*Collection, error) {
	opts.Whole = true // the archive must serve any later question about the node
	opts.ShowSecrets = false
	r, err := newReader(opts)
	if err != nil {
		return nil, err
	}
	if r.snap.Collected {
		return nil, fmt.Errorf("%q is already the output of ckpt collect", opts.Root)
	}
	recording := input.NewRecording(maxState)
	r.files.root.Tap = recording // from here on, each file that is read is recorded for the archive
	snap, err := r.readAll(ctx)
	switch {
	case err != nil:
		return nil, err
	case snap.Gaps.Denied() != nil:
		return nil, fmt.Errorf("%s cannot be read: permission denied; try again with sudo", snap.Gaps.Denied().Path)
	case snap.NoKubelet():
		return nil, fmt.Errorf("there is no kubelet: %s does not exist", snap.HostDir)
	}
	// The host name and the flag may differ from the name by which the list of pods knows the node.
	addresses := secret.AddressesOfNode(snap.Name, r.facts.Launch.Hostname, config.NewLine(r.facts.Launch.Args.Strings()).Hostname)
	safeName := cmp.Or(unsafeInName.ReplaceAllString(addresses.ReplaceString(snap.Name), "_"), "node")
	// The name is shortened so that it fits into a file name of 255 bytes, even with a prefix and an extension.
	collection := &Collection{Snapshot: snap, Top: fmt.Sprintf("%.200s", safeName)}
	recording.Rewrite(func(name string, content []byte) []byte {
		if name == path.Join("/", snap.Dir, rewrite.Log) { // it is always shortened, so it does not count as masked
			return summaryOfFixLog(content)
		}
		masked := r.maskFile(ctx, name, content, addresses)
		if !bytes.Equal(masked, content) {
			collection.Masked = append(collection.Masked, name)
		}
		return masked
	})
	slices.Sort(collection.Masked)
	recording.Rename(addresses.ReplaceString) // the node's name may contain an address, and is a part of the names of its static pods
	r.facts.StaticPods.Invalid = slices.Clone(r.facts.StaticPods.Invalid)
	for i, m := range r.facts.StaticPods.Invalid {
		if m.Why != "" { // the reason may quote any part of the manifest
			r.facts.StaticPods.Invalid[i].Why = "an archive leaves out the reason, which ckpt verify shows on the node"
		}
	}
	metadata, err := manifest.Encode(manifest.Manifest{Masked: collection.Masked, Facts: r.facts, Index: recording.Index()})
	if err != nil {
		return nil, err
	}
	collection.Archive, err = packArchive(addresses.Replace(metadata), collection.Top, recording)
	if ctx.Err() != nil { // cancelling cuts the diagnosis in maskState short without an error, so it is reported here
		return collection, ctx.Err()
	}
	return collection, err
}

// maskFile returns the content of a collected file with its secrets masked.
func (r *reader) maskFile(ctx context.Context, name string, content []byte, addresses *secret.Addresses) []byte {
	isConfig := slices.ContainsFunc(r.snap.Source.Files(), func(f config.File) bool { return path.Join("/", f.Name) == name })
	switch {
	case isConfig: // a file that the kubelet reads as its configuration is masked as such, whatever its path
		return addresses.Replace(secret.Config(content))
	case looksLikeStateFile(name):
		return maskState(ctx, name, content, addresses)
	case isWithin(name, "/sys") || path.Dir(name) == "/proc": // these describe the machine, and hold no secrets
		return content
	}
	return addresses.Replace(secret.Config(content)) // this masks the whole content of a file of an unknown kind
}

// maskState returns the content of a state file with its secrets masked. If the file is corrupt, masking first searches for
// the content before the damage, so that the masked file can still be diagnosed. That search may take up to diagnosisTime.
func maskState(ctx context.Context, name string, content []byte, addresses *secret.Addresses) []byte {
	ctx, cancel := context.WithTimeout(ctx, diagnosisTime)
	defer cancel()
	return secret.StateFile(ctx, name, content, addresses)
}

// MaskAlike masks the secrets in the nodes' state files, in place, as ckpt collect does. That lets ckpt diff compare a node with
// one from ckpt collect, without taking each mask for a difference. The nodes from ckpt collect are masked already, and are skipped.
func MaskAlike(ctx context.Context, nodes []*node.Snapshot) {
	for _, n := range nodes {
		if n.Collected {
			continue
		}
		addresses := secret.AddressesOfNode(n.Name)
		for name, content := range sorted.All(n.Files) {
			n.Files[name] = maskState(ctx, name, content, addresses)
		}
	}
}

// packArchive returns a gzipped tar archive with the manifest's text and the recorded files below the directory top.
func packArchive(text []byte, top string, recording *input.Recording) ([]byte, error) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	w := tar.NewWriter(z)
	// The tar writer rounds to the nearest second, which could give a time in the future.
	now := time.Now().Truncate(time.Second)
	if err := w.WriteHeader(&tar.Header{Name: top + "/", Typeflag: tar.TypeDir, Mode: 0o700, ModTime: now}); err != nil {
		return nil, err
	}
	if err := w.WriteHeader(&tar.Header{Name: top + manifestFile, Size: int64(len(text)), Mode: 0o600, ModTime: now}); err != nil {
		return nil, err
	}
	if _, err := w.Write(text); err != nil {
		return nil, err
	}
	if err := recording.WriteTree(w, top); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	if err := z.Close(); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}
