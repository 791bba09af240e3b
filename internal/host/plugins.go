package host

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// findPluginSockets looks for the sockets of device plugins. Their directory ignores --root-dir.
func findPluginSockets(files nodeFiles) startup.PluginSockets {
	const dir, kubeletSocket = node.StateDir + "/device-plugins", "kubelet.sock"
	entries, _ := files.root.Entries(files.pathInRoot(dir)) // an error leaves the answer unknown
	found := startup.SocketsUnknown
	for _, e := range entries {
		namedLikeSocket := strings.HasSuffix(e.Name, ".sock") && !isHidden(e.Name) // some copies have an empty file instead
		switch {
		case e.Name == kubeletSocket: // the kubelet's socket is visible, so the plugins' sockets would be too
			found = startup.SocketsNone
		case e.Special || namedLikeSocket:
			return startup.SocketsFound
		}
	}
	return found
}
