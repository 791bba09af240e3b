package host

import (
	"context"
	"path"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/podresources"
	"github.com/kubeckpt/ckpt/internal/node"
)

// DeviceNodes asks the node's kubelet for the NUMA nodes of its devices, by resource and ID.
// It returns nil if no kubelet runs. For a collected node, it returns what the kubelet said then.
func DeviceNodes(ctx context.Context, opts Options, snap *node.Snapshot) (map[string]map[string][]int, error) {
	if !snap.Kubelet.Running || snap.Collected || opts.Archive != nil {
		return snap.CollectedDevices, nil
	}
	r := &reader{opts: opts, files: &input.Reader{Root: opts.Root}}
	socket, err := r.files.Resolve(r.pathInRoot(path.Join(snap.Dir, podresources.Socket)))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	return podresources.DeviceNodes(ctx, socket)
}
