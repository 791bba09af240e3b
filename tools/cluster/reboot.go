//go:build linux

package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// reboot is how a node comes back.
type reboot struct {
	Hardware hardwareChange `json:"hardware"`
	// APIDown says that the kubelet reaches the API server only after it has dealt with the static pods.
	APIDown bool `json:"apiDown,omitempty"`
	// Fix says that ckpt fix --boot runs before the kubelet.
	Fix bool `json:"fix,omitempty"`
}

type hardwareChange string

const (
	sameHardware hardwareChange = "same-hardware"
	lessMemory   hardwareChange = "less-memory" // by 4 KiB
	fewerCores   hardwareChange = "fewer-cores" // about half
	// cpusOffline leaves only the reserved CPUs and those of the API server's pods, so none for a static pod.
	cpusOffline hardwareChange = "cpus-offline"
)

// nextMachine is the hardware after a reboot of a node that was as in a view.
func (n *nodePlan) nextMachine(change hardwareChange, before view) machine.Machine {
	m := n.machine
	switch change {
	case lessMemory:
		m.MemoryKiB = slices.Clone(m.MemoryKiB)
		m.MemoryKiB[m.NUMA-1] -= 4
	case fewerCores:
		m.Cores = (m.Cores + 1) / 2
	case cpusOffline:
		reserved, _ := n.config["reservedSystemCPUs"].(string)
		online := cpusOf(reserved).Union(cpuset.New(0))
		for name, a := range before.assigned {
			if before.pods[podOf(name)].staticUID() == "" {
				online = online.Union(cpusOf(a.cpus))
			}
		}
		m.Offline = cpusOf(fmt.Sprint("0-", m.NUMA*m.Cores*m.Threads-1)).Difference(online).List()
	}
	return m
}

// reboot ends all processes of the node, and starts it again up to the point where its kubelet would start.
func (op *operator) reboot(q question) error {
	hardware, err := json.Marshal(op.plan.nextMachine(q.Reboot.Hardware, op.remaining))
	if err != nil {
		return err
	}
	op.plugin.stop()
	if err := op.powerOff(op.node); err != nil {
		return err
	}
	// A power cut damages files before the boot. ckpt fix --boot leaves newer files alone.
	if err := op.damageFiles(q); err != nil {
		return err
	}
	if err := op.addNode(op.place, "", string(hardware)); err != nil {
		return err
	}
	err = eventually("the boot", func() error {
		_, err := os.Stat(op.root(op.node) + state)
		return err
	})
	if err == nil && q.Reboot.APIDown {
		err = op.blockAPIServer(true)
	}
	if err != nil || !q.Reboot.Fix {
		return err
	}
	return op.fix("ckpt fix --boot")
}

// blockAPIServer cuts the node off from the API server, or connects it again.
func (b *bench) blockAPIServer(block bool) error {
	verb := "del"
	if block {
		verb = "add"
	}
	_, err := b.output(b.node, "ip", "route", verb, "unreachable", apiServer)
	return err
}

// observeReturn sees which pods come back after a reboot. Where they run does not matter, since all start afresh.
func (b *bench) observeReturn(before view) (outcome, error) {
	var after view
	err := within(settleLimit, "the pods to come back", func() (err error) {
		after, err = b.look(b.node)
		for name := range before.pods {
			if !after.settledAs(name, "app") {
				err = cmp.Or(err, fmt.Errorf("%s does not run", name))
			}
		}
		return err
	})
	if err != nil {
		return outcome{}, err
	}
	lost := harms{}
	lost.addEnded(before, after)
	err = b.markLockedOut(lost, before)
	return b.outcomeOf(lost, after), err
}

// markLockedOut tries whether rejected static pods run once the CPU and memory files are deleted, as the kubelet's log
// would advise.
func (b *bench) markLockedOut(lost harms, before view) error {
	var rejected []string
	for name := range lost {
		if before.pods[name].staticUID() != "" {
			rejected = append(rejected, name)
		}
	}
	if rejected == nil {
		return nil
	}
	if err := errors.Join(change(remove, cpuFile, memoryFile)(b.cluster, b.node), b.blockAPIServer(true), b.startKubelet(b.node)); err != nil {
		return err
	}
	if err := b.awaitStaticPods(b.serviceState()); err != nil {
		return err
	}
	pods, err := b.staticPods(b.node)
	for _, name := range rejected {
		if h := lost[name]; pods[name].live() {
			h.Kind, h.Text = podLockedOut, h.Text+"; it runs once the state files are deleted"
			lost[name] = h
		}
	}
	return err
}
