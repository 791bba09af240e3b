// Package containerd asks containerd for the records of some pods' containers, ended ones included.
//
// # What is promised
//
//   - It only reads, and waits no longer than its context.
//   - A response that is incomplete or has an error status is an error, never a shorter list.
package containerd

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubeckpt/ckpt/internal/host/unixgrpc"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// namespace is the kubelet's.
var namespace = map[string]string{"Containerd-Namespace": "k8s.io"}

// podLabel is set by the kubelet on every container.
const podLabel = "io.kubernetes.pod.uid"

// maxKept bounds the redacted records of one call, which take some 500 bytes each.
const maxKept = 16 << 20

// List returns the redacted records of the containers of some pods, ended ones included.
// Socket is a path, and pods are UIDs.
func List(ctx context.Context, socket string, pods []string) (all []running.Record, err error) {
	var filters []byte
	for _, uid := range pods {
		filters = protowire.AppendTag(filters, 1, protowire.BytesType)
		filters = protowire.AppendString(filters, fmt.Sprintf("labels.%q==%q", podLabel, uid))
	}
	kept := 0
	const method = "/containerd.services.containers.v1.Containers/ListStream"
	err = unixgrpc.Call(ctx, socket, method, namespace, filters, func(message []byte) error {
		c, err := parseContainer(message)
		c.Spec = running.Redact(c.Spec)
		kept += 100 + len(c.Pod) + len(c.Spec)
		if kept > maxKept {
			return fmt.Errorf("more than %d MiB of records", maxKept>>20)
		}
		all = append(all, c)
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// Fields of a ListContainerMessage, of its Container, and of the Any that holds the spec.
const (
	fieldContainer                         = 1
	fieldLabels, fieldSpec, fieldCreatedAt = 2, 5, 8
	fieldAnyValue                          = 2
)

// parseContainer reads a ListContainerMessage.
func parseContainer(message []byte) (c running.Record, err error) {
	err = unixgrpc.ForEachField(message, func(number protowire.Number, value []byte, _ uint64) error {
		if number != fieldContainer {
			return nil
		}
		return unixgrpc.ForEachField(value, func(number protowire.Number, value []byte, _ uint64) error {
			switch number {
			case fieldLabels:
				var pair [3]string // by field number: key, value
				err := unixgrpc.ForEachField(value, func(number protowire.Number, value []byte, _ uint64) error {
					if number < 3 {
						pair[number] = string(value)
					}
					return nil
				})
				if pair[1] == podLabel {
					c.Pod = pair[2]
				}
				return err
			case fieldSpec:
				return unixgrpc.ForEachField(value, func(number protowire.Number, value []byte, _ uint64) error {
					if number == fieldAnyValue {
						c.Spec = value
					}
					return nil
				})
			case fieldCreatedAt:
				var at [3]int64 // by field number: seconds, nanoseconds
				err := unixgrpc.ForEachField(value, func(number protowire.Number, _ []byte, n uint64) error {
					if number < 3 {
						at[number] = int64(n)
					}
					return nil
				})
				c.Created = time.Unix(at[1], at[2])
				return err
			}
			return nil
		})
	})
	return c, err
}
