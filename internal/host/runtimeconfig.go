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

// configuredDirs returns the container runtime's directories of one kind, such as those for CNI. The result has defaults,
// followed by the directories that the function dirsIn extracts from each of the runtime's configuration files.
func configuredDirs(files nodeFiles, dirsIn func(toml []byte) []string, defaults ...string) []string {
	dirs := defaults
	for _, dir := range runtimeConfigDirs {
		for _, name := range files.listDir(dir) {
			mayBeConfigFile := slices.Contains([]string{".toml", ".conf", ""}, path.Ext(name))
			if !mayBeConfigFile {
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

// cniDirSetting matches a setting conf_dir or network_dir that is not commented out. Its only group is the directory.
var cniDirSetting = regexp.MustCompile(`(?m)^[^#\n]*\b(?:conf|network)_dir["']?\s*=\s*["'](/[^"'\n]*)`)

// cniDirsIn returns the directories for CNI configuration that a configuration file of the container runtime names.
func cniDirsIn(toml []byte) []string { return settingsIn(toml, cniDirSetting) }

// settingsIn returns the first group of each match of setting in a configuration file.
func settingsIn(toml []byte, setting *regexp.Regexp) (values []string) {
	for _, match := range setting.FindAllSubmatch(toml, -1) {
		values = append(values, string(match[1]))
	}
	return values
}

// storageSetting matches graphroot in storage.conf, and root in CRI-O's own configuration. Its only group is the directory.
var storageSetting = regexp.MustCompile(`(?m)^[ \t]*(?:graph)?root\s*=\s*["'](/[^"'\n]*)`)

// crioStorageDirs returns the configured directories in which CRI-O may keep its containers on disk.
func crioStorageDirs(files nodeFiles) []string {
	if !files.isDir("/run/containers/storage") { // CRI-O has no containers
		return nil
	}
	dirsIn := func(toml []byte) []string { return settingsIn(toml, storageSetting) }
	shared, _ := files.readFile("/etc/containers/storage.conf")
	return configuredDirs(files, dirsIn, dirsIn(shared)...)
}

// lacksNetwork reports whether the container runtime has a directory for CNI configuration, but no network is defined in
// it. The runtime then tells the kubelet that the network is not ready. The result is false if there is no such directory,
// because a copy of a node may have left it out.
func lacksNetwork(files nodeFiles) bool {
	isNetwork := func(name string) bool {
		return slices.Contains([]string{".conf", ".conflist", ".json"}, path.Ext(name))
	}
	anyDirExists := false
	for _, dir := range configuredDirs(files, cniDirsIn, "/etc/cni/net.d") {
		if slices.ContainsFunc(files.listDir(dir), isNetwork) {
			return false
		}
		anyDirExists = anyDirExists || files.isDir(dir)
	}
	return anyDirExists
}
