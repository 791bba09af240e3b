//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kubeckpt/ckpt/tools/machine"
)

const (
	busyNode = "node-1"
	// calmNode is like busyNode without the broken pods.
	calmNode      = "node-2"
	busyNUMANodes = 2
)

// busy checks a healthy node again and again while pods come and go. The node also has broken pods with devices. They
// may not slow a check down, and no check may warn of anything else, until a cpuset is changed behind the kubelet's back.
func (c *cluster) busy(checks int, seed uint64) error {
	defer c.down()
	if err := c.up(0, ""); err != nil {
		return err
	}
	for i, node := range []string{busyNode, calmNode} {
		plugin := c.pluginFor(node, busyNUMANodes)
		defer plugin.stop()
		if err := c.startBusyNode(i+1, &plugin); err != nil {
			return err
		}
	}
	broken, err := c.addBrokenPods()
	if err != nil {
		return err
	}
	tooSlow := c.compareTimes()
	if err := c.stop(calmNode); err != nil {
		return err
	}
	visits := startVisits(seed, c.visit)
	defer visits.end()
	alarms, err := countAlarms(checks, visits, func() error { return c.expectWarningsOnlyOf(broken) })
	if err != nil {
		return err
	}
	fmt.Printf("%d checks while %d pods came and went: %d alarms\n", checks, visits.pods.Load(), alarms)
	if alarms > 0 {
		err = errors.New("a healthy node raised alarms")
	}
	return errors.Join(tooSlow, err, c.widen("pinned"))
}

// addBrokenPods adds pods with devices that crash, lack their image, or have waited a minute for an init container.
func (c *cluster) addBrokenPods() ([]pod, error) {
	withDevice := func(name string, command ...string) object {
		container := usingDevice(limited("1", command...))
		container["name"] = name
		return container
	}
	imageless := withDevice(imagelessContainer)
	imageless["image"], imageless["imagePullPolicy"] = lateImage(0), "Never"
	specs := map[string]object{
		"crashes":  {"containers": []any{withDevice(crashingContainer, "false")}},
		"no-image": {"containers": []any{imageless}},
		"waits":    {"containers": []any{withDevice("app")}, "initContainers": []any{object{"name": gatedContainer}}},
	}
	var broken []pod
	for name, spec := range specs {
		if err := c.send(busyNode, manifest(name, busyNode, spec)); err != nil {
			return nil, err
		}
		err := eventually("pod "+name, func() error {
			pods, err := c.pods(busyNode)
			if !pods[name].inPlace() {
				return errors.Join(err, errors.New("it is not in place"))
			}
			broken = append(broken, pods[name])
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	time.Sleep(time.Minute)
	return broken, nil
}

// compareTimes fails if the broken pods make ckpt verify much slower. The two nodes take turns, so that the load of
// the machine affects both alike.
func (c *cluster) compareTimes() error {
	const runs, maxRatio = 15, 1.5
	times := map[string][]time.Duration{}
	for range runs {
		for _, node := range []string{busyNode, calmNode} {
			began := time.Now()
			if _, err := c.output(node, "ckpt", "verify"); err != nil {
				return err
			}
			times[node] = append(times[node], time.Since(began))
		}
	}
	median := func(node string) float64 { return slices.Sorted(slices.Values(times[node]))[runs/2].Seconds() }
	with, without := median(busyNode), median(calmNode)
	fmt.Printf("ckpt verify takes %.2f s with the broken pods and %.2f s without: %.2f times as long (medians of %d runs)\n", with, without, with/without, runs)
	if with/without > maxRatio {
		return fmt.Errorf("ckpt verify takes more than %g times as long with the broken pods", maxRatio)
	}
	return nil
}

// expectWarningsOnlyOf requires that ckpt verify exits 0, and that --strict objects to nothing but some pods.
func (c *cluster) expectWarningsOnlyOf(pods []pod) error {
	if _, err := c.output(busyNode, "ckpt", "verify"); err != nil {
		return err
	}
	var said answer
	if _, err := c.ckptOn(busyNode).run(&said, "verify", "--strict"); err != nil {
		return err
	}
	for _, f := range said.Findings {
		if f.Severity != "info" && !slices.ContainsFunc(pods, f.warnsOf) {
			return fmt.Errorf("%s: %s", f.Code, f.Message)
		}
	}
	return nil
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

// countAlarms runs a check so many times, and prints each failure. It gives up if a visit fails.
func countAlarms(checks int, v *visits, check func() error) (alarms int, err error) {
	for i := range checks {
		if v.ctx.Err() != nil {
			return alarms, context.Cause(v.ctx)
		}
		if err := check(); err != nil {
			alarms++
			fmt.Printf("check %d: %v\n", i+1, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return alarms, nil
}

// startBusyNode starts a node with its device plugin, and the healthy pods that stay.
func (c *cluster) startBusyNode(number int, p *plugin) error {
	node := fmt.Sprint("node-", number)
	// The default period lets shared containers lag behind the state as on a real node.
	config := object{reconcileField: defaultReconcilePeriod}
	hardware := machine.Machine{NUMA: busyNUMANodes, Cores: 8, Threads: 2, MemoryKiB: []int{8 << 20, 8 << 20}}
	if err := c.addMadeUpNode(number, c.binaries[0], hardware, config); err != nil {
		return err
	}
	if err := c.offerDevices(node, p); err != nil {
		return err
	}
	return c.create(node, manifest("pinned", node, map[string]any{"containers": []any{usingDevice(limited("2"))}}),
		manifest("shared", node, map[string]any{"containers": []any{map[string]any{}}}))
}

// offerDevices registers the device plugin of a new node, and waits until pods can have its devices.
func (c *cluster) offerDevices(node string, p *plugin) error {
	if err := c.ready(node); err != nil {
		return err
	}
	if err := within(settleLimit, "the device plugin", p.register); err != nil {
		return err
	}
	_, err := c.schedulable(node, true /* devices */)
	return err
}

func limited(cpus string, command ...string) map[string]any {
	return map[string]any{"command": command, "resources": map[string]any{"limits": map[string]any{"cpu": cpus, "memory": "32Mi"}}}
}

// visit creates a pod and deletes it, sometimes by force or before it runs. No init container and no crashing container has a
// device, because a restart of the kubelet can reject such a pod at any time, and ckpt rightly warns of that.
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
