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

// DeviceNodes returns the NUMA nodes of the healthy devices, by resource and ID.
func DeviceNodes(ctx context.Context, socket string) (all map[string]map[string][]int, err error) {
	err = unixgrpc.Call(ctx, socket, "/v1.PodResourcesLister/GetAllocatableResources", nil, nil, func(message []byte) (err error) {
		all, err = parse(message)
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// parse reads an AllocatableResourcesResponse. It lists a device once for each of its NUMA nodes.
func parse(message []byte) (map[string]map[string][]int, error) {
	all, pairs := map[string]map[string][]int{}, 0
	return all, each(message, 1, func(devices []byte, _ uint64) error {
		var resource string
		var nodes []int
		err := errors.Join(
			each(devices, 1, func(name []byte, _ uint64) error { resource = string(name); return nil }),
			each(devices, 3, func(topology []byte, _ uint64) error {
				return each(topology, 1, func(node []byte, _ uint64) error {
					nodes = append(nodes, 0) // which protobuf leaves out
					return each(node, 1, func(_ []byte, id uint64) error { nodes[len(nodes)-1] = int(id); return nil })
				})
			}))
		return errors.Join(err, each(devices, 2, func(id []byte, _ uint64) error {
			if pairs += max(1, len(nodes)); pairs > maxPairs {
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

// each calls do with every value of one field.
func each(message []byte, field protowire.Number, do func(value []byte, n uint64) error) error {
	return unixgrpc.Fields(message, func(number protowire.Number, value []byte, n uint64) error {
		if number != field {
			return nil
		}
		return do(value, n)
	})
}
