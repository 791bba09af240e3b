//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	api "k8s.io/kubelet/pkg/apis/deviceplugin/v1beta1"
)

const (
	deviceResource = "example.com/gpu"
	deviceCount    = 6
)

// pluginReturn says when the device plugin registers with a kubelet that has started.
type pluginReturn string

const (
	pluginPrompt pluginReturn = "prompt"
	pluginLate   pluginReturn = "late" // after the pods are admitted
	pluginGone   pluginReturn = "gone"
)

// plugin is a device plugin whose devices are spread over the NUMA nodes.
type plugin struct {
	api.UnimplementedDevicePluginServer
	dir    string // of the kubelet's socket
	numa   int
	server *grpc.Server
}

func (c *cluster) pluginFor(node string, numa int) plugin {
	return plugin{dir: c.path(node, filepath.Dir(deviceFile)), numa: numa}
}

func (*plugin) GetDevicePluginOptions(context.Context, *api.Empty) (*api.DevicePluginOptions, error) {
	return &api.DevicePluginOptions{}, nil
}

func (p *plugin) ListAndWatch(_ *api.Empty, stream api.DevicePlugin_ListAndWatchServer) error {
	list := &api.ListAndWatchResponse{}
	for i := range deviceCount {
		topology := &api.TopologyInfo{Nodes: []*api.NUMANode{{ID: int64(i % p.numa)}}}
		list.Devices = append(list.Devices, &api.Device{ID: fmt.Sprint("gpu-", i), Health: api.Healthy, Topology: topology})
	}
	if err := stream.Send(list); err != nil {
		return err
	}
	<-stream.Context().Done()
	return nil
}

func (*plugin) Allocate(_ context.Context, q *api.AllocateRequest) (*api.AllocateResponse, error) {
	answer := &api.AllocateResponse{}
	for _, c := range q.ContainerRequests {
		envs := map[string]string{devicesVariable: strings.Join(c.DevicesIds, ",")}
		answer.ContainerResponses = append(answer.ContainerResponses, &api.ContainerAllocateResponse{Envs: envs})
	}
	return answer, nil
}

// register offers the devices to a kubelet, if one listens within a moment.
func (p *plugin) register() error {
	const endpoint = "gpu.sock"
	p.stop()
	os.Remove(filepath.Join(p.dir, endpoint))
	listener, err := net.Listen("unix", filepath.Join(p.dir, endpoint))
	if err != nil {
		return err
	}
	p.server = grpc.NewServer()
	api.RegisterDevicePluginServer(p.server, p)
	go p.server.Serve(listener)
	retry := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second}, MinConnectTimeout: time.Second}
	kubelet, err := grpc.NewClient("unix://"+filepath.Join(p.dir, "kubelet.sock"),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithConnectParams(retry))
	if err != nil {
		return err
	}
	defer kubelet.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	request := &api.RegisterRequest{Version: api.Version, Endpoint: endpoint, ResourceName: deviceResource, Options: &api.DevicePluginOptions{}}
	_, err = api.NewRegistrationClient(kubelet).Register(ctx, request)
	return err
}

func (p *plugin) stop() {
	if p.server != nil {
		p.server.Stop()
	}
}
