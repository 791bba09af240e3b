//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	podresources "k8s.io/kubelet/pkg/apis/podresources/v1"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// nodeCopy is a recording as a tree of files, for ckpt --root.
type nodeCopy struct {
	recording
	ckpt, root string
	said       []byte
}

// crioRecord is the part of a container's OCI configuration that has its resources.
const crioRecord = `{"annotations": {"io.kubernetes.cri-o.Labels": %q, "io.kubernetes.cri-o.ContainerType": "container", "io.kubernetes.cri-o.Created": %q},
"linux": {"cgroupsPath": %q, "resources": {"cpu": {"shares": %d, "cpus": %q, "mems": %q}, "memory": {"limit": %d}, "hugepageLimits": [{"pageSize": "2MB", "limit": %d}]}}}`

// write makes the tree. The fake runtime leaves no cgroups or records, so these are written
// as CRI-O would, from what the kubelet asked for.
func (c *nodeCopy) write() error {
	config, err := json.Marshal(c.Config)
	err = errors.Join(err, os.RemoveAll(c.root), c.Machine.Write(c.root))
	put := func(path, text string) { err = errors.Join(err, machine.Put(filepath.Join(c.root, path), text)) }
	cgroup := func(path, cpus, mems string) {
		for name, text := range map[string]string{"cgroup.procs": "1", "cgroup.events": "populated 1", "cgroup.controllers": "cpuset", "cpuset.cpus": cpus, "cpuset.mems": mems} {
			put(filepath.Join(cgroups, path, name), text+"\n")
		}
	}
	put(home+"/config.yaml", string(config))
	for name, text := range c.Files {
		put(filepath.Join(home, name), text)
	}
	cgroup("/", "", "")
	// A node has this cgroup even if it has no pods. ckpt needs it to tell that a rejected pod is gone.
	cgroup("/kubepods", "", "")
	if len(c.Containers) == 0 {
		put(cgroups+"/kubepods/cgroup.procs", "")
		put(cgroups+"/kubepods/cgroup.events", "populated 0\n")
	}
	state, _ := (&node{dir: c.root, root: home}).managerState("cpu_manager_state")
	pool, _ := state["defaultCpuSet"].(string)
	for i, ctr := range c.Containers {
		id, parent := fmt.Sprintf("%064x", i), "/kubepods"
		if !ctr.Guaranteed {
			parent += "/burstable"
			cgroup(parent, "", "")
		}
		parent += "/pod" + ctr.Pod
		cgroup(parent, "", "")
		if ctr.PodShares > 0 { // only the weight shows pod-level requests
			put(filepath.Join(cgroups, parent, "cpu.weight"), fmt.Sprintln(cpuWeight(ctr.PodShares)))
		}
		labels := fmt.Sprintf(`{"io.kubernetes.pod.uid": %q, "io.kubernetes.container.name": %q}`, ctr.Pod, ctr.Name)
		record := fmt.Sprintf(crioRecord, labels, time.Unix(int64(i+1), 0).Format(time.RFC3339), parent+"/crio-"+id, ctr.Shares, ctr.CPUs, ctr.Mems, ctr.Memory, ctr.Huge2M)
		file := "/containers/storage/overlay-containers/" + id + "/userdata/config.json"
		put("/var/lib"+file, record)
		put(filepath.Join(home, "pods", ctr.Pod, "containers", ctr.Name, "0"), "")
		if !ctr.Runs {
			continue
		}
		if own, _ := (&node{dir: c.root, root: home}).assignments(ctr.Pod); own[ctr.Name].CPUs == "" {
			ctr.CPUs = pool // which has shrunk since the container was created
		}
		put("/run"+file, record)
		cgroup(parent+"/crio-"+id, ctr.CPUs, ctr.Mems)
	}
	return err
}

// cpuWeight maps the range of cpu.shares linearly to that of cpu.weight, as the kubelet does for a pod's cgroup.
func cpuWeight(shares int64) int64 {
	const minShares, maxShares, maxWeight = 2, 262144, 10000
	return 1 + (shares-minShares)*(maxWeight-1)/(maxShares-minShares)
}

// deviceLister reports the devices of the plugin as a running kubelet does.
type deviceLister struct {
	podresources.UnimplementedPodResourcesListerServer
}

func (deviceLister) GetAllocatableResources(context.Context, *podresources.AllocatableResourcesRequest) (*podresources.AllocatableResourcesResponse, error) {
	answer := &podresources.AllocatableResourcesResponse{}
	for _, d := range allDevices() {
		answer.Devices = append(answer.Devices, &podresources.ContainerDevices{
			ResourceName: "example.com/device", DeviceIds: []string{d.ID},
			Topology: &podresources.TopologyInfo{Nodes: []*podresources.NUMANode{{ID: d.Topology.Nodes[0].ID}}},
		})
	}
	return answer, nil
}

func (c *nodeCopy) servePodResources() (stop func(), err error) {
	dir := filepath.Join(c.root, home, "pod-resources")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	listener, err := net.Listen("unix", filepath.Join(dir, "kubelet.sock"))
	if err != nil {
		return nil, err
	}
	server := grpc.NewServer()
	podresources.RegisterPodResourcesListerServer(server, deviceLister{})
	go server.Serve(listener)
	return server.Stop, nil
}
