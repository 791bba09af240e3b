package host

import (
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// IsUsedByKubelet reports whether a kubelet depends on file, a path on this machine. It asks each node whose root directory
// contains the file.
func IsUsedByKubelet(file string) bool {
	s := newSearch(Options{})
	for root := s.opts.absolutePath(file); root != path.Dir(root); {
		root = path.Dir(root)
		opts, isNode := s.nodeAtRoot(root)
		isFile := func(name string) bool {
			resolved, err := opts.plainFiles().Resolve(name)
			return err == nil && rewrite.IsSameFile(resolved, file)
		}
		if isNode && slices.ContainsFunc(filesOfKubelet(opts), isFile) {
			return true
		}
	}
	return false
}

// filesOfKubelet returns the paths on a node of its kubelet's units, environment files, configuration, kubeconfig, static pod
// manifests and state files.
func filesOfKubelet(opts Options) (names []string) {
	r := readerThrough(opts.plainFiles(), opts)
	r.readSource(r.readLaunch())
	names = append(names, r.snap.Kubeconfig)
	for _, f := range r.snap.Source.Files() {
		names = append(names, f.Name)
	}
	for _, f := range stateFiles() {
		names = append(names, path.Join(r.snap.Dir, f.Name))
	}
	if dir := r.snap.Source.StaticPodPath(); dir != "" {
		names = append(names, dir) // it may be a single file
		manifests, _ := r.files.names(dir)
		for _, name := range manifests {
			names = append(names, path.Join(dir, name))
		}
	}
	// The snapshot names only the files that supply a flag. A recording also has the other units and scripts.
	recording := input.NewRecording(maxState)
	r.files.root.Tap = recording
	r.findLaunch()
	recording.Rewrite(func(name string, content []byte) []byte {
		names = append(names, name)
		return content
	})
	return names
}
