//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// recordExample writes what ckpt collect packs on a healthy node with ordinary pods.
func (c *cluster) recordExample(archive string) error {
	const node, namespace = "node-1", "shop"
	defer c.down()
	if err := c.up(0, ""); err != nil {
		return err
	}
	hardware := machine.Machine{NUMA: 2, Cores: 4, Threads: 2, MemoryKiB: []int{16 << 20, 16 << 20}}
	config := object{"reservedSystemCPUs": "0,8", "topologyManagerPolicy": "single-numa-node"}
	if err := c.addMadeUpNode(1, c.binaries[0], hardware, config); err != nil {
		return err
	}
	plugin := c.pluginFor(node, hardware.NUMA)
	defer plugin.stop()
	if err := errors.Join(c.offerDevices(node, &plugin), c.makeNamespace(namespace)); err != nil {
		return err
	}
	for _, app := range []struct {
		name, container string
		resources       object
	}{
		{"db", "postgres", object{"limits": object{"cpu": 4, "memory": "8Gi"}}},
		{"search", "model", object{"limits": object{"cpu": 4, "memory": "6Gi", deviceResource: 1}}},
		{"cache", "redis", object{"limits": object{"cpu": 2, "memory": "2Gi"}}},
		{"web", "nginx", object{"requests": object{"cpu": "500m", "memory": "256Mi"}}},
	} {
		spec := object{"nodeSelector": object{"kubernetes.io/hostname": node}, "containers": []any{object{"name": app.container, "resources": app.resources}}}
		// One pod at a time, so that each recording has the same assignments.
		taken, err := c.deploy(namespace, []workload{{name: app.name, kind: "Deployment", replicas: 1, spec: spec}})
		if err != nil || len(taken) == 0 {
			return errors.Join(fmt.Errorf("%s does not run", app.name), err)
		}
	}
	packed, err := c.output(node, "ckpt", "collect", "-")
	if err != nil {
		return err
	}
	return os.WriteFile(archive, []byte(packed), 0o644)
}
