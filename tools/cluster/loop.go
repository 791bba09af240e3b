//go:build linux

package main

import (
	"errors"
	"net"
	"syscall"
	"time"
)

// askInCrashLoop asks ckpt about a kubelet that has crashed, and is being started again and again.
func (op *operator) askInCrashLoop(q question) error {
	if err := op.crash(op.node); err != nil {
		return err
	}
	if q.Paused {
		kubelet, err := op.pauseStartingKubelet()
		if err != nil {
			return err
		}
		defer syscall.Kill(kubelet, syscall.SIGCONT)
	}
	return op.ask(q)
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
