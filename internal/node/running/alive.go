package running

import (
	"errors"
	"path"
	"regexp"
	"slices"
)

// ofRuntime matches the cgroups of containers where the kubelet is told to make none for
// pods.
var ofRuntime = regexp.MustCompile(`^(k8s\.io|(cri-containerd|crio)-.*\.scope)$`)

// Alive reports whether any process lives in a pod. After a boot none does until the
// kubelet has started. It fails if that cannot be told, as of a copy.
func Alive(files Files) (bool, error) {
	dirs := roots(files)
	for _, dir := range []string{top(files), top(files) + "/system.slice"} {
		for _, name := range files.Names(dir) {
			if ofRuntime.MatchString(name) {
				dirs = append(dirs, path.Join(dir, name))
			}
		}
	}
	if slices.ContainsFunc(dirs, func(dir string) bool { return alive(files, dir, 8) }) {
		return true, nil
	}
	return false, whole(files)
}

// Listed reports whether Pods finds those that run: it knows only the cgroups that a kubelet
// makes for pods.
func Listed(files Files) bool {
	return slices.ContainsFunc(roots(files), func(dir string) bool { return alive(files, dir, 8) })
}

// whole returns an error unless the cgroups are those of the machine, or of a container
// that is a node itself, with its own systemd.
func whole(files Files) error {
	here := files.Names(top(files))
	has := func(name string) bool { return slices.Contains(here, name) }
	switch {
	case !has("cgroup.procs"):
		return errors.New("no cgroups are found")
	case has("release_agent"), has("cgroup.controllers") && !has("cgroup.type"): // only at the top, of version 1 and 2
		return nil
	case has("init.scope"), slices.Contains(files.Names(cgroups+"/systemd"), "init.scope"):
		return nil
	}
	return errors.New("a container sees only its own cgroups")
}
