//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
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
// Every second check reads --pods from kubectl.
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
	alone, piped := c.ckptOn(busyNode), withPipedPods(busyNode, func(args ...string) *exec.Cmd { return c.on(busyNode, args...) })
	err = visits.runChecks(os.Stdout, checks,
		checkKind{"without --pods", func() error { return alone.expectWarningsOnlyOf(broken) }},
		checkKind{"with --pods from kubectl", func() error { return piped.expectWarningsOnlyOf(broken) }})
	return errors.Join(tooSlow, err, c.widen("pinned"))
}

// withPipedPods returns a ckpt that reads the node's pods from kubectl through a pipe. Pods may change while ckpt waits for the list.
func withPipedPods(node string, onNode func(args ...string) *exec.Cmd) program {
	line := "kubectl get pods -A --field-selector spec.nodeName=" + node + ` -o json | ckpt "$@" --pods -`
	return func(args ...string) *exec.Cmd { return onNode(append([]string{"sh", "-c", line, "sh"}, args...)...) }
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
func (p program) expectWarningsOnlyOf(pods []pod) error {
	if _, err := output(p("verify")); err != nil {
		return err
	}
	var said answer
	if _, err := p.run(&said, "verify", "--strict"); err != nil {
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

// checkKind is one way to check a healthy node. An error of run is an alarm.
type checkKind struct {
	name string
	run  func() error
}

// runChecks runs so many checks, in which the kinds take turns. It prints each alarm, and then the counts. It ends early only if
// a visit fails.
func (v *visits) runChecks(w io.Writer, checks int, kinds ...checkKind) error {
	counts := make([]struct{ checks, alarms int }, len(kinds))
	var done, alarms int
	for ; done < checks && v.ctx.Err() == nil; done++ {
		kind, count := kinds[done%len(kinds)], &counts[done%len(kinds)]
		count.checks++
		if err := kind.run(); err != nil {
			count.alarms++
			alarms++
			fmt.Fprintf(w, "check %d, %s: %v\n", done+1, kind.name, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
	fmt.Fprintf(w, "%d checks while %d pods came and went: %d alarms\n", done, v.pods.Load(), alarms)
	for i, kind := range kinds {
		fmt.Fprintf(w, "  %d checks %s: %d alarms\n", counts[i].checks, kind.name, counts[i].alarms)
	}
	if alarms > 0 {
		return errors.Join(errors.New("a healthy node raised alarms"), context.Cause(v.ctx))
	}
	return context.Cause(v.ctx)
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
