package host

import (
	"context"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
)

type beforeStopKey struct{}

// AfterStop returns a context for reading a node whose kubelet has just stopped, before its files are changed. before is the node
// as it was read while that kubelet ran, or nil. With this context, [Read] still knows what only the running kubelet could show:
//
//   - which of several services runs the kubelet
//   - which of a vendor's flags, feature gates and files the kubelet accepts
//   - which sockets of device plugins are dead
//   - that the losses of earlier repairs have already happened
//
// Without those facts, an unchanged node would look worse after the stop.
func AfterStop(ctx context.Context, before *node.Snapshot) context.Context {
	return context.WithValue(ctx, beforeStopKey{}, before)
}

// recallKubelet copies the stopped kubelet's process and vendor flags from Options.beforeStop. It clears that option instead if a
// kubelet runs again, or if the next kubelet has another directory, version or command line.
func (r *reader) recallKubelet() {
	before, now := r.opts.beforeStop, r.snap
	if before == nil {
		return
	}
	isSameKubelet := before.HostDir == now.HostDir && before.Kubelet.Version == now.Kubelet.Version &&
		slices.Equal(before.Args.Strings(), now.Args.Strings())
	if !isSameKubelet || now.Kubelet.Running {
		r.opts.beforeStop = nil
		return
	}
	now.Process, now.Vendor.Flags = before.Process, before.Vendor.Flags
}
