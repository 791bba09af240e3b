//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// bench is a running node on which the judge tries a plan.
type bench struct {
	*cluster
	place    int
	node     string
	plan     *nodePlan
	plugin   plugin
	visitors []workload        // of the last trial
	copies   map[string][]byte // of state files, from before the visitors came
	logs     string            // the directory to keep the kubelet's log in, or ""
}

func (b *bench) binary(release string) string {
	return b.binaries[slices.IndexFunc(b.binaries, func(path string) bool { return releaseOf(path) == release })]
}

// open starts the node and the workloads that stay.
func (b *bench) open() error {
	if b.plan.static != nil {
		if err := b.addStaticPod(b.node, staticName, staticSpec(b.plan.static)); err != nil {
			return err
		}
	}
	if err := b.addMadeUpNode(b.place, b.binary(b.plan.release), b.plan.machine, b.plan.config); err != nil {
		return err
	}
	if err := b.ready(b.node); err != nil {
		return err
	}
	if b.plan.devices {
		b.plugin = b.pluginFor(b.node, b.plan.machine.NUMA)
		if err := within(settleLimit, "the device plugin", b.plugin.register); err != nil {
			return err
		}
	}
	if _, err := b.schedulable(b.node, b.plan.devices); err != nil {
		return err
	}
	if b.plan.static != nil { // the scheduler has to count it
		err := within(settleLimit, "the static pod", func() error {
			pods, err := b.pods(b.node)
			if _, exists := pods[staticName+"-"+b.node]; !exists {
				return errors.Join(err, errors.New("it has no mirror pod"))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	_, err := b.deploy(b.node, b.plan.residents)
	return err
}

func (b *bench) close() error {
	b.plugin.stop()
	return errors.Join(b.keepLog(), b.stop(b.node), b.clear(b.node))
}

func (b *bench) keepLog() error {
	if b.logs == "" {
		return nil
	}
	if err := os.MkdirAll(b.logs, 0o755); err != nil {
		return err
	}
	return copyFile(filepath.Join(b.logs, b.plan.name+".log"), b.path(b.node, "kubelet.log"))
}

// setUp replaces the visitors of the last trial with those of this one.
func (b *bench) setUp(t trialPlan) error {
	var err error
	if b.pid(b.node) == "" {
		err = b.open()
	} else {
		err = errors.Join(b.openGate(endGate, t.number-1), b.undeploy(b.node, b.visitors...))
	}
	if err != nil {
		return err
	}
	status, err := b.schedulable(b.node, b.plan.devices)
	if err != nil {
		return err
	}
	if err := b.keepCopies(t.question); err != nil {
		return err
	}
	isUnconnected := func(w workload) bool { return w.shape == noNetwork }
	isCritical := func(w workload) bool { return w.shape == critical }
	early, err := b.deploy(b.node, slices.DeleteFunc(slices.Clone(t.visitors), func(w workload) bool { return w.shape != departed }))
	if err != nil {
		return err
	}
	comesAlone := func(w workload) bool { return w.shape == departed || isUnconnected(w) || isCritical(w) }
	b.visitors, err = b.deploy(b.node, slices.DeleteFunc(slices.Clone(t.visitors), comesAlone))
	if err := errors.Join(err, b.undeploy(b.node, early...)); err != nil {
		return err
	}
	for _, w := range b.visitors {
		if err := b.disturb(b.node, w, status.milliCPU()); err != nil {
			return err
		}
	}
	// The kubelet admits the youngest pod last, so a young critical pod has to preempt others on a full node.
	if at := slices.IndexFunc(t.visitors, isCritical); at >= 0 {
		taken, err := b.deploy(b.node, t.visitors[at:at+1])
		if err != nil {
			return err
		}
		b.visitors = append(b.visitors, taken...)
	}
	if at := slices.IndexFunc(t.visitors, isUnconnected); at >= 0 {
		if err := b.deployUnconnected(t.visitors[at]); err != nil {
			return err
		}
	}
	// A controller would replace a rejected pod again and again.
	return b.cordon(b.node, true)
}

// deployUnconnected takes the network plugin from the node, and then gives it a pod that needs one.
func (b *bench) deployUnconnected(w workload) error {
	if err := b.setNetwork(false); err != nil {
		return err
	}
	if err := b.awaitReadiness(b.node, "False"); err != nil {
		return err
	}
	_, err := b.deploy(b.node, []workload{w})
	return err
}

// setNetwork hides the configuration of the network plugin from the runtime, or puts it back.
func (b *bench) setNetwork(up bool) error {
	from := b.path(b.node, "var/lib/cni/net.d/10-pods.conflist")
	to := from + ".hidden"
	if up {
		from, to = to, from
	}
	if _, err := os.Stat(to); err == nil {
		return nil
	}
	return os.Rename(from, to)
}

func (b *bench) openGate(g gate, trial int) error {
	return machine.Put(b.path(b.node, g.file(trial)), "")
}

// try runs a trial and fills in its recording. After an error, the trial is unsettled.
func (b *bench) try(t trialPlan, r *recording) (answers, error) {
	if err := errors.Join(b.resolveNextVersion(&r.Question), b.setUp(t)); err != nil {
		return answers{}, err
	}
	before, err := b.steadyView()
	if err != nil {
		return answers{}, err
	}
	r.Drift = !before.reconciled()
	r.WithoutPolicy = readBooks(b.root(b.node)).withoutPolicy()
	op := &operator{bench: b, record: r, remaining: before, resume: map[string]func() error{}}
	err = op.work()
	if err == nil && r.DrainFailed && r.HeldBack != nil {
		r.Outcome, err = b.observeWithoutRestart(op.remaining)
	}
	if err != nil || op.gaveUp() {
		return op.said, err
	}
	r.Outcome, err = b.observe(t, op.remaining)
	if err == nil && r.Outcome.Started {
		err = op.finish()
	}
	return op.said, err
}

// resolveNextVersion sets the full version of a question's next release, if it has one.
func (b *bench) resolveNextVersion(q *question) error {
	if q.NextRelease == "" {
		return nil
	}
	version, err := output(exec.Command(b.binary(q.NextRelease), "--version"))
	q.NextVersion = strings.TrimPrefix(strings.TrimSpace(version), "Kubernetes v")
	return err
}

// ckptOn is the ckpt under test, run on a node.
func (c *cluster) ckptOn(node string) program {
	return func(args ...string) *exec.Cmd { return c.on(node, append([]string{"ckpt"}, args...)...) }
}

// containerTraces lists files that change whenever a container starts or ends.
func (b *bench) containerTraces() []string {
	logs, _ := filepath.Glob(b.root(b.node) + "/var/log/pods/*/*/*.log") // the patterns are valid
	tasks, _ := filepath.Glob(b.root(b.node) + "/run/containerd/io.containerd.runtime.v2.task/k8s.io/*")
	return append(logs, tasks...)
}

// podList is what "kubectl get pods -o json" prints, without the time that kubectl takes to start.
func (b *bench) podList() (string, error) {
	var list struct{ Items []object }
	if err := b.api("GET", collection(b.node, "Pod"), nil, &list); err != nil {
		return "", err
	}
	for _, item := range list.Items {
		item["apiVersion"], item["kind"] = "v1", "Pod"
		delete(item["metadata"].(object), "managedFields")
	}
	text, err := json.Marshal(object{"apiVersion": "v1", "kind": "List", "items": list.Items, "metadata": object{"resourceVersion": ""}})
	return string(text), err
}

// edit changes fields of the kubelet's configuration.
func (b *bench) edit(set object) error {
	maps.Copy(b.plan.config, set)
	return b.configure(b.node, b.plan.config)
}
