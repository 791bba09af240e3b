//go:build linux

package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

// outcome is what happened when the kubelet was started.
type outcome struct {
	Started bool   `json:"started"`
	Error   string `json:"error,omitempty"` // the last one that it logged before it ended
	Harms   []harm `json:"harms,omitempty"`
	// Replaced are the names of the static pods that restarted under a new UID, whether or not that harmed them.
	Replaced []string `json:"replaced,omitempty"`
	// NewPods has the device of each new pod that asked for one, or the reason for its rejection.
	NewPods []string `json:"newPods,omitempty"`
}

const (
	// quietPeriod is longer than the period in which a kubelet stops rejected pods.
	quietPeriod = 2500 * time.Millisecond
	// catchUpLimit is how long to wait for what a kubelet usually does at once, but may never do.
	catchUpLimit = 20 * time.Second
)

var errKubeletEnded = fmt.Errorf("the kubelet has ended: %w", errFinal)

// observe starts the kubelet and sees what pods lose: when it admits them, and when their
// waiting containers start.
func (b *bench) observe(t trialPlan, before view) (outcome, error) {
	// A new kubelet starts a crashed container at once, and after that only with a back-off.
	if err := errors.Join(b.openGate(crashGate, t.number), b.startKubelet(b.node)); err != nil {
		return outcome{}, err
	}
	service := b.serviceState()
	var err error
	if t.Reboot.APIDown {
		err = errors.Join(b.awaitStaticPods(service), b.blockAPIServer(false))
	}
	if err == nil {
		err = b.awaitAdmission(t, service)
	}
	if err == nil {
		err = b.awaitStaticPods(service)
	}
	if errors.Is(err, errKubeletEnded) {
		return outcome{Error: b.lastError()}, nil
	}
	if err != nil {
		return outcome{}, err
	}
	if t.Kind == rebootTrial {
		return b.observeReturn(before)
	}
	admitted, err := b.steadyView()
	if err != nil {
		return outcome{}, err
	}
	lost := compare(before, admitted)
	if len(before.waiting()) > 0 {
		started, err := b.release(t.number, before, lost)
		if err != nil {
			return outcome{}, err
		}
		// Init containers have ended by now, as they should.
		for name := range before.held {
			if before.pods[podOf(name)].gatedInit(name) {
				delete(before.held, name)
			}
		}
		late := compare(before, started)
		late.addStarted(before, started)
		maps.Copy(late, lost)
		lost = late
	}
	if b.serviceState() != service {
		return outcome{Error: b.lastError()}, nil
	}
	o := b.outcomeOf(lost, admitted)
	for _, name := range slices.Sorted(maps.Keys(before.pods)) {
		if is, exists := admitted.pods[name]; exists && is.staticUID() != before.pods[name].staticUID() {
			o.Replaced = append(o.Replaced, name)
		}
	}
	if t.Plugin == "" || t.Plugin == pluginGone {
		return o, nil
	}
	err = b.tryFreeDevices(&o)
	return o, err
}

func (o outcome) isHarmless() bool { return o.Started && len(o.Harms) == 0 }

// onlyRestarts reports whether pods lost nothing, although some may have restarted.
func (o outcome) onlyRestarts() bool {
	return !slices.ContainsFunc(o.Harms, func(h harm) bool { return h.Kind != podRestarted && h.Kind != podReplaced })
}

// restarted returns the names of the pods that got new containers.
func (o outcome) restarted() []string {
	names := slices.Clone(o.Replaced)
	for _, h := range o.Harms {
		if h.Kind == podRestarted || h.Kind == podReplaced {
			names = append(names, h.Pod)
		}
	}
	return names
}

// outcomeOf is the outcome of a kubelet that has started.
func (b *bench) outcomeOf(lost harms, after view) outcome {
	o := outcome{Started: true}
	for _, name := range slices.Sorted(maps.Keys(lost)) {
		h := lost[name]
		if _, exists := after.pods[name]; !exists {
			h.Text += ", after the events " + b.warnings(b.node, h.UID)
		}
		o.Harms = append(o.Harms, h)
	}
	return o
}

func (p pod) gatedInit(name string) bool {
	return len(p.Spec.InitContainers) > 0 && strings.HasSuffix(name, "/"+gatedContainer)
}

func (c *cluster) serviceStateOf(node string) string {
	text, _ := os.ReadFile(c.root(node) + state)
	return string(text)
}

func (b *bench) serviceState() string { return b.serviceStateOf(b.node) }

// isActive reports whether a kubelet with this service state runs.
func isActive(service string) bool { return strings.HasPrefix(service, "active ") }

// hasEnded reports whether the kubelet that had a service state runs no more.
func (b *bench) hasEnded(service string) bool {
	return !isActive(service) || b.serviceState() != service
}

func (b *bench) lastError() (last string) {
	text, _ := os.ReadFile(b.path(b.node, "kubelet.log"))
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "E") || strings.HasPrefix(line, "panic:") || strings.HasPrefix(line, "fatal error:") {
			last = strings.TrimSpace(line)
		}
	}
	return last
}

// probe is the pod that awaitAdmission creates.
const probe = "probe"

// awaitAdmission waits until the kubelet has admitted or rejected all pods. It takes them
// in the order of their age, so the verdict on a new pod comes last. That one is made to be
// rejected, which takes nothing from the node.
func (b *bench) awaitAdmission(t trialPlan, service string) error {
	spec := object{"nodeSelector": object{"example.com/no-such-label": "true"}, "containers": []any{object{}}}
	if err := b.send(b.node, manifest(probe, b.node, spec)); err != nil {
		return err
	}
	registered := false
	err := within(settleLimit, "the kubelet to admit pods", func() error {
		if b.hasEnded(service) {
			return errKubeletEnded
		}
		if t.Plugin == pluginPrompt && !registered {
			registered = b.plugin.register() == nil
		}
		var p pod
		if err := b.api("GET", collection(b.node, "Pod")+"/"+probe, nil, &p); err != nil {
			return err
		}
		if p.Status.Phase != "Failed" {
			return errors.New("it has not rejected the probe")
		}
		return nil
	})
	if err != nil {
		return err
	}
	if t.Plugin != "" && t.Plugin != pluginGone && !registered {
		err = within(settleLimit, "the device plugin", b.plugin.register)
	}
	return errors.Join(err, b.deletePod(b.node, probe))
}

// release lets the waiting containers start, and returns the node once they run.
func (b *bench) release(trial int, before view, lost harms) (view, error) {
	if err := b.openGate(initGate, trial); err != nil {
		return view{}, err
	}
	if err := b.setNetwork(true); err != nil {
		return view{}, err
	}
	_, err := b.output(b.node, "ctr", "--namespace=k8s.io", "images", "tag", "--force", "docker.io/library/busybox:1", lateImage(trial))
	if err != nil {
		return view{}, err
	}
	err = within(settleLimit, "the waiting containers", func() error {
		now, err := b.look(b.node)
		if err != nil {
			return err
		}
		for _, name := range before.waiting() {
			_, runs := now.held[name]
			if runs || !now.pods[podOf(name)].live() || lost[podOf(name)].Kind == podStopped {
				continue
			}
			// A change makes the kubelet look for the image again without a back-off.
			nudge := object{"metadata": object{"annotations": object{"example.com/nudged": fmt.Sprint(time.Now().Unix() / 2)}}}
			err = errors.Join(err, b.api("PATCH", collection(b.node, "Pod")+"/"+podOf(name), nudge, nil), fmt.Errorf("%s does not run", name))
		}
		return err
	})
	if err != nil {
		return view{}, err
	}
	return b.steadyView()
}

// steadyView returns the node once nothing has changed for a while, and the kubelet has
// had the time to free the CPUs of ended pods, and to give each container the CPUs that its file says.
func (b *bench) steadyView() (v view, err error) {
	var last string
	var since time.Time
	err = within(settleLimit, "the node to be steady", func() (err error) {
		v, err = b.look(b.node)
		if err != nil {
			return err
		}
		if now := v.summary(); now != last {
			last, since = now, time.Now()
		}
		quiet := time.Since(since)
		hasCaughtUp := v.reconciled() && !v.hasStaleCPUs && !slices.ContainsFunc(slices.Collect(maps.Values(v.pods)), pod.isBeingRejected)
		if quiet > catchUpLimit || (quiet > quietPeriod && hasCaughtUp) {
			return nil
		}
		return errors.New("it still changes")
	})
	return v, err
}

// summary differs between two views if a pod has ended, or a lasting container has changed.
func (v view) summary() string {
	var lines []string
	for name, p := range v.pods {
		if len(p.containers()) > 0 && p.live() {
			lines = append(lines, name)
		}
	}
	for name, h := range v.held {
		if !h.transient {
			lines = append(lines, fmt.Sprint(name, h, v.assigned[name]))
		}
	}
	slices.Sort(lines)
	return fmt.Sprint(lines)
}
