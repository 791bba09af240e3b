// Package podresources asks a running kubelet for what no file records: the NUMA nodes of its devices, and which containers
// of a pod are init containers.
//
// It only reads, and waits no longer than its context allows.
package podresources

import (
	"context"
	"errors"

	"github.com/kubeckpt/ckpt/internal/host/unixgrpc"
)

// Socket is the path of the pod resources socket, relative to the kubelet's directory.
const Socket = "pod-resources/kubelet.sock"

// maxPairs bounds the pairs of a device and a NUMA node in a response.
const maxPairs = 1 << 16

// DeviceNodes asks the kubelet, at its pod resources socket, for the NUMA nodes of the healthy devices. It returns them
// by resource name and device ID.
func DeviceNodes(ctx context.Context, socket string) (all map[string]map[string][]int, err error) {
	const method = "/v1.PodResourcesLister/GetAllocatableResources" // its request is empty, and it needs no metadata
	err = unixgrpc.Call(ctx, socket, method, nil, nil, func(message unixgrpc.Message) (err error) {
		all, err = parseAllocatable(message)
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// Fields of an AllocatableResourcesResponse, and of the messages in it.
const (
	fieldDevices                                     = 1
	fieldResourceName, fieldDeviceIDs, fieldTopology = 1, 2, 3
	fieldNodes, fieldNodeID                          = 1, 1
)

// parseAllocatable returns the NUMA nodes by resource and device ID from the protobuf message AllocatableResourcesResponse.
// That may list a device once for each of its nodes. It fails if there are more than maxPairs pairs of a device and a node.
func parseAllocatable(response unixgrpc.Message) (map[string]map[string][]int, error) {
	all := map[string]map[string][]int{}
	pairs := 0
	for devices := range response.All(fieldDevices) {
		resource := devices.Get(fieldResourceName).String()
		var nodes []int
		for node := range devices.Get(fieldTopology).All(fieldNodes) {
			nodes = append(nodes, int(node.Get(fieldNodeID).Varint))
		}
		for id := range devices.All(fieldDeviceIDs) {
			pairs += max(1, len(nodes)) // a device without a NUMA node takes memory too
			if pairs > maxPairs {
				return nil, errors.New("the response lists too many devices")
			}
			if all[resource] == nil {
				all[resource] = map[string][]int{}
			}
			all[resource][id.String()] = append(all[resource][id.String()], nodes...)
		}
	}
	return all, nil
}
