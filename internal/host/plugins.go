package host

import (
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// findPluginSockets reports whether any device plugin has a socket in /var/lib/kubelet/device-plugins. The kubelet uses that
// directory whatever its --root-dir is. Copies of a node often leave sockets out, so the answer is SocketsNone only if the
// kubelet's own socket is visible there. If no socket at all is visible, it is SocketsUnknown.
func findPluginSockets(files nodeFiles) startup.PluginSockets {
	entries, _ := files.root.Entries(files.pathInRoot(path.Dir(kubeletSocket))) // an error leaves the answer unknown
	found := startup.SocketsUnknown
	for _, e := range entries {
		namedLikeSocket := strings.HasSuffix(e.Name, ".sock") && !isHidden(e.Name) // some copies have an empty file instead
		switch {
		case e.Name == path.Base(kubeletSocket): // the kubelet's socket is visible, so the plugins' sockets would be too
			found = startup.SocketsNone
		case e.Special || namedLikeSocket: // a socket is a special file
			return startup.SocketsFound
		}
	}
	return found
}
