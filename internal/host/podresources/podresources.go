// Package podresources asks a running kubelet where its devices are, which no file records.
//
// It promises only to read, and to wait no longer than its context.
package podresources

import (
	"context"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubeckpt/ckpt/internal/host/unixgrpc"
)

// Socket is relative to the kubelet's directory.
const Socket = "pod-resources/kubelet.sock"

// maxPairs bounds the pairs of a device and a NUMA node in a response.
const maxPairs = 1 << 16

// DeviceNodes asks the kubelet, at its pod resources socket, for the NUMA nodes of the healthy devices. It returns them
// by resource name and device ID.
func DeviceNodes(ctx context.Context, socket string) (all map[string]map[string][]int, err error) {
	err = unixgrpc.Call(ctx, socket, "/v1.PodResourcesLister/GetAllocatableResources", nil, nil, func(message []byte) (err error) {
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

// parseAllocatable returns the NUMA nodes by resource and device ID from an AllocatableResourcesResponse, which may
// list a device once for each of its nodes. More than maxPairs are an error.
func parseAllocatable(message []byte) (map[string]map[string][]int, error) {
	all, pairs := map[string]map[string][]int{}, 0
	return all, forEachValue(message, fieldDevices, func(devices []byte, _ uint64) error {
		resource, nodes, err := parseResourceAndNodes(devices)
		return errors.Join(err, forEachValue(devices, fieldDeviceIDs, func(id []byte, _ uint64) error {
			pairs += max(1, len(nodes))
			if pairs > maxPairs {
				return errors.New("too many devices")
			}
			if all[resource] == nil {
				all[resource] = map[string][]int{}
			}
			all[resource][string(id)] = append(all[resource][string(id)], nodes...)
			return nil
		}))
	})
}

// parseResourceAndNodes reads the resource name and the NUMA nodes from a ContainerDevices message.
func parseResourceAndNodes(devices []byte) (resource string, nodes []int, err error) {
	nameErr := forEachValue(devices, fieldResourceName, func(name []byte, _ uint64) error {
		resource = string(name)
		return nil
	})
	nodesErr := forEachValue(devices, fieldTopology, func(topology []byte, _ uint64) error {
		return forEachValue(topology, fieldNodes, func(node []byte, _ uint64) error {
			nodes = append(nodes, 0) // protobuf leaves out an ID of 0
			return forEachValue(node, fieldNodeID, func(_ []byte, id uint64) error {
				nodes[len(nodes)-1] = int(id)
				return nil
			})
		})
	})
	return resource, nodes, errors.Join(nameErr, nodesErr)
}

// forEachValue calls do for each occurrence of one field in a protobuf message. A length-delimited field is passed in
// value, and a varint in n.
func forEachValue(message []byte, field protowire.Number, do func(value []byte, n uint64) error) error {
	return unixgrpc.ForEachField(message, func(number protowire.Number, value []byte, n uint64) error {
		if number != field {
			return nil
		}
		return do(value, n)
	})
}
