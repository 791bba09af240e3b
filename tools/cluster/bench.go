//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// bench is a running node on which the judge tries a plan.
type bench struct {
	*cluster
	place    int
	node     string
	plan     *nodePlan
	plugin   plugin
	visitors []workload // of the last trial
}

func (b *bench) binary(release string) string {
	return b.binaries[slices.IndexFunc(b.binaries, func(path string) bool { return releaseOf(path) == release })]
}

// open starts the node and the workloads that stay.
func (b *bench) open() error {
	const static = "static"
	if b.plan.static != nil {
		if err := b.addStaticPod(b.node, static, b.plan.static); err != nil {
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
		b.plugin.dir, b.plugin.numa = b.path(b.node, filepath.Dir(deviceFile)), b.plan.machine.NUMA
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
			if _, exists := pods[static+"-"+b.node]; !exists {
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
	return errors.Join(b.stop(b.node), b.clear(b.node))
}

func (b *bench) keepLog(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return copyFile(filepath.Join(dir, b.plan.name+".log"), b.path(b.node, "kubelet.log"))
}

// setUp replaces the visitors of the last trial with those of this one.
func (b *bench) setUp(t trialPlan) error {
	var err error
	if t.number == 1 {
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
	b.visitors, err = b.deploy(b.node, t.visitors)
	if err != nil {
		return err
	}
	for _, w := range b.visitors {
		if err := b.disturb(b.node, w, status.milliCPU()); err != nil {
			return err
		}
	}
	// A controller would replace a rejected pod again and again.
	return b.cordon(b.node, true)
}

func (b *bench) openGate(g gate, trial int) error {
	return machine.Put(b.path(b.node, g.file(trial)), "")
}

// try runs a trial and fills in its recording. After an error, the trial is unsettled.
func (b *bench) try(t trialPlan, r *recording) (said answers, err error) {
	if err := b.setUp(t); err != nil {
		return said, err
	}
	before, err := b.steadyView()
	if err != nil {
		return said, err
	}
	r.Drift = !before.reconciled()
	said, err = b.ask(r)
	if err != nil {
		return said, err
	}
	// The answer is about the pods as they were, so they must not have changed since.
	still, err := b.look(b.node)
	if err != nil {
		return said, err
	}
	if still.summary() != before.summary() && r.Question.Damage == "" {
		return said, errors.New("the pods changed while ckpt was asked")
	}
	if err := b.change(r.Question); err != nil {
		return said, err
	}
	r.Outcome, err = b.observe(t, before)
	return said, err
}

// ask damages the files that the question names, records the node and asks ckpt. In a
// trial of fix, it also lets ckpt repair the files.
func (b *bench) ask(r *recording) (said answers, err error) {
	q := &r.Question
	if err := b.resolveNextVersion(q); err != nil {
		return said, err
	}
	ckpt := b.ckptOnNode()
	pods, err := b.podList()
	if err != nil {
		return said, err
	}
	r.files = map[string]string{podsFile: pods}
	if err := machine.Put(b.path(b.node, podsFile), pods); err != nil {
		return said, err
	}
	if q.Kind == fixTrial {
		r.files[intactArchive], err = output(ckpt("collect", "-"))
		if err != nil {
			return said, err
		}
		said.intact, err = ckpt.verify()
		if err != nil {
			return said, err
		}
	}
	if q.Damage != "" {
		if err := change(q.Damage.apply, q.Files...)(b.cluster, b.node); err != nil {
			return said, err
		}
	}
	r.files[nodeArchive], err = output(ckpt("collect", "-"))
	if err != nil {
		return said, err
	}
	said.alone, said.withPods, err = ckpt.verifyBothWays(b.path(b.node, podsFile), q.flags()...)
	if err != nil {
		return said, err
	}
	if q.Kind != fixTrial {
		return said, nil
	}
	said.repair, err = ckpt.fix()
	if err != nil {
		return said, err
	}
	// A replay only has the archive, in which some files are masked.
	onCopy, err := programAt(b.path("bin/ckpt")).fixCopy(r.files[nodeArchive])
	r.Plan = onCopy.plan
	if onCopy.Written != said.repair.Written {
		r.Plan = []string{"not the same for the node and its archive"}
	}
	said.repair.plan = r.Plan
	return said, err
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

// change stops the kubelet, and gives it the configuration or the binary of a question.
func (b *bench) change(q question) error {
	if err := b.stopKubelet(b.node); err != nil {
		return fmt.Errorf("cannot stop the kubelet: %w", err)
	}
	b.plugin.stop()
	if q.NextRelease != "" {
		return link(b.binary(q.NextRelease), b.path(b.node, kubeletLink))
	}
	maps.Copy(b.plan.config, q.Set)
	return b.configure(b.node, b.plan.config)
}
