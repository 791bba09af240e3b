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

// recordOverhead is what a record counts against maxKept beside its texts.
const recordOverhead = 100

// List asks containerd, at the Unix socket with this path, for the containers of the given pods, ended ones included.
// It returns a record of each, with secrets removed from its OCI spec.
func List(ctx context.Context, socket string, podUIDs []string) (all []running.Record, err error) {
	var filters []byte
	for _, uid := range podUIDs {
		filters = protowire.AppendTag(filters, fieldFilters, protowire.BytesType)
		filters = protowire.AppendString(filters, fmt.Sprintf("labels.%q==%q", podLabel, uid))
	}
	kept := 0
	const method = "/containerd.services.containers.v1.Containers/ListStream"
	err = unixgrpc.Call(ctx, socket, method, namespace, filters, func(message []byte) error {
		c, err := parseContainer(message)
		c.Spec = running.Redact(c.Spec)
		kept += recordOverhead + len(c.Pod) + len(c.Spec)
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

// Fields of a ListContainersRequest, of a ListContainerMessage, of its Container, and of the messages in that.
const (
	fieldFilters                           = 1
	fieldContainer                         = 1
	fieldLabels, fieldSpec, fieldCreatedAt = 2, 5, 8
	fieldAnyValue                          = 2
	fieldMapKey, fieldMapValue             = 1, 2
	fieldSeconds, fieldNanos               = 1, 2
)

// parseContainer reads the pod's UID, the OCI spec and the creation time from a ListContainerMessage.
func parseContainer(message []byte) (c running.Record, err error) {
	err = unixgrpc.ForEachField(message, func(number protowire.Number, container []byte, _ uint64) error {
		if number != fieldContainer {
			return nil
		}
		return unixgrpc.ForEachField(container, func(number protowire.Number, value []byte, _ uint64) (err error) {
			switch number {
			case fieldLabels:
				var key, label string
				key, label, err = parseMapEntry(value)
				if key == podLabel {
					c.Pod = label
				}
			case fieldSpec:
				err = unixgrpc.ForEachField(value, func(number protowire.Number, spec []byte, _ uint64) error {
					if number == fieldAnyValue {
						c.Spec = spec
					}
					return nil
				})
			case fieldCreatedAt:
				c.Created, err = parseTimestamp(value)
			}
			return err
		})
	})
	return c, err
}

// parseMapEntry reads one entry of a protobuf map of strings.
func parseMapEntry(entry []byte) (key, value string, err error) {
	err = unixgrpc.ForEachField(entry, func(number protowire.Number, text []byte, _ uint64) error {
		switch number {
		case fieldMapKey:
			key = string(text)
		case fieldMapValue:
			value = string(text)
		}
		return nil
	})
	return key, value, err
}

// parseTimestamp reads a google.protobuf.Timestamp.
func parseTimestamp(message []byte) (time.Time, error) {
	var seconds, nanos int64
	err := unixgrpc.ForEachField(message, func(number protowire.Number, _ []byte, n uint64) error {
		switch number {
		case fieldSeconds:
			seconds = int64(n)
		case fieldNanos:
			nanos = int64(n)
		}
		return nil
	})
	return time.Unix(seconds, nanos), err
}
