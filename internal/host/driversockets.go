package host

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/unixgrpc"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// registrationTimeout is how long all plugins together may take to return their type and name.
const registrationTimeout = 2 * time.Second

// registryDir returns the directory in which plugins of all kinds put a socket, so that the kubelet finds them.
func registryDir(snap *node.Snapshot) string { return path.Join(snap.Dir, "plugins_registry") }

// driverSockets returns the state of each DRA driver's socket. It leaves out the drivers for which that is unknown. If the
// kubelet's plugin registry cannot be listed, it is unknown for all drivers, because any of them may have a socket there.
func (r driverReader) driverSockets(ctx context.Context, drivers []string) map[string]dradriver.Socket {
	registry, err := r.files.socketsInRegistry(registryDir(r.snap))
	if err != nil {
		return nil
	}
	// Asking all plugins for their names is slow, so it is done at most once, and only if a driver needs it.
	askAll := sync.OnceValues(func() ([]string, bool) { return r.registeredDrivers(ctx, registry) })
	found := map[string]dradriver.Socket{}
	for _, driver := range drivers {
		if socket := r.driverSocket(driver, registry, askAll); socket != dradriver.SocketUnknown {
			found[driver] = socket
		}
	}
	return found
}

// driverSocket returns the state of one DRA driver's socket. It considers the sockets in the driver's directory, and those
// of registrySockets that are named after the driver.
//
// If no kubelet runs, it only checks whether such a socket exists. Otherwise probeDriver connects to the sockets, and may call
// askAll to ask every plugin in the registry for its name.
func (r driverReader) driverSocket(driver string, registrySockets []string,
	askAll func() (drivers []string, complete bool),
) dradriver.Socket {
	dir := path.Join(r.snap.Dir, "plugins", driver)
	sockets, err := r.files.socketsIn(dir)
	if err != nil && !IsMissing(err) {
		return dradriver.SocketUnknown
	}
	hasUsualDir := err == nil
	for _, socket := range registrySockets {
		if isNamedAfter(socket, driver) {
			sockets = append(sockets, socket)
		}
	}
	if r.snap.Kubelet.Running {
		return r.probeDriver(driver, sockets, askAll)
	}
	if len(sockets) > 0 {
		return dradriver.SocketPresent
	}
	// A driver that does not use the usual directory may not use the usual names either.
	mayOwnAnySocket := !hasUsualDir && len(registrySockets) > 0
	if r.absenceIsConclusive() && !mayOwnAnySocket {
		return dradriver.SocketMissing
	}
	return dradriver.SocketUnknown
}

// probeDriver finds out whether a DRA driver listens, by connecting to the sockets that seem to be its own.
//
// A driver may name its socket freely, so if none of those sockets listens, probeDriver calls askAll. That function returns
// the drivers that answer at any socket of the kubelet's plugin registry, and whether all plugins have answered.
func (r driverReader) probeDriver(driver string, sockets []string, askAll func() (drivers []string, complete bool)) dradriver.Socket {
	for _, socket := range sockets {
		switch err := r.files.probe(socket); {
		case err == nil:
			return dradriver.SocketListening
		case !isNotListening(err): // the error, such as a denied permission, does not show whether the driver listens
			return dradriver.SocketUnknown
		}
	}
	switch drivers, complete := askAll(); {
	case slices.Contains(drivers, driver):
		return dradriver.SocketListening
	case !complete:
		return dradriver.SocketUnknown
	case len(sockets) > 0: // the driver has sockets, but nothing listens at any of them
		return dradriver.SocketStale
	}
	return dradriver.SocketMissing
}

// isNamedAfter reports whether a socket in a registry has a name that drivers usually give theirs.
func isNamedAfter(socket, driver string) bool {
	name := path.Base(socket)
	return name == driver+".sock" || strings.HasPrefix(name, driver+"-")
}

// unwatchedDrivers returns the DRA drivers that the kubelet cannot find: they register only below /var/lib/kubelet, although
// the kubelet has another --root-dir.
func (r driverReader) unwatchedDrivers() (drivers []string) {
	if r.snap.Dir == node.StateDir {
		return nil
	}
	watched, err := r.files.socketsInRegistry(registryDir(r.snap))
	if err != nil { // any driver may then have a socket in the registry that the kubelet watches
		return nil
	}
	unwatched, _ := r.files.socketsInRegistry(node.StateDir + "/plugins_registry")
	for _, plugin := range r.files.listDir(node.StateDir + "/plugins") {
		if !r.hasDRASocket(path.Join(node.StateDir, "plugins", plugin)) {
			continue
		}
		isWatched := slices.ContainsFunc(watched, func(socket string) bool { return isNamedAfter(socket, plugin) })
		if !isWatched && r.registersAt(plugin, unwatched) {
			drivers = append(drivers, plugin)
		}
	}
	return drivers
}

// hasOnlyStoragePlugins reports whether everything in the kubelet's two directories for plugins evidently belongs to
// storage. Any other entry may be that of a DRA driver, whose directory remains after the driver has stopped.
func (r driverReader) hasOnlyStoragePlugins() bool {
	dir := path.Join(r.snap.Dir, "plugins")
	plugins, pluginsErr := r.files.names(dir)
	registered, registryErr := r.files.names(registryDir(r.snap))
	if pluginsErr != nil || registryErr != nil { // every kubelet creates both, so this is an incomplete copy
		return false
	}
	isNamedLikeStorage := func(name string) bool { return name == "kubernetes.io" || strings.Contains(name, "csi") }
	for _, plugin := range plugins {
		hasCSISocket := slices.Contains(r.files.listDir(path.Join(dir, plugin)), "csi.sock")
		if !isNamedLikeStorage(plugin) && !hasCSISocket {
			return false
		}
		registered = slices.DeleteFunc(slices.Clone(registered), func(socket string) bool { return isNamedAfter(socket, plugin) })
	}
	return !slices.ContainsFunc(registered, func(socket string) bool { return !isNamedLikeStorage(socket) })
}

// hasDRASocket reports whether a plugin's directory has a socket with a name such as dra.sock. That tells a DRA driver from
// other kinds of plugins.
func (r driverReader) hasDRASocket(pluginDir string) bool {
	sockets, _ := r.files.socketsIn(pluginDir)
	return slices.ContainsFunc(sockets, func(socket string) bool { return strings.HasPrefix(path.Base(socket), "dra") })
}

// registersAt reports whether one of the sockets of a plugin registry is named after the driver. While the kubelet runs, a
// socket at which nothing listens is a leftover, and does not count.
func (r driverReader) registersAt(driver string, registrySockets []string) bool {
	for _, socket := range registrySockets {
		if !isNamedAfter(socket, driver) {
			continue
		}
		isStale := r.snap.Kubelet.Running && isNotListening(r.files.probe(socket))
		if !isStale {
			return true
		}
	}
	return false
}

// isNotListening reports whether err, the result of connecting to a socket, proves that no process listens there.
func isNotListening(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist)
}

// registeredDrivers returns the names of the DRA drivers that answer at the sockets. complete is false if a plugin listens
// but does not answer, so that a driver may be missing from the result.
func (r driverReader) registeredDrivers(ctx context.Context, sockets []string) (drivers []string, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, registrationTimeout)
	defer cancel()
	complete = true
	for _, socket := range sockets {
		if isNotListening(r.files.probe(socket)) {
			continue
		}
		plugin, err := r.files.askPlugin(ctx, socket)
		if err != nil {
			complete = false
		}
		if plugin.kind == "DRAPlugin" {
			drivers = append(drivers, plugin.name)
		}
	}
	return drivers, complete
}

// pluginInfo is what a plugin in the kubelet's registry says about itself.
type pluginInfo struct{ kind, name string }

// askPlugin asks the plugin at a socket for its type and name over gRPC, as the kubelet does. The result is empty for a server
// that offers no registration, such as the endpoint of a CSI driver.
func (f nodeFiles) askPlugin(ctx context.Context, socket string) (plugin pluginInfo, err error) {
	const method = "/pluginregistration.Registration/GetInfo" // its request is empty, and it needs no metadata
	const fieldType, fieldName = 1, 2                         // in its response, the protobuf message PluginInfo
	resolved, err := f.resolve(socket)
	if err != nil {
		return plugin, err
	}
	err = unixgrpc.Call(ctx, resolved, method, nil, nil, func(info unixgrpc.Message) error {
		plugin = pluginInfo{kind: info.Get(fieldType).String(), name: info.Get(fieldName).String()}
		return nil
	})
	if errors.Is(err, unixgrpc.ErrUnimplemented) {
		return pluginInfo{}, nil
	}
	return plugin, err
}
