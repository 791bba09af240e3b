package host

import (
	"path"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/collections"
)

// runtimeConfigDirs hold the configuration of containerd and CRI-O in the known distributions.
var runtimeConfigDirs = []string{"/etc/containerd", "/etc/containerd/conf.d", "/etc/cri/conf.d", "/etc/crio", "/etc/crio/crio.conf.d",
	"/etc/k0s", "/etc/k0s/containerd.d", "/var/lib/rancher/k3s/agent/etc/containerd", "/var/lib/rancher/rke2/agent/etc/containerd",
	"/var/snap/microk8s/current/args"}

// configuredDirs returns the runtime's default directories, and any others that dirsIn finds in its configuration.
func configuredDirs(files nodeFiles, dirsIn func(toml []byte) []string, defaults ...string) []string {
	dirs := defaults
	for _, dir := range runtimeConfigDirs {
		for _, name := range files.listDir(dir) {
			if ext := path.Ext(name); ext != ".toml" && ext != ".conf" && ext != "" {
				continue
			}
			text, _ := files.readFile(path.Join(dir, name))
			for _, named := range dirsIn(text) {
				dirs = collections.AppendUnique(dirs, named)
			}
		}
	}
	return dirs
}

var cniDirSetting = regexp.MustCompile(`(?m)^[^#\n]*\b(?:conf|network)_dir["']?\s*=\s*["'](/[^"'\n]*)`)

func cniDirsIn(toml []byte) (dirs []string) {
	for _, setting := range cniDirSetting.FindAllSubmatch(toml, -1) {
		dirs = append(dirs, string(setting[1]))
	}
	return dirs
}

// lacksNetwork reports whether the runtime has a directory for CNI, but no network in it. It then tells the kubelet that
// the network is not ready. A copy without such a directory shows nothing.
func lacksNetwork(files nodeFiles) (lacks bool) {
	isNetwork := func(name string) bool {
		return slices.Contains([]string{".conf", ".conflist", ".json"}, path.Ext(name))
	}
	for _, dir := range configuredDirs(files, cniDirsIn, "/etc/cni/net.d") {
		if slices.ContainsFunc(files.listDir(dir), isNetwork) {
			return false
		}
		lacks = lacks || files.isDir(dir)
	}
	return lacks
}
