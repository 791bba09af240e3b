// Command dra-driver is an example of a DRA driver that keeps its prepared claims in a
// checkpoint.State. It is meant to run as a DaemonSet, and offers eight fake GPUs.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	resourceapi "k8s.io/api/resource/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/dynamic-resource-allocation/kubeletplugin"
	"k8s.io/dynamic-resource-allocation/resourceslice"

	"github.com/kubeckpt/ckpt/filestore"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Getenv("NODE_NAME")); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, node string) error {
	config, err := rest.InClusterConfig()
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	state, err := filestore.Open(filestore.OS{}, filepath.Join(kubeletplugin.KubeletPluginsDir, driverName))
	if err != nil {
		return err
	}
	cdiDir, err := filestore.Open(filestore.OS{}, kubeletplugin.DefaultCDIDir)
	if err != nil {
		return err
	}
	d, err := newDriver(ctx, node, state, cdiDir)
	if err != nil {
		return err
	}
	helper, err := kubeletplugin.Start(ctx, d,
		kubeletplugin.KubeClient(client), kubeletplugin.DriverName(driverName), kubeletplugin.NodeName(node))
	if err != nil {
		return err
	}
	defer helper.Stop()
	if err := helper.PublishResources(ctx, gpus(node)); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

func gpus(node string) resourceslice.DriverResources {
	var devices []resourceapi.Device
	for i := range 8 {
		devices = append(devices, resourceapi.Device{Name: fmt.Sprint("gpu-", i)})
	}
	return resourceslice.DriverResources{Pools: map[string]resourceslice.Pool{
		node: {Slices: []resourceslice.Slice{{Devices: devices}}},
	}}
}
