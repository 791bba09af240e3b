package sequences

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// unitState is what systemctl show prints.
type unitState string

const (
	running      unitState = "ActiveState=active SubState=running"
	stopped      unitState = "ActiveState=inactive SubState=dead"
	failed       unitState = "ActiveState=failed SubState=failed"
	crashLooping unitState = "ActiveState=activating SubState=auto-restart"
)

// systemctl passes stop and start to the test through a pipe, and waits for the exit code.
const systemctl = `#!/bin/sh
case $1 in
show) read -r state <state; printf '%s\n' LoadState=loaded $state;;
stop|start) echo $1 >requests; read -r code <replies; exit $code;;
reset-failed) ;;
*) echo "$@" >>host/var/lib/kubelet/unexpected-systemctl;;
esac
`

// serveSystemctl makes the fake systemctl the only program that ckpt can find.
func (n *node) serveSystemctl() {
	here, err := os.Getwd()
	n.must(err)
	n.t.Setenv("PATH", here)
	n.must(os.WriteFile("systemctl", []byte(systemctl), 0o700))
	requests, replies := n.openPipe("requests"), n.openPipe("replies")
	var server sync.WaitGroup
	server.Go(func() {
		for verbs := bufio.NewScanner(requests); verbs.Scan(); {
			fmt.Fprintln(replies, n.answer(verbs.Text()))
		}
	})
	n.t.Cleanup(func() {
		requests.Close()
		server.Wait()
		replies.Close()
		n.stopKubelet()
	})
}

func (n *node) openPipe(name string) *os.File {
	n.must(syscall.Mkfifo(name, 0o600))
	pipe, err := os.OpenFile(name, os.O_RDWR, 0)
	n.must(err)
	return pipe
}

// killPoint is the moment at which ckpt fix is killed.
//
// The command runs in the test's process, so a kill is simulated. From that moment on, systemctl does nothing, and the
// kubelet's directory is later put back as it was at that moment.
type killPoint string

const (
	beforeStop  killPoint = "before the stop"
	afterStop   killPoint = "after the stop"
	duringWrite killPoint = "before it replaces its last file"
	beforeStart killPoint = "before the start"
)

// answer carries out one call of systemctl, and returns its exit code.
func (n *node) answer(verb string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.current
	if r.killed() {
		return 1
	}
	if r.plan == "" {
		r.plan = r.output
	}
	if verb == "stop" {
		r.atStop = n.readFiles()
		if r.kill != beforeStop {
			n.stopKubelet()
		}
		if r.kill == beforeStop || r.kill == afterStop {
			r.atKill = n.readFiles()
		}
		return 0
	}
	r.atStart = n.readFiles()
	if r.kill == duringWrite || r.kill == beforeStart {
		r.atKill = n.readFiles()
		return 1
	}
	n.startKubelet()
	return 0
}

func (n *node) setUnit(state unitState) {
	n.unit = state
	n.must(os.WriteFile("state", []byte(state+"\n"), 0o600))
}

func (n *node) stopKubelet() {
	if n.socket != nil {
		n.socket.Close()
		n.socket = nil
	}
	n.setUnit(stopped)
}

// letTimePass has systemd restart a kubelet that is in a crash loop, as with Restart=always. It reports whether the kubelet has
// come up. A unit in the state failed has no such setting, or has reached its limit of restarts.
func (n *node) letTimePass() (cameUp bool) {
	if n.unit != crashLooping {
		return false
	}
	n.startKubelet()
	if n.unit == running {
		n.t.Log("systemd restarts the kubelet, which comes up")
		n.counts["restarts by systemd"]++
	}
	return n.unit == running
}

// startKubelet starts the kubelet, which comes up if it accepts its files. The containers stay as they are.
func (n *node) startKubelet() {
	if n.unit == running {
		return
	}
	found := n.readFiles()
	if !n.startsWith(found) {
		n.setUnit(n.onFailure)
		return
	}
	n.loaded, n.held = found, nil
	leftovers, err := filepath.Glob(kubeletDir + "device-plugins/*")
	n.must(err)
	for _, path := range leftovers {
		if path != kubeletDir+deviceFile {
			n.must(os.Remove(path))
		}
	}
	const path = kubeletDir + "device-plugins/kubelet.sock"
	n.socket, err = net.ListenUnix("unix", &net.UnixAddr{Name: path})
	n.must(err)
	n.socket.SetUnlinkOnClose(false)
	n.must(os.Chtimes(path, time.Time{}, time.Now())) // the kernel's coarse clock could give two starts the same time
	n.setUnit(running)
}
