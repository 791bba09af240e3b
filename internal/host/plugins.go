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
	names, sockets, _ := r.files.NamesAndSpecials(r.pathInRoot(dir)) // an error leaves the answer unknown
	for _, name := range names {
		if strings.HasSuffix(name, ".sock") { // some copies have an empty file for a socket
			sockets = append(sockets, name)
		}
	}
	isPlugin := func(name string) bool { return name != kubeletSocket }
	switch {
	case slices.ContainsFunc(sockets, isPlugin):
		return startup.SocketsFound
	case slices.Contains(sockets, kubeletSocket): // so this is no copy that leaves out sockets
		return startup.SocketsNone
	}
	return startup.SocketsUnknown
}
