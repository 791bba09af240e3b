//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"os"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	api "k8s.io/kubelet/pkg/apis/deviceplugin/v1beta1"
)

// devices is a device plugin with two devices on each of two NUMA nodes.
type devices struct {
	api.UnimplementedDevicePluginServer
}

func (devices) GetDevicePluginOptions(context.Context, *api.Empty) (*api.DevicePluginOptions, error) {
	return &api.DevicePluginOptions{}, nil
}

func allDevices() (all []*api.Device) {
	for i := range 4 {
		all = append(all, &api.Device{
			ID: fmt.Sprintf("device-%d", i), Health: api.Healthy,
			Topology: &api.TopologyInfo{Nodes: []*api.NUMANode{{ID: int64(i / 2)}}},
		})
	}
	return all
}

func (devices) ListAndWatch(_ *api.Empty, stream api.DevicePlugin_ListAndWatchServer) error {
	if err := stream.Send(&api.ListAndWatchResponse{Devices: allDevices()}); err != nil {
		return err
	}
	<-stream.Context().Done()
	return nil
}

func (devices) Allocate(_ context.Context, q *api.AllocateRequest) (*api.AllocateResponse, error) {
	answer := &api.AllocateResponse{}
	for _, c := range q.ContainerRequests {
		answer.ContainerResponses = append(answer.ContainerResponses, &api.ContainerAllocateResponse{Envs: map[string]string{"DEVICES": fmt.Sprint(c.DevicesIds)}})
	}
	return answer, nil
}

// offerDevices registers the plugin with a kubelet. The returned function ends it.
func (n *node) offerDevices() (end func(), err error) {
	const endpoint = "example.sock"
	socket := n.path("device-plugins/" + endpoint)
	if err := os.RemoveAll(socket); err != nil {
		return nil, err
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return nil, err
	}
	server := grpc.NewServer()
	api.RegisterDevicePluginServer(server, devices{})
	go server.Serve(listener)
	kubelet, err := grpc.NewClient("unix://"+n.path("device-plugins/kubelet.sock"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return server.Stop, err
	}
	defer kubelet.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, err = api.NewRegistrationClient(kubelet).Register(ctx, &api.RegisterRequest{
		Version: api.Version, Endpoint: endpoint, ResourceName: "example.com/device", Options: &api.DevicePluginOptions{},
	}, grpc.WaitForReady(true))
	return server.Stop, err
}
