//go:build linux

package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// runtime answers a kubelet as a container runtime does, but runs nothing. It
// outlives the kubelet, as containers do. What a kubelet can do without is not
// implemented.
type runtime struct {
	cri.UnimplementedRuntimeServiceServer
	cri.UnimplementedImageServiceServer

	*awaited
	stop       func()
	made       int
	sandboxes  map[string]sandbox
	containers map[string]container
}

type sandbox struct {
	request *cri.RunPodSandboxRequest
	state   cri.PodSandboxState
	created int64
}

type container struct {
	request                    *cri.CreateContainerRequest
	state                      cri.ContainerState
	created, started, finished int64
}

// serveRuntime listens on a socket until stop is called.
func serveRuntime(socket string) (*runtime, error) {
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return nil, err
	}
	r := &runtime{awaited: newAwaited(), sandboxes: map[string]sandbox{}, containers: map[string]container{}}
	server := grpc.NewServer()
	cri.RegisterRuntimeServiceServer(server, r)
	cri.RegisterImageServiceServer(server, r)
	r.stop = server.Stop
	go server.Serve(listener)
	return r, nil
}

// keep returns a function that makes all containers what they are now.
func (r *runtime) keep() (restore func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	sandboxes, containers := maps.Clone(r.sandboxes), maps.Clone(r.containers)
	return func() {
		r.change(func() { r.sandboxes, r.containers = maps.Clone(sandboxes), maps.Clone(containers) })
	}
}

// running counts the containers of a pod that run.
func (r *runtime) running(uid string) (count int) {
	for _, c := range r.containers {
		if c.state == cri.ContainerState_CONTAINER_RUNNING && c.request.SandboxConfig.Metadata.Uid == uid {
			count++
		}
	}
	return count
}

// id names a new sandbox or container.
func (r *runtime) id() string {
	r.made++
	return fmt.Sprintf("%064x", r.made)
}

// Version implements [cri.RuntimeServiceServer].
func (r *runtime) Version(context.Context, *cri.VersionRequest) (*cri.VersionResponse, error) {
	return &cri.VersionResponse{Version: "0.1.0", RuntimeName: "fake", RuntimeVersion: "1.0.0", RuntimeApiVersion: "v1"}, nil
}

func (r *runtime) Status(context.Context, *cri.StatusRequest) (*cri.StatusResponse, error) {
	return &cri.StatusResponse{Status: &cri.RuntimeStatus{Conditions: []*cri.RuntimeCondition{
		{Type: cri.RuntimeReady, Status: true}, {Type: cri.NetworkReady, Status: true},
	}}}, nil
}

func (r *runtime) RunPodSandbox(_ context.Context, q *cri.RunPodSandboxRequest) (*cri.RunPodSandboxResponse, error) {
	answer := &cri.RunPodSandboxResponse{}
	r.change(func() {
		answer.PodSandboxId = r.id()
		r.sandboxes[answer.PodSandboxId] = sandbox{request: q, created: time.Now().UnixNano()}
	})
	return answer, nil
}

func (r *runtime) StopPodSandbox(_ context.Context, q *cri.StopPodSandboxRequest) (*cri.StopPodSandboxResponse, error) {
	r.change(func() {
		if s, ok := r.sandboxes[q.PodSandboxId]; ok {
			s.state = cri.PodSandboxState_SANDBOX_NOTREADY
			r.sandboxes[q.PodSandboxId] = s
		}
		for id, c := range r.containers {
			if c.request.PodSandboxId == q.PodSandboxId {
				r.containers[id] = c.end()
			}
		}
	})
	return &cri.StopPodSandboxResponse{}, nil
}

func (r *runtime) RemovePodSandbox(_ context.Context, q *cri.RemovePodSandboxRequest) (*cri.RemovePodSandboxResponse, error) {
	r.change(func() {
		delete(r.sandboxes, q.PodSandboxId)
		maps.DeleteFunc(r.containers, func(_ string, c container) bool { return c.request.PodSandboxId == q.PodSandboxId })
	})
	return &cri.RemovePodSandboxResponse{}, nil
}

func (r *runtime) PodSandboxStatus(_ context.Context, q *cri.PodSandboxStatusRequest) (*cri.PodSandboxStatusResponse, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, ok := r.sandboxes[q.PodSandboxId]
	if !ok {
		return nil, status.Errorf(codes.NotFound, "no sandbox %s", q.PodSandboxId)
	}
	c := s.request.Config
	return &cri.PodSandboxStatusResponse{Status: &cri.PodSandboxStatus{
		Id: q.PodSandboxId, Metadata: c.Metadata, State: s.state, CreatedAt: s.created, RuntimeHandler: s.request.RuntimeHandler,
		Labels: c.Labels, Annotations: c.Annotations, Network: &cri.PodSandboxNetworkStatus{Ip: "10.0.0.1"},
		Linux: &cri.LinuxPodSandboxStatus{Namespaces: &cri.Namespace{Options: c.GetLinux().GetSecurityContext().GetNamespaceOptions()}},
	}}, nil
}

func (r *runtime) ListPodSandbox(_ context.Context, q *cri.ListPodSandboxRequest) (*cri.ListPodSandboxResponse, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	answer, f := &cri.ListPodSandboxResponse{}, q.Filter
	for _, id := range slices.Sorted(maps.Keys(r.sandboxes)) {
		s := r.sandboxes[id]
		c := s.request.Config
		if f.GetId() != "" && f.Id != id || f.GetState() != nil && f.State.State != s.state || !has(c.Labels, f.GetLabelSelector()) {
			continue
		}
		answer.Items = append(answer.Items, &cri.PodSandbox{
			Id: id, Metadata: c.Metadata, State: s.state, CreatedAt: s.created, RuntimeHandler: s.request.RuntimeHandler,
			Labels: c.Labels, Annotations: c.Annotations,
		})
	}
	return answer, nil
}

func (r *runtime) CreateContainer(_ context.Context, q *cri.CreateContainerRequest) (*cri.CreateContainerResponse, error) {
	answer := &cri.CreateContainerResponse{}
	r.change(func() {
		answer.ContainerId = r.id()
		r.containers[answer.ContainerId] = container{request: q, created: time.Now().UnixNano()}
	})
	return answer, nil
}

func (c container) start() container {
	c.state, c.started = cri.ContainerState_CONTAINER_RUNNING, time.Now().UnixNano()
	if strings.HasPrefix(c.request.Config.Metadata.Name, initPrefix) {
		return c.end()
	}
	return c
}

// initPrefix begins the names of containers that complete at once.
const initPrefix = "init"

func (c container) end() container {
	if c.state != cri.ContainerState_CONTAINER_EXITED {
		c.state, c.finished = cri.ContainerState_CONTAINER_EXITED, time.Now().UnixNano()
	}
	return c
}

// turn puts what f makes of a container in its place.
func (r *runtime) turn(id string, f func(container) container) (err error) {
	r.change(func() {
		c, ok := r.containers[id]
		if !ok {
			err = status.Errorf(codes.NotFound, "no container %s", id)
			return
		}
		r.containers[id] = f(c)
	})
	return err
}

func (r *runtime) StartContainer(_ context.Context, q *cri.StartContainerRequest) (*cri.StartContainerResponse, error) {
	return &cri.StartContainerResponse{}, r.turn(q.ContainerId, container.start)
}

func (r *runtime) StopContainer(_ context.Context, q *cri.StopContainerRequest) (*cri.StopContainerResponse, error) {
	return &cri.StopContainerResponse{}, r.turn(q.ContainerId, container.end)
}

func (r *runtime) RemoveContainer(_ context.Context, q *cri.RemoveContainerRequest) (*cri.RemoveContainerResponse, error) {
	r.change(func() { delete(r.containers, q.ContainerId) })
	return &cri.RemoveContainerResponse{}, nil
}

func (r *runtime) ContainerStatus(_ context.Context, q *cri.ContainerStatusRequest) (*cri.ContainerStatusResponse, error) {
	answer := &cri.ContainerStatusResponse{}
	return answer, r.turn(q.ContainerId, func(c container) container {
		config := c.request.Config
		answer.Status = &cri.ContainerStatus{
			Id: q.ContainerId, Metadata: config.Metadata, State: c.state, CreatedAt: c.created, StartedAt: c.started, FinishedAt: c.finished,
			Image: config.Image, ImageRef: config.Image.GetImage(), ImageId: config.Image.GetImage(),
			Labels: config.Labels, Annotations: config.Annotations, Mounts: config.Mounts, LogPath: config.LogPath,
		}
		return c
	})
}

func (r *runtime) ListContainers(_ context.Context, q *cri.ListContainersRequest) (*cri.ListContainersResponse, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	answer, f := &cri.ListContainersResponse{}, q.Filter
	for _, id := range slices.Sorted(maps.Keys(r.containers)) {
		c := r.containers[id]
		config, pod := c.request.Config, c.request.PodSandboxId
		if f.GetId() != "" && f.Id != id || f.GetState() != nil && f.State.State != c.state ||
			f.GetPodSandboxId() != "" && f.PodSandboxId != pod || !has(config.Labels, f.GetLabelSelector()) {
			continue
		}
		answer.Containers = append(answer.Containers, &cri.Container{
			Id: id, PodSandboxId: pod, Metadata: config.Metadata, State: c.state, CreatedAt: c.created,
			Image: config.Image, ImageRef: config.Image.GetImage(), ImageId: config.Image.GetImage(),
			Labels: config.Labels, Annotations: config.Annotations,
		})
	}
	return answer, nil
}

// UpdateContainerResources implements [cri.RuntimeServiceServer].
func (r *runtime) UpdateContainerResources(context.Context, *cri.UpdateContainerResourcesRequest) (*cri.UpdateContainerResourcesResponse, error) {
	return &cri.UpdateContainerResourcesResponse{}, nil
}

// ImageStatus implements [cri.ImageServiceServer]: every image is there.
func (r *runtime) ImageStatus(_ context.Context, q *cri.ImageStatusRequest) (*cri.ImageStatusResponse, error) {
	return &cri.ImageStatusResponse{Image: &cri.Image{Id: q.Image.Image, RepoTags: []string{q.Image.Image}, Size: 1, Spec: q.Image}}, nil
}

func (r *runtime) ImageFsInfo(context.Context, *cri.ImageFsInfoRequest) (*cri.ImageFsInfoResponse, error) {
	fs := []*cri.FilesystemUsage{{
		Timestamp: time.Now().UnixNano(), FsId: &cri.FilesystemIdentifier{Mountpoint: "/"},
		UsedBytes: &cri.UInt64Value{Value: 1}, InodesUsed: &cri.UInt64Value{Value: 1},
	}}
	return &cri.ImageFsInfoResponse{ImageFilesystems: fs, ContainerFilesystems: fs}, nil
}

// has reports whether labels contain all of want.
func has(labels, want map[string]string) bool {
	for key, value := range want {
		if labels[key] != value {
			return false
		}
	}
	return true
}
