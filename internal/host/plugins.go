package host

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// pluginFinder looks for the sockets of device plugins.
type pluginFinder struct {
	snap  *node.Snapshot
	files nodeFiles
}

// findSockets reports whether the node has a device plugin. Most plugins have their socket in /var/lib/kubelet/device-plugins,
// whatever the kubelet's --root-dir is. Others, such as those for SR-IOV and RDMA, use the registry for plugins of all kinds.
//
// socket belongs to one device plugin. silent are the sockets that leave the result in doubt, because they do not answer.
func (f pluginFinder) findSockets(ctx context.Context) (found startup.PluginSockets, socket string, silent []string) {
	sockets, dead := f.listSockets(path.Dir(kubeletSocket))
	isPlugin := func(socket string) bool { return socket != kubeletSocket }
	if i := slices.IndexFunc(sockets, isPlugin); i >= 0 {
		return startup.SocketsFound, sockets[i], nil
	}
	inRegistry, silentInRegistry := f.askRegistry(ctx)
	silent = append(dead, silentInRegistry...)
	switch {
	case inRegistry != "":
		return startup.SocketsFound, inRegistry, nil
	case silent != nil && f.snap.Kubelet.Running:
		return startup.SocketsSilent, "", silent
	case silent == nil && slices.Contains(sockets, kubeletSocket):
		return startup.SocketsNone, "", nil
	}
	// Copies of a node often leave sockets out. If the kubelet's own socket were visible, those of the plugins would be too.
	return startup.SocketsUnknown, "", silent
}

// askRegistry returns the socket of a device plugin in the kubelet's registry, or "". silent are the sockets that do not say.
func (f pluginFinder) askRegistry(ctx context.Context) (devicePlugin string, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, registrationTimeout)
	defer cancel()
	drivers := f.files.listDir(path.Join(f.snap.Dir, "plugins"))
	var sockets []string
	for _, dir := range f.files.withSubdirs(registryDir(f.snap)) { // the kubelet watches them all
		sockets = append(sockets, slices.Concat(f.listSockets(dir))...)
	}
	for _, socket := range sockets {
		// Storage and DRA drivers have a directory in plugins. Most nodes have some, and need not wait for their answers.
		if slices.ContainsFunc(drivers, func(driver string) bool { return isNamedAfter(socket, driver) }) {
			continue
		}
		plugin, err := f.files.askPlugin(ctx, socket)
		if plugin.kind == "DevicePlugin" {
			return socket, nil
		}
		isNamedLikeDriver := strings.HasSuffix(socket, "-reg.sock")
		if err != nil && !isNamedLikeDriver {
			silent = append(silent, socket)
		}
	}
	return "", silent
}

// listSockets returns the paths of the sockets in a directory. While the kubelet runs, a socket that refuses connections
// is dead. Otherwise its plugin may only be waiting to start.
func (f pluginFinder) listSockets(dir string) (inUse, dead []string) {
	entries, _ := f.files.root.Entries(f.files.pathInRoot(dir)) // a directory that cannot be read shows no sockets
	for _, e := range entries {
		socket := path.Join(dir, e.Name)
		isSocket := e.Special || strings.HasSuffix(e.Name, ".sock") // some copies have an empty file instead
		if !isSocket || isHidden(e.Name) {
			continue
		}
		mayBeDead := e.Special && f.snap.Kubelet.Running && socket != kubeletSocket
		if mayBeDead && isNotListening(f.files.probe(socket)) {
			dead = append(dead, socket)
		} else {
			inUse = append(inUse, socket)
		}
	}
	return inUse, dead
}
