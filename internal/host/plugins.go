package host

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// findPluginSockets looks for the sockets of device plugins. Their directory ignores --root-dir.
func (r *reader) findPluginSockets() startup.PluginSockets {
	const dir, kubeletSocket = node.StateDir + "/device-plugins", "kubelet.sock"
	names, _ := r.files.SpecialNames(r.pathInRoot(dir)) // an error leaves the answer unknown
	for _, name := range r.listDir(dir) {
		if strings.HasSuffix(name, ".sock") { // some copies have an empty file for a socket
			names = append(names, name)
		}
	}
	isPlugin := func(name string) bool { return name != kubeletSocket }
	switch {
	case slices.ContainsFunc(names, isPlugin):
		return startup.SocketsFound
	case slices.Contains(names, kubeletSocket): // so this is no copy that leaves out sockets
		return startup.SocketsNone
	}
	return startup.SocketsUnknown
}
