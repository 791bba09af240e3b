//go:build linux

package main

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"time"
)

// askInCrashLoop asks ckpt about a kubelet that has crashed, and is being started again and again.
func (op *operator) askInCrashLoop(q question) error {
	if err := op.crash(op.node); err != nil {
		return err
	}
	op.failing = true
	if q.Paused {
		kubelet, err := op.pauseStartingKubelet()
		if err != nil {
			return err
		}
		defer syscall.Kill(kubelet, syscall.SIGCONT)
	}
	return op.ask(q)
}

// awaitAutomaticRestart is the operator's pause after a step. Unless its unit is stopped, a failing kubelet starts with
// the node as the step has left it, and has the time to deal with the pods.
func (op *operator) awaitAutomaticRestart() error {
	if !op.failing || strings.HasPrefix(op.serviceState(), "inactive ") {
		return nil
	}
	// The first kubelet may have read its files before the step.
	for range 2 {
		if err := op.startKubelet(op.node); err != nil { // this waits for the next start
			return err
		}
		err := op.awaitAdmission(trialPlan{question: op.record.Question}, op.serviceState())
		if errors.Is(err, errKubeletEnded) {
			continue
		}
		if err != nil {
			return err
		}
		op.failing, op.started = false, true
		_, err = op.steadyView()
		return err
	}
	// No kubelet has taken the probe, and a later drain must not find it.
	return op.api("DELETE", collection(op.node, "Pod")+"/"+probe, object{"gracePeriodSeconds": 0}, nil)
}

// pauseStartingKubelet holds a kubelet at the moment when it looks most like a working one: its first socket is open, but
// it has not yet failed on its state files. It returns the ID of the process.
func (b *bench) pauseStartingKubelet() (int, error) {
	socket := b.root(b.node) + "/var/lib/kubelet/pod-resources/kubelet.sock"
	listens := func() bool {
		conn, err := net.Dial("unix", socket)
		return err == nil && conn.Close() == nil
	}
	var kubelet int
	err := within(settleLimit, "the kubelet to open its socket", func() (err error) {
		kubelet, err = b.kubeletOf(b.node)
		if err != nil {
			return err
		}
		for end := time.Now().Add(catchUpLimit); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
			if listens() {
				return syscall.Kill(kubelet, syscall.SIGSTOP)
			}
		}
		return errors.New("nothing listens there")
	})
	return kubelet, err
}
