package podresources

import (
	"context"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubeckpt/ckpt/internal/host/unixgrpc"
)

// Fields of a GetPodResourcesResponse, and of the messages in it. The request has the same two first fields as the pod.
const (
	fieldPod                                         = 1
	fieldPodName, fieldPodNamespace, fieldContainers = 1, 2, 3
	fieldContainerName                               = 1
)

// RegularContainers asks the kubelet for the names of a pod's app containers and sidecars. The kubelet leaves out the other
// init containers. It answers from 1.34 on.
func RegularContainers(ctx context.Context, socket, namespace, pod string) (names []string, err error) {
	request := protowire.AppendTag(nil, fieldPodName, protowire.BytesType)
	request = protowire.AppendString(request, pod)
	request = protowire.AppendTag(request, fieldPodNamespace, protowire.BytesType)
	request = protowire.AppendString(request, namespace)
	err = unixgrpc.Call(ctx, socket, "/v1.PodResourcesLister/Get", nil, request, func(response unixgrpc.Message) error {
		names = parseContainerNames(response, pod)
		return nil
	})
	if err == nil && names == nil {
		return nil, errors.New("the response has no containers of this pod")
	}
	return names, err
}

// parseContainerNames returns the names of the containers in a GetPodResourcesResponse, or nil if it is about another pod.
func parseContainerNames(response unixgrpc.Message, pod string) (names []string) {
	resources := response.Get(fieldPod)
	if resources.Get(fieldPodName).String() != pod {
		return nil
	}
	for container := range resources.All(fieldContainers) {
		names = append(names, container.Get(fieldContainerName).String())
	}
	return names
}
