package host

import (
	"context"
	"path"

	"github.com/kubeckpt/ckpt/internal/host/podresources"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
)

// askForDeviceNodes asks the node's kubelet for the NUMA nodes of its devices. It returns nil without asking if no kubelet
// runs, if the node is in an archive, or if no device plugin has registered. If the request fails, it returns nil and sets
// Snapshot.DeviceNodesErr.
func (r *reader) askForDeviceNodes(ctx context.Context) holdings.DeviceNodes {
	st := r.snap.DeviceState()
	hasDevices := st != nil && len(st.RegisteredDevices) > 0
	if !hasDevices || !r.opts.mayReachKubelet() || !rewrite.Listens(r.opts.Root, r.snap.Dir) {
		return nil
	}
	socket, err := r.files.resolve(path.Join(r.snap.Dir, podresources.Socket))
	if err != nil {
		r.snap.DeviceNodesErr = err
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	nodes, err := podresources.DeviceNodes(ctx, socket)
	r.snap.DeviceNodesErr = err
	return nodes
}
