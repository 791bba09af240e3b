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

// driverSockets returns the state of each DRA driver's socket. It leaves out the drivers for which that is unknown.
func (r driverReader) driverSockets(ctx context.Context, drivers []string) map[string]dradriver.Socket {
	registry, err := r.files.socketsIn(registryDir(r.snap))
	if err != nil {
		return nil
	}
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
// If no kubelet runs, it only checks whether such a socket exists. Otherwise it connects to them. A driver may name its
// socket freely, so if none of them listens, it calls askAll. That returns the drivers that answer at any socket of the
// registry, and whether all plugins have answered.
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
	if !r.snap.Kubelet.Running {
		switch {
		case len(sockets) > 0:
			return dradriver.SocketPresent
		case r.absenceIsConclusive() && (hasUsualDir || len(registrySockets) == 0): // else it may own a socket of any name
			return dradriver.SocketMissing
		}
		return dradriver.SocketUnknown
	}
	for _, socket := range sockets {
		switch err := r.files.probe(socket); {
		case err == nil:
			return dradriver.SocketListening
		case !isNotListening(err):
			return dradriver.SocketUnknown
		}
	}
	switch drivers, complete := askAll(); {
	case slices.Contains(drivers, driver):
		return dradriver.SocketListening
	case !complete:
		return dradriver.SocketUnknown
	case len(sockets) > 0:
		return dradriver.SocketStale
	}
	return dradriver.SocketMissing
}

// isNamedAfter reports whether a socket in a registry has a name that drivers usually give theirs.
func isNamedAfter(socket, driver string) bool {
	name := path.Base(socket)
	return name == driver+".sock" || strings.HasPrefix(name, driver+"-")
}

// unwatchedDrivers returns the DRA drivers that register below /var/lib/kubelet although the kubelet has another
// --root-dir. A DRA driver is recognized by the name of its service's socket, such as dra.sock.
func (r driverReader) unwatchedDrivers() (drivers []string) {
	if r.snap.Dir == node.StateDir {
		return nil
	}
	watched, err := r.files.socketsIn(registryDir(r.snap))
	if err != nil {
		return nil
	}
	unwatched, _ := r.files.socketsIn(node.StateDir + "/plugins_registry")
	for _, driver := range r.files.listDir(node.StateDir + "/plugins") {
		isOwn := func(socket string) bool { return isNamedAfter(socket, driver) }
		isLive := func(socket string) bool {
			if !isOwn(socket) {
				return false
			}
			isStale := r.snap.Kubelet.Running && isNotListening(r.files.probe(socket))
			return !isStale
		}
		services, _ := r.files.socketsIn(path.Join(node.StateDir, "plugins", driver))
		servesDRA := slices.ContainsFunc(services, func(socket string) bool { return strings.HasPrefix(path.Base(socket), "dra") })
		if servesDRA && !slices.ContainsFunc(watched, isOwn) && slices.ContainsFunc(unwatched, isLive) {
			drivers = append(drivers, driver)
		}
	}
	return drivers
}

func isNotListening(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist)
}

// registeredDrivers asks the plugin at each socket for its type and name over gRPC, as the kubelet does, and returns the
// names of the DRA drivers. complete is false if a plugin listens but does not answer, so that a driver may be missing from
// the result.
func (r driverReader) registeredDrivers(ctx context.Context, sockets []string) (drivers []string, complete bool) {
	const fieldType, fieldName = 1, 2 // of a PluginInfo
	ctx, cancel := context.WithTimeout(ctx, registrationTimeout)
	defer cancel()
	complete = true
	for _, socket := range sockets {
		if isNotListening(r.files.probe(socket)) {
			continue
		}
		resolved, err := r.files.resolve(socket)
		if err == nil {
			err = unixgrpc.Call(ctx, resolved, "/pluginregistration.Registration/GetInfo", nil, nil, func(info unixgrpc.Message) error {
				if info.Get(fieldType).String() == "DRAPlugin" {
					drivers = append(drivers, info.Get(fieldName).String())
				}
				return nil
			})
		}
		complete = complete && err == nil
	}
	return drivers, complete
}
