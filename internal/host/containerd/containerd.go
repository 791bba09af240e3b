// Package containerd asks containerd for the records of some pods' containers, ended ones included.
//
// # Guarantees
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

// namespace is the metadata that selects the containerd namespace of Kubernetes.
var namespace = map[string]string{"Containerd-Namespace": "k8s.io"}

// podLabel is set by the kubelet on every container.
const podLabel = "io.kubernetes.pod.uid"

// maxKept is the most bytes of records that List keeps. A record takes some 500 bytes once its secrets are removed.
const maxKept = 16 << 20

// recordOverhead is how many bytes each record counts towards maxKept, in addition to its texts.
const recordOverhead = 100

// List asks containerd, at the Unix socket with this path, for the containers of the given pods, ended ones included.
// It returns a record of each, with secrets removed from its OCI spec. It fails if the records take more than maxKept bytes.
//
// If podUIDs is empty, the request has no filter, and containerd lists the containers of all pods.
func List(ctx context.Context, socket string, podUIDs []string) (all []running.Record, err error) {
	var filters []byte // the request: one filter for each pod, of which a container must match any
	for _, uid := range podUIDs {
		filters = protowire.AppendTag(filters, fieldFilters, protowire.BytesType)
		filters = protowire.AppendString(filters, fmt.Sprintf("labels.%q==%q", podLabel, uid))
	}
	keptBytes := 0
	const method = "/containerd.services.containers.v1.Containers/ListStream"
	err = unixgrpc.Call(ctx, socket, method, namespace, filters, func(message unixgrpc.Message) error {
		record := parseContainer(message.Get(fieldContainer))
		keptBytes += recordOverhead + len(record.Pod) + len(record.Spec)
		if keptBytes > maxKept {
			return fmt.Errorf("the response has more than %d MiB of records", maxKept>>20)
		}
		all = append(all, record)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// The numbers of the protobuf fields that this package uses, with the message that each belongs to.
const (
	fieldFilters                           = 1       // ListContainersRequest
	fieldContainer                         = 1       // ListContainerMessage
	fieldLabels, fieldSpec, fieldCreatedAt = 2, 5, 8 // Container
	fieldAnyValue                          = 2       // Any, which wraps the spec
	fieldMapKey, fieldMapValue             = 1, 2    // an entry of the map of labels
	fieldSeconds, fieldNanos               = 1, 2    // Timestamp
)

// parseContainer reads the pod's UID, the creation time and the OCI spec from containerd's protobuf message Container. It
// removes possible secrets from the spec.
func parseContainer(container unixgrpc.Message) (record running.Record) {
	for label := range container.All(fieldLabels) {
		if label.Get(fieldMapKey).String() == podLabel {
			record.Pod = label.Get(fieldMapValue).String()
		}
	}
	record.Spec = running.Redact(container.Get(fieldSpec).Get(fieldAnyValue).Bytes)
	if createdAt := container.Get(fieldCreatedAt); createdAt.Bytes != nil {
		record.Created = time.Unix(int64(createdAt.Get(fieldSeconds).Varint), int64(createdAt.Get(fieldNanos).Varint))
	}
	return record
}
