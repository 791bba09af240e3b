package host

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// findPluginSockets looks for the sockets of device plugins. Their directory ignores --root-dir.
func (r *reader) findPluginSockets() startup.PluginSockets {
	const dir, kubeletSocket = node.StateDir + "/device-plugins", "kubelet.sock"
	names := r.listDir(dir)
	isPlugin := func(name string) bool {
		if strings.HasSuffix(name, ".sock") {
			return name != kubeletSocket
		}
		info, err := r.files.Stat(r.pathInRoot(path.Join(dir, name)))
		return err == nil && info.Mode()&fs.ModeSocket != 0
	}
	switch {
	case slices.ContainsFunc(names, isPlugin):
		return startup.SocketsFound
	case slices.Contains(names, kubeletSocket): // so this is no copy that leaves out sockets
		return startup.SocketsNone
	}
	return startup.SocketsUnknown
}
