//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kubeckpt/ckpt/tools/machine"
)

const (
	busyNode      = "node-1"
	busyNUMANodes = 2
)

// busy checks a healthy node again and again while pods come and go. No check may warn, until a
// cpuset is changed behind the kubelet's back.
func (c *cluster) busy(checks int, seed uint64) error {
	defer c.down()
	if err := c.startBusyNode(); err != nil {
		return err
	}
	plugin := c.pluginFor(busyNode, busyNUMANodes)
	defer plugin.stop()
	if err := c.startResidents(&plugin); err != nil {
		return err
	}
	visits := startVisits(seed, c.visit)
	defer visits.end()
	alarms, err := c.countAlarms(busyNode, checks, visits)
	if err != nil {
		return err
	}
	fmt.Printf("%d checks while %d pods came and went: %d alarms\n", checks, visits.pods.Load(), alarms)
	if err := c.widen("pinned"); err != nil || alarms == 0 {
		return err
	}
	return errors.New("a healthy node raised alarms")
}

// visits are pods that keep coming and going, three at a time, until one fails or end is called.
type visits struct {
	ctx     context.Context
	stop    context.CancelCauseFunc
	workers sync.WaitGroup
	pods    atomic.Int64
}

// startVisits calls visit again and again, each time with the name of a new pod.
func startVisits(seed uint64, visit func(name string, r *rand.Rand) error) *visits {
	v := &visits{}
	v.ctx, v.stop = context.WithCancelCause(context.Background())
	for worker := range uint64(3) {
		v.workers.Go(func() {
			for r := rand.New(rand.NewPCG(seed, worker)); v.ctx.Err() == nil; {
				if err := visit(fmt.Sprint("p", v.pods.Add(1)), r); err != nil {
					v.stop(err)
				}
			}
		})
	}
	return v
}

func (v *visits) end() {
	v.stop(nil)
	v.workers.Wait()
}

// countAlarms runs ckpt verify --strict on a node so many times, and prints each failure. It gives up if a visit fails.
func (c *cluster) countAlarms(node string, checks int, v *visits) (alarms int, err error) {
	for i := range checks {
		if v.ctx.Err() != nil {
			return alarms, context.Cause(v.ctx)
		}
		if _, err := c.output(node, "ckpt", "verify", "--strict"); err != nil {
			alarms++
			fmt.Printf("check %d: %v\n", i+1, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return alarms, nil
}

func (c *cluster) startBusyNode() error {
	if err := c.up(0, ""); err != nil {
		return err
	}
	// The default period lets shared containers lag behind the state as on a real node.
	config := object{reconcileField: defaultReconcilePeriod}
	hardware := machine.Machine{NUMA: busyNUMANodes, Cores: 8, Threads: 2, MemoryKiB: []int{8 << 20, 8 << 20}}
	if err := c.addMadeUpNode(1, c.binaries[0], hardware, config); err != nil {
		return err
	}
	return c.ready(busyNode)
}

// startResidents registers the device plugin, and starts the pods that stay.
func (c *cluster) startResidents(p *plugin) error {
	if err := within(settleLimit, "the device plugin", p.register); err != nil {
		return err
	}
	if _, err := c.schedulable(busyNode, true /* devices */); err != nil {
		return err
	}
	return c.create(busyNode, manifest("pinned", busyNode, map[string]any{"containers": []any{usingDevice(limited("2"))}}),
		manifest("shared", busyNode, map[string]any{"containers": []any{map[string]any{}}}))
}

func limited(cpus string, command ...string) map[string]any {
	return map[string]any{"command": command, "resources": map[string]any{"limits": map[string]any{"cpu": cpus, "memory": "32Mi"}}}
}

// visit creates a pod and deletes it, sometimes by force or before it runs. No init container and no crashing container has a
// device, because a restart of the kubelet can reject such a pod at any time, and ckpt rightly says so.
func (c *cluster) visit(name string, r *rand.Rand) error {
	specs := []map[string]any{
		{"containers": []any{limited("1")}},
		{"containers": []any{limited("2"), limited("500m")}},
		{"containers": []any{limited("2")}, "initContainers": []any{limited("1", "sleep", "2")}},
		{"containers": []any{limited("1", "false")}},
		{"containers": []any{limited("1", "true")}, "restartPolicy": "Never"},
		{"containers": []any{map[string]any{}}},
		{"containers": []any{usingDevice(limited("1"))}},
		{"containers": []any{usingDevice(limited("500m")), limited("1")}},
		{"containers": []any{usingDevice(limited("1"))}, "initContainers": []any{limited("1", "sleep", "2")}},
		{"containers": []any{usingDevice(limited("1", "true"))}, "restartPolicy": "Never"},
	}
	if err := c.send(busyNode, manifest(name, busyNode, specs[r.IntN(len(specs))])); err != nil {
		return err
	}
	time.Sleep([]time.Duration{1, 3, 5, 8, 15, 40}[r.IntN(6)] * time.Second)
	if r.IntN(3) == 0 {
		return c.api("DELETE", "namespaces/"+busyNode+"/pods/"+name, map[string]any{"gracePeriodSeconds": 0}, nil)
	}
	return c.deletePod(busyNode, name)
}

// widen gives a pinned pod more CPUs, and expects a warning.
func (c *cluster) widen(pod string) error {
	v, err := c.look(busyNode)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(c.root(busyNode), "run/made-up", v.held[pod+"/c0"].id, "cpus"), []byte("0-31\n"), 0o644); err != nil {
		return err
	}
	said, err := c.output(busyNode, "ckpt", "verify", "--strict")
	fmt.Print("with a widened cpuset: ", said)
	if err == nil || !strings.Contains(said, busyNode+"/"+pod) {
		return errors.New("a widened cpuset raised no alarm")
	}
	return nil
}
